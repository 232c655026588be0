apiVersion: v1
items:
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:09:29Z"
    generation: 2
    labels:
      ipam.allod.io/address-space: blue
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: blue
    name: blue.node-c.10-73-0-0-24
    resourceVersion: "1181"
    uid: f054270a-dd10-4a7d-b1d2-5bd54e123b86
  spec:
    blockSequence: "1798787369600576972"
    cidr: 10.73.0.0/24
    name: node-c
    pool: blue
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:09:30Z"
    generation: 2
    labels:
      ipam.allod.io/address-space: red
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: red
    name: red.node-c.10-73-0-0-24
    resourceVersion: "1213"
    uid: f7df24e2-ac3f-4794-830c-f051b39e2f6d
  spec:
    blockSequence: "1798787371010601617"
    cidr: 10.73.0.0/24
    name: node-c
    pool: red
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceBlock
  metadata:
    creationTimestamp: "2027-01-01T07:09:29Z"
    generation: 4
    labels:
      ipam.allod.io/address-space: blue
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: blue
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
      vm.ipam.allod.io/it4o5gtbksrrv66qlxneirqi3x2i3yvtbqo7s4vrxvybpoft2ldq: ""
    name: blue.10-73-0-0-24
    resourceVersion: "1245"
    uid: 9f3f5a09-96ed-4f36-a660-ffdb7c123455
  spec:
    affinity: host:node-c
    cidr: 10.73.0.0/24
    claimedAt: "2027-01-01T07:09:29.600573736Z"
    format: 1
    queue: 1,3-255
    sequence: 1798787372978410923
    slots:
    - 0 allocated blue.guest-2-98 1798787369657358119 type=workload since=2027-01-01T07:09:29Z
      net=blue pod=default/guest-2 uid=354352ce-cee5-4602-9d94-edb66745527f cid=guest-2-98
      if=net1 node=node-c
    - 2 allocated blue.default-tenant 1798787372978410923 type=vm since=2027-01-01T07:09:32Z
      net=blue pod=default/virt-launcher-tenant-f2xxz uid=de9d0786-cf78-4330-a53a-4d132ff870c5
      cid=virt-launcher-tenant-f2xxz-106 if=eth0 node=node-c vm=tenant vmi=dee09b2c-39a0-4a89-bbdc-6f741919ad5f
      vmuid=4175f954-0fc3-4eb6-a37c-71490613311c
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceBlock
  metadata:
    creationTimestamp: "2027-01-01T07:09:31Z"
    generation: 2
    labels:
      ipam.allod.io/address-space: red
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: red
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: red.10-73-0-0-24
    resourceVersion: "1216"
    uid: 2fa3cf8c-abae-4dbc-9925-3abfc87eefb4
  spec:
    affinity: host:node-c
    cidr: 10.73.0.0/24
    claimedAt: "2027-01-01T07:09:31.01059483Z"
    format: 1
    queue: 1-255
    sequence: 1798787371438067181
    slots:
    - 0 allocated red.guest-3-102 1798787371438067181 type=workload since=2027-01-01T07:09:31Z
      net=red pod=default/guest-3 uid=80e2d123-a70d-4d19-b97f-44eb5dfdda6e cid=guest-3-102
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceHandle
  metadata:
    creationTimestamp: "2027-01-01T07:09:32Z"
    generation: 1
    labels:
      ipam.allod.io/address-space: blue
    name: blue.blue.default-tenant
    resourceVersion: "1242"
    uid: 2aa12b79-5ecf-45fc-a390-d246880afa79
  spec:
    addresses:
    - 10.73.0.2
    handle: blue.default-tenant
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:09:03Z"
    generation: 2
    labels:
      ipam.allod.io/owner: pwtomr3dij34vo6uqgt2i7mcfekasc7h7ir5aiqh3dd3s75ly3yq
      ipam.allod.io/pool: services
    name: load-balancer-10-70-0-0-28-gipeunwdpqurukrft6guc6n263ndgjl2qycncrqtoe37pk43fgyq
    resourceVersion: "817"
    uid: 9d22f29a-9300-4667-b6a3-934b6f28059f
  spec:
    blockSequence: "1798787343896293085"
    cidr: 10.70.0.0/28
    name: load-balancer
    pool: services
    state: confirmed
    type: virtual
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:08:30Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v4
    name: node-a.10-64-159-120-29
    resourceVersion: "342"
    uid: 5d0047a9-652a-4e1d-912a-8b815a5a69ae
  spec:
    blockSequence: "1798787310531492366"
    cidr: 10.64.159.120/29
    name: node-a
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:08:48Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v4
    name: node-a.10-64-159-128-29
    resourceVersion: "564"
    uid: 2041a77b-ec58-40a7-8fb5-4fe560b57836
  spec:
    blockSequence: "1798787328890279939"
    cidr: 10.64.159.128/29
    name: node-a
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:08:37Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: scarce
    name: node-a.10-65-0-0-27
    resourceVersion: "400"
    uid: 39e34bc7-5a84-45a4-a0ab-5a8d7ca2db5f
  spec:
    blockSequence: "1798787317661939184"
    cidr: 10.65.0.0/27
    name: node-a
    pool: scarce
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:08:30Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v6
    name: node-a.fd00-64--9f78-125
    resourceVersion: "346"
    uid: 937186fc-1fbd-47ba-b7c7-cb3167919514
  spec:
    blockSequence: "1798787310706923445"
    cidr: fd00:64::9f78/125
    name: node-a
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:08:47Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v6
    name: node-a.fd00-64--9f80-125
    resourceVersion: "533"
    uid: 2ce330d4-4347-4c32-b277-6155f68a748a
  spec:
    blockSequence: "1798787327156983683"
    cidr: fd00:64::9f80/125
    name: node-a
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:08:32Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v4
    name: node-b.10-64-30-128-29
    resourceVersion: "355"
    uid: ef278b3a-12bf-4b63-b143-b54ab034ec4d
  spec:
    blockSequence: "1798787312499003782"
    cidr: 10.64.30.128/29
    name: node-b
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:08:56Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v4
    name: node-b.10-64-30-136-29
    resourceVersion: "695"
    uid: 5ef94a7c-b7af-4fe4-ba3f-510b8dbbbaec
  spec:
    blockSequence: "1798787336729429134"
    cidr: 10.64.30.136/29
    name: node-b
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:08:33Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v6
    name: node-b.fd00-64--1e80-125
    resourceVersion: "359"
    uid: 2a5c1cec-d848-4b2f-96aa-8b847263c058
  spec:
    blockSequence: "1798787313099606992"
    cidr: fd00:64::1e80/125
    name: node-b
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:08:46Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v6
    name: node-b.fd00-64--1e88-125
    resourceVersion: "516"
    uid: 20aeb46f-6e04-4d4a-836e-6dfab2895d1f
  spec:
    blockSequence: "1798787326324704113"
    cidr: fd00:64::1e88/125
    name: node-b
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:08:36Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v4
    name: node-c.10-64-216-112-29
    resourceVersion: "369"
    uid: 2f1c6e57-7c88-4325-bea4-35cc8edcd416
  spec:
    blockSequence: "1798787316064343880"
    cidr: 10.64.216.112/29
    name: node-c
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:09:57Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v4
    name: node-c.10-64-216-120-29
    resourceVersion: "1566"
    uid: 35d6666f-5dd1-4535-8b4c-feea010db2cf
  spec:
    blockSequence: "1798787397927982141"
    cidr: 10.64.216.120/29
    name: node-c
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:09:28Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: lan
    name: node-c.10-72-0-0-26
    resourceVersion: "1158"
    uid: f42e443a-1745-4dea-840c-23a77d7f11c1
  spec:
    blockSequence: "1798787368192228529"
    cidr: 10.72.0.0/26
    name: node-c
    pool: lan
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:10:01Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: lan
    name: node-c.10-72-0-64-26
    resourceVersion: "1629"
    uid: cd16ab55-7cc3-4296-a3e3-bf6de64192f2
  spec:
    blockSequence: "1798787401536662325"
    cidr: 10.72.0.64/26
    name: node-c
    pool: lan
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:09:33Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: widened
    name: node-c.10-75-0-0-26
    resourceVersion: "1259"
    uid: 7720cdc6-d4f6-490b-b9f0-359e7458714e
  spec:
    blockSequence: "1798787373433852017"
    cidr: 10.75.0.0/26
    name: node-c
    pool: widened
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:09:59Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: probed
    name: node-c.10-76-0-0-28
    resourceVersion: "1600"
    uid: b0c59469-5cd8-4db0-a2b5-629ac20a1028
  spec:
    blockSequence: "1798787399784260696"
    cidr: 10.76.0.0/28
    name: node-c
    pool: probed
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:09:58Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: shared
    name: node-c.10-77-0-128-26
    resourceVersion: "1573"
    uid: 45aebd2e-112f-48ba-b812-37c3c18b2ee1
  spec:
    blockSequence: "1798787398405171054"
    cidr: 10.77.0.128/26
    name: node-c
    pool: shared
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:09:57Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: subnets
    name: node-c.10-78-0-128-26
    resourceVersion: "1556"
    uid: a7a35188-c6de-408c-afed-1f42b6fe913d
  spec:
    blockSequence: "1798787397464692641"
    cidr: 10.78.0.128/26
    name: node-c
    pool: subnets
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:08:36Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v6
    name: node-c.fd00-64--d870-125
    resourceVersion: "373"
    uid: dcbd620d-8fad-45f6-a56d-3064d23c2c82
  spec:
    blockSequence: "1798787316232335271"
    cidr: fd00:64::d870/125
    name: node-c
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-01T07:08:45Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v6
    name: node-c.fd00-64--d878-125
    resourceVersion: "509"
    uid: 7e52e951-c41f-4df7-aab9-d2b563534fa7
  spec:
    blockSequence: "1798787325813496559"
    cidr: fd00:64::d878/125
    name: node-c
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:08:30Z"
    generation: 47
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: cooling
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      pod.ipam.allod.io/yfcc2fenwngdgaor7ujirvotdcpprjctykon2yc6xbomzdqjywaq: ""
    name: 10-64-159-120-29
    resourceVersion: "1684"
    uid: ac2666e1-fb68-4e07-b928-c69bfa4dc608
  spec:
    affinity: host:node-a
    cidr: 10.64.159.120/29
    claimedAt: "2027-01-01T07:08:30.531488655Z"
    format: 1
    queue: ""
    sequence: 1798787403505569522
    slots:
    - 0 allocated k8s-pod-network.steady-node-a-1 1798787310599180860 type=workload
      since=2027-01-01T07:08:30Z net=k8s-pod-network pod=default/steady-node-a uid=54acce66-0704-4ed7-a78e-060f677c67aa
      cid=steady-node-a-1 if=eth0 node=node-a
    - 1 cooling - 1798787373032945468 type=workload released=2027-01-01T07:10:05.077184828Z
      last=k8s-pod-network.load-node-a-28-108 net=k8s-pod-network pod=default/load-node-a-28
      uid=25e05ce0-0d8a-4fb8-879d-e5bacdbe2a54 cid=load-node-a-28-108 if=eth0 node=node-a
    - 2 allocated k8s-pod-network.load-node-a-34-127 1798787389183234048 type=workload
      since=2027-01-01T07:09:49Z net=k8s-pod-network pod=default/load-node-a-34 uid=c1dea7cd-ce71-49fc-bb17-d219f7b89f64
      cid=load-node-a-34-127 if=eth0 node=node-a
    - 3 allocated k8s-pod-network.load-node-a-38-140 1798787397592412980 type=workload
      since=2027-01-01T07:09:57Z net=k8s-pod-network pod=default/load-node-a-38 uid=163b1eac-ff71-471c-b8e1-f2e4e8dfefd2
      cid=load-node-a-38-140 if=eth0 node=node-a
    - 4 allocated vxlan-tunnel-addr-node-a 1798787323130889503 type=vxlanTunnelAddress
      since=2027-01-01T07:08:43Z if=allod-vxlan node=node-a nodeuid=19f0cfcc-2a21-4b9d-a076-16453ca188d6
    - 5 cooling - 1798787403505569522 type=workload released=2027-01-01T07:10:07.018480385Z
      last=k8s-pod-network.bait-1-150 net=k8s-pod-network pod=default/bait-1 uid=b5b53fc8-8aff-41e6-ab6f-2962873c505d
      cid=bait-1-150 if=eth0 node=node-a
    - 6 allocated k8s-pod-network.load-node-a-40-146 1798787401590880869 type=workload
      since=2027-01-01T07:10:01Z net=k8s-pod-network pod=default/load-node-a-40 uid=ddd4924c-483b-4f28-94b7-86abcfe4b87d
      cid=load-node-a-40-146 if=eth0 node=node-a
    - 7 allocated default.db-0 1798787329224699987 type=sticky since=2027-01-01T07:08:46Z
      net=k8s-pod-network pod=default/db-0 uid=cdbe3c81-74df-410b-b724-a3f17233fb9f
      cid=db-0-39 if=eth0 node=node-b keeper=StatefulSet.apps/db retention=Retain
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:08:48Z"
    generation: 19
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      pod.ipam.allod.io/oihukwhxgv7pgz4wafvact23kmovhp54qcqtzjr7wkaibx2e26wa: ""
      pod.ipam.allod.io/vv76lw7c3s3zieddj2xmn6n2k4dknypchnn7gcg4djyxs4mzjvva: ""
      pod.ipam.allod.io/xcfs7zypaxxfdv6pvokxalnn35wnkrjff4b2qijg73lg7sgdbo4a: ""
    name: 10-64-159-128-29
    resourceVersion: "1694"
    uid: ea476a69-afea-4fb6-af3f-f50be2af1e68
  spec:
    affinity: host:node-a
    cidr: 10.64.159.128/29
    claimedAt: "2027-01-01T07:08:48.890277231Z"
    format: 1
    queue: 6,7
    sequence: 1798787408835830924
    slots:
    - 0 allocated k8s-pod-network.load-node-a-35-130 1798787391219338387 type=workload
      since=2027-01-01T07:09:51Z net=k8s-pod-network pod=default/load-node-a-35 uid=71aac88e-ea54-483a-b533-855558636440
      cid=load-node-a-35-130 if=eth0 node=node-a
    - 1 allocated default.db-1 1798787331654177054 type=sticky since=2027-01-01T07:08:50Z
      net=k8s-pod-network pod=default/db-1 uid=62e140f6-5e95-4b3f-a881-fb1edfccfedf
      if=eth0 keeper=StatefulSet.apps/db retention=Retain
    - 2 allocated claim/default/camera 1798787332932691669 type=sticky since=2027-01-01T07:08:52Z
      net=k8s-pod-network pod=default/runs uid=a69a9b6a-508e-4a15-8f2b-27398df41411
      cid=runs-45 if=eth0 node=node-a keeper=IPAMClaim.k8s.cni.cncf.io/camera
    - 3 allocated claim/default/printer 1798787335360957435 type=sticky since=2027-01-01T07:08:54Z
      net=k8s-pod-network pod=default/ends uid=d0f69a77-e8e4-41a2-b55c-5cf5afa1b5d5
      if=eth0 keeper=IPAMClaim.k8s.cni.cncf.io/printer
    - 4 allocated k8s-pod-network.load-node-a-37-136 1798787395637037224 type=workload
      since=2027-01-01T07:09:55Z net=k8s-pod-network pod=default/load-node-a-37 uid=cbfad7f8-16f7-4d63-8a31-c0bc0c39033d
      cid=load-node-a-37-136 if=eth0 node=node-a
    - 5 allocated k8s-pod-network.load-node-a-41-151 1798787408835830924 type=workload
      since=2027-01-01T07:10:08Z net=k8s-pod-network pod=default/load-node-a-41 uid=9374acaf-7c6c-4b47-8334-8830260c0f6a
      cid=load-node-a-41-151 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:08:36Z"
    generation: 47
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-64-216-112-29
    resourceVersion: "1715"
    uid: 3e688c39-ca0e-4331-937c-6663918ced7a
  spec:
    affinity: host:node-c
    cidr: 10.64.216.112/29
    claimedAt: "2027-01-01T07:08:36.06434002Z"
    format: 1
    queue: "1"
    sequence: 1798787409082515800
    slots:
    - 0 allocated k8s-pod-network.steady-node-c-3 1798787316117253878 type=workload
      since=2027-01-01T07:08:36Z net=k8s-pod-network pod=default/steady-node-c uid=28f2d448-7c3c-4fb3-a9cf-2cffdfb65033
      cid=steady-node-c-3 if=eth0 node=node-c
    - 2 allocated k8s-pod-network.load-node-c-38-145 1798787400063373267 type=workload
      since=2027-01-01T07:10:00Z net=k8s-pod-network pod=default/load-node-c-38 uid=cefcd244-d004-4b54-96c9-c2b11187063d
      cid=load-node-c-38-145 if=eth0 node=node-c
    - 3 allocated vxlan-tunnel-addr-node-c 1798787323092621965 type=vxlanTunnelAddress
      since=2027-01-01T07:08:43Z if=allod-vxlan node=node-c nodeuid=c279e606-dc16-4042-9e80-eacdec1eb972
    - 4 allocated k8s-pod-network.load-node-c-34-128 1798787390341807036 type=workload
      since=2027-01-01T07:09:50Z net=k8s-pod-network pod=default/load-node-c-34 uid=1e500e82-eefe-44f5-808a-c4d95b63055c
      cid=load-node-c-34-128 if=eth0 node=node-c
    - 5 allocated k8s-pod-network.load-node-c-40-152 1798787409082515800 type=workload
      since=2027-01-01T07:10:09Z net=k8s-pod-network pod=default/load-node-c-40 uid=bd7428bf-04d9-4272-8239-1cbbfc905269
      cid=load-node-c-40-152 if=eth0 node=node-c
    - 6 cooling - 1798787386282890713 type=workload released=2027-01-01T07:10:10.021122604Z
      last=k8s-pod-network.load-node-c-32-123 net=k8s-pod-network pod=default/load-node-c-32
      uid=3100667a-43fa-4b5f-8e64-65a4498583a3 cid=load-node-c-32-123 if=eth0 node=node-c
    - 7 allocated k8s-pod-network.load-node-c-35-131 1798787393166888697 type=workload
      since=2027-01-01T07:09:53Z net=k8s-pod-network pod=default/load-node-c-35 uid=2b522c99-ac07-45cb-81e0-046651f00329
      cid=load-node-c-35-131 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:09:57Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-64-216-120-29
    resourceVersion: "1568"
    uid: 7041ce5a-cbcf-4e31-a137-a41816550bec
  spec:
    affinity: host:node-c
    cidr: 10.64.216.120/29
    claimedAt: "2027-01-01T07:09:57.927977783Z"
    format: 1
    queue: 1-7
    sequence: 1798787398131318669
    slots:
    - 0 allocated k8s-pod-network.load-node-c-37-138 1798787398131318669 type=workload
      since=2027-01-01T07:09:58Z net=k8s-pod-network pod=default/load-node-c-37 uid=052b7aa1-1fea-42f7-b6e4-8ab720e71862
      cid=load-node-c-37-138 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:08:33Z"
    generation: 42
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: cooling
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      vm.ipam.allod.io/m7f2rd3jgd6o6kv7mr7qrgd5nzjg7tmsclh6hocif5lvzk2i7qua: ""
    name: 10-64-30-128-29
    resourceVersion: "1673"
    uid: ba8017b6-c0ab-4d1b-b85f-31396672aae4
  spec:
    affinity: host:node-b
    cidr: 10.64.30.128/29
    claimedAt: "2027-01-01T07:08:32.499000742Z"
    format: 1
    queue: ""
    sequence: 1798787397597015620
    slots:
    - 0 allocated k8s-pod-network.steady-node-b-2 1798787313027258406 type=workload
      since=2027-01-01T07:08:33Z net=k8s-pod-network pod=default/steady-node-b uid=327e7b84-f90c-4414-9c72-3a011de87431
      cid=steady-node-b-2 if=eth0 node=node-b
    - 1 cooling - 1798787372170285981 type=workload released=2027-01-01T07:10:05.076436628Z
      last=k8s-pod-network.load-node-b-28-105 net=k8s-pod-network pod=default/load-node-b-28
      uid=f3249847-65b6-4d39-9c60-a45decb2b5f4 cid=load-node-b-28-105 if=eth0 node=node-b
    - 2 allocated k8s-pod-network.load-node-b-38-139 1798787397597015620 type=workload
      since=2027-01-01T07:09:57Z net=k8s-pod-network pod=default/load-node-b-38 uid=29a5e815-d2e3-450a-b916-2ff8ec9267a4
      cid=load-node-b-38-139 if=eth0 node=node-b
    - 3 allocated vxlan-tunnel-addr-node-b 1798787323308554468 type=vxlanTunnelAddress
      since=2027-01-01T07:08:43Z if=allod-vxlan node=node-b nodeuid=4344f981-843e-4916-aa50-2cbab35d56d1
    - 4 allocated k8s-pod-network.default-migrating 1798787342282154965 type=vm since=2027-01-01T07:09:00Z
      net=k8s-pod-network pod=default/virt-launcher-migrating-j987s uid=8378c2fa-c18f-4324-a683-1705938cf011
      cid=virt-launcher-migrating-j987s-57 if=eth0 node=node-b vm=migrating vmi=3c6c5d2b-5124-4632-9c86-35f53581c263
      vmuid=5a8cad4f-9f4e-49f5-a06a-4b5e5fc2cc17 alt-net=k8s-pod-network alt-pod=default/virt-launcher-migrating-zcphs
      alt-uid=5d009d34-00f4-4832-88c1-dbe8e8d6b0d5 alt-cid=virt-launcher-migrating-zcphs-61
      alt-if=eth0 alt-node=node-a alt-vm=migrating alt-vmi=3c6c5d2b-5124-4632-9c86-35f53581c263
      alt-vmuid=5a8cad4f-9f4e-49f5-a06a-4b5e5fc2cc17 alt-migration=12182f50-1f9e-45cc-80e6-6ff24e4bf2f6
    - 5 allocated k8s-pod-network.load-node-b-34-125 1798787388336650915 type=workload
      since=2027-01-01T07:09:48Z net=k8s-pod-network pod=default/load-node-b-34 uid=89805e8d-4d43-47c3-9d92-0add834d0d6b
      cid=load-node-b-34-125 if=eth0 node=node-b
    - 6 allocated k8s-pod-network.load-node-b-35-129 1798787390901003844 type=workload
      since=2027-01-01T07:09:50Z net=k8s-pod-network pod=default/load-node-b-35 uid=5573f954-89fa-4da8-9e34-e8a9973eb299
      cid=load-node-b-35-129 if=eth0 node=node-b
    - 7 allocated k8s-pod-network.load-node-b-37-135 1798787395527697960 type=workload
      since=2027-01-01T07:09:55Z net=k8s-pod-network pod=default/load-node-b-37 uid=1f04c10e-15c8-49c4-a9c1-fe88859df860
      cid=load-node-b-37-135 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:08:56Z"
    generation: 19
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      vm.ipam.allod.io/nhnnshbnoybrnotrcqdo3q43sr6dco44khw3eo6cewotp3lodwoq: ""
    name: 10-64-30-136-29
    resourceVersion: "1695"
    uid: 327fe21b-7250-42fe-8e94-264ab4d4d8eb
  spec:
    affinity: host:node-b
    cidr: 10.64.30.136/29
    claimedAt: "2027-01-01T07:08:56.729426563Z"
    format: 1
    queue: 2-6
    sequence: 1798787408936330458
    slots:
    - 0 allocated k8s-pod-network.default-stopped 1798787338596012230 type=vm since=2027-01-01T07:08:57Z
      net=k8s-pod-network pod=default/ if=eth0 vm=stopped vmi=2a219c1d-bb33-4b8f-9865-7a84957296e9
      vmuid=32803fbf-bcc1-4010-905f-c058ca56d47a
    - 1 allocated k8s-pod-network.load-node-b-41-153 1798787408936330458 type=workload
      since=2027-01-01T07:10:08Z net=k8s-pod-network pod=default/load-node-b-41 uid=a052da09-aa8b-47c1-a57a-a45bcdcaa3b5
      cid=load-node-b-41-153 if=eth0 node=node-b
    - 7 allocated k8s-pod-network.load-node-b-40-148 1798787402079442882 type=workload
      since=2027-01-01T07:10:02Z net=k8s-pod-network pod=default/load-node-b-40 uid=23ff6354-5327-4e11-ac47-e443dc807513
      cid=load-node-b-40-148 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:08:37Z"
    generation: 82
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: scarce
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: 10-65-0-0-27
    resourceVersion: "1708"
    uid: a1f793ab-54d1-4b38-9c30-cf886a54c71d
  spec:
    affinity: host:node-a
    cidr: 10.65.0.0/27
    claimedAt: "2027-01-01T07:08:37.661935744Z"
    format: 1
    queue: 1,31,16,17,15,19,20,18,21-30,4,5,2,3,0
    sequence: 1798787402242363915
    slots:
    - 6 cooling - 1798787386019619723 type=workload released=2027-01-01T07:10:09.705882365Z
      last=k8s-pod-network.load-node-b-33-122 net=k8s-pod-network pod=default/load-node-b-33
      uid=35ee4401-ae20-4195-9806-b98a79e1ef79 cid=load-node-b-33-122 if=eth0 node=node-b
    - 7 cooling - 1798787386708071598 type=workload released=2027-01-01T07:10:09.854819385Z
      last=k8s-pod-network.load-node-a-33-124 net=k8s-pod-network pod=default/load-node-a-33
      uid=4e431a58-392d-40d5-aba6-457aa267c642 cid=load-node-a-33-124 if=eth0 node=node-a
    - 8 allocated k8s-pod-network.load-node-c-33-126 1798787388413624739 type=workload
      since=2027-01-01T07:09:48Z net=k8s-pod-network pod=default/load-node-c-33 uid=64d77293-8328-4ff0-ae2b-44c16c8ad033
      cid=load-node-c-33-126 if=eth0 node=node-c
    - 9 allocated k8s-pod-network.load-node-b-36-132 1798787393947028374 type=workload
      since=2027-01-01T07:09:53Z net=k8s-pod-network pod=default/load-node-b-36 uid=9e4b817c-cd6a-446e-8e43-83037daf0e1c
      cid=load-node-b-36-132 if=eth0 node=node-b
    - 10 allocated k8s-pod-network.load-node-a-36-133 1798787394190166736 type=workload
      since=2027-01-01T07:09:54Z net=k8s-pod-network pod=default/load-node-a-36 uid=f1fdc360-d605-4564-8808-f4223193148b
      cid=load-node-a-36-133 if=eth0 node=node-a
    - 11 allocated k8s-pod-network.load-node-c-36-134 1798787395803845599 type=workload
      since=2027-01-01T07:09:55Z net=k8s-pod-network pod=default/load-node-c-36 uid=0b8e761a-320c-41c9-a298-30b8661ef9e2
      cid=load-node-c-36-134 if=eth0 node=node-c
    - 12 allocated k8s-pod-network.load-node-c-39-147 1798787402242363915 type=workload
      since=2027-01-01T07:10:02Z net=k8s-pod-network pod=default/load-node-c-39 uid=6f6ce2e1-076f-4e33-b3de-78519858f5e1
      cid=load-node-c-39-147 if=eth0 node=node-c
    - 13 allocated k8s-pod-network.load-node-a-39-142 1798787399314655803 type=workload
      since=2027-01-01T07:09:59Z net=k8s-pod-network pod=default/load-node-a-39 uid=62226c74-0e3f-49c4-975a-4a8c76cb20f5
      cid=load-node-a-39-142 if=eth0 node=node-a
    - 14 allocated k8s-pod-network.load-node-b-39-144 1798787399990698760 type=workload
      since=2027-01-01T07:09:59Z net=k8s-pod-network pod=default/load-node-b-39 uid=5f4b9d9c-4992-4008-8e04-ddd5242a1f74
      cid=load-node-b-39-144 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:09:03Z"
    generation: 3
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: services
      ipam.allod.io/space: free
    name: 10-70-0-0-28
    resourceVersion: "836"
    uid: 45dbf478-ebfe-4497-b6ff-e6e417505951
  spec:
    affinity: virtual:load-balancer
    cidr: 10.70.0.0/28
    claimedAt: "2027-01-01T07:09:03.896290988Z"
    format: 1
    queue: 2-15
    sequence: 1798787344965250075
    slots:
    - 0 allocated lb-09be8905b60b5b6b939dfadd5ebf4b1bb1a9272a1fea095168e892ced4edd621
      1798787344011259823 type=loadBalancer since=2027-01-01T07:09:04Z pod=default/
      svc=web svcuid=f679e808-2976-4226-a1bd-209e5b8734bd
    - 1 allocated lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
      1798787344965250075 type=loadBalancer since=2027-01-01T07:09:04Z pod=default/
      sharing=dns
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:09:28Z"
    generation: 3
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: lan
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-72-0-0-26
    resourceVersion: "1616"
    uid: f2f3bd40-fa9e-465f-9177-e2ffd1e051d0
  spec:
    affinity: host:node-c
    cidr: 10.72.0.0/26
    claimedAt: "2027-01-01T07:09:28.192225787Z"
    format: 1
    queue: 0-19,21-62
    sequence: 1798787401005058224
    slots:
    - 20 allocated db.guest-1-96 1798787368408011635 type=workload since=2027-01-01T07:09:28Z
      net=db pod=default/guest-1 uid=0cb8788f-998e-4d5e-bd49-d90e32338138 cid=guest-1-96
      if=net1 node=node-c
    - 63 allocated dra.claim-of-trainer.77c12321-9e0f-4461-83e0-c673d54597e5 1798787401005058224
      type=dra since=2027-01-01T07:10:01Z net=allod.io/lan pod=default/trainer uid=77c12321-9e0f-4461-83e0-c673d54597e5
      if=0000:8a:00.0 node=node-c claim=trainer
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:10:01Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: lan
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-72-0-64-26
    resourceVersion: "1635"
    uid: 8b33554c-f57a-4d4e-800f-b069fdd09b1c
  spec:
    affinity: host:node-c
    cidr: 10.72.0.64/26
    claimedAt: "2027-01-01T07:10:01.536659007Z"
    format: 1
    queue: 1-63
    sequence: 1798787401713313505
    slots:
    - 0 allocated dra.claim-of-leaver.e44f0b90-d61c-4a25-bdca-07cd5a1d9923 1798787401713313505
      type=dra since=2027-01-01T07:10:01Z net=allod.io/lan pod=default/leaver uid=e44f0b90-d61c-4a25-bdca-07cd5a1d9923
      if=0000:8a:00.0 node=node-c claim=leaver
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:09:33Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: widened
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-75-0-0-26
    resourceVersion: "1260"
    uid: df0f392f-51a9-4295-a084-92ffb91cc819
  spec:
    affinity: host:node-c
    cidr: 10.75.0.0/26
    claimedAt: "2027-01-01T07:09:33.433849018Z"
    format: 1
    queue: 1-63
    sequence: 1798787373630384991
    slots:
    - 0 allocated widened.guest-4-109 1798787373630384991 type=workload since=2027-01-01T07:09:33Z
      net=widened pod=default/guest-4 uid=ab8c5181-629d-4b6c-bfa8-980e136b88c0 cid=guest-4-109
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:09:59Z"
    generation: 4
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: probed
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-76-0-0-28
    resourceVersion: "1607"
    uid: b6d5e40d-b759-42ac-a4c5-5817c6cd0455
  spec:
    affinity: host:node-c
    cidr: 10.76.0.0/28
    claimedAt: "2027-01-01T07:09:59.784258269Z"
    format: 1
    queue: 0,1,4-15
    sequence: 1798787400408558410
    slots:
    - 2 allocated foreign.10.76.0.2 1798787400375514620 type=foreign since=2027-01-01T07:10:00Z
      net=probed mac=02:00:00:00:00:01 seenfrom=node-c
    - 3 allocated probed.guest-7-143 1798787400408558410 type=workload since=2027-01-01T07:10:00Z
      net=probed pod=default/guest-7 uid=1f53b658-96ec-45bf-8251-9219ce19c049 cid=guest-7-143
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:09:58Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: shared
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-77-0-128-26
    resourceVersion: "1576"
    uid: 0333cb89-9673-43a6-a470-e915639d8c39
  spec:
    affinity: host:node-c
    cidr: 10.77.0.128/26
    claimedAt: "2027-01-01T07:09:58.405166748Z"
    format: 1
    queue: 1-63
    sequence: 1798787398574121473
    slots:
    - 0 allocated shared.guest-6-141 1798787398574121473 type=workload since=2027-01-01T07:09:58Z
      net=shared pod=default/guest-6 uid=4a6aad22-a244-4b11-a64e-9f3a29f019f8 cid=guest-6-141
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:09:57Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: subnets
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-78-0-128-26
    resourceVersion: "1559"
    uid: f841ac08-8951-465a-a9e3-12933303d072
  spec:
    affinity: host:node-c
    cidr: 10.78.0.128/26
    claimedAt: "2027-01-01T07:09:57.46468838Z"
    format: 1
    queue: 1-63
    sequence: 1798787397624000067
    slots:
    - 0 allocated subnets.guest-5-137 1798787397624000067 type=workload since=2027-01-01T07:09:57Z
      net=subnets pod=default/guest-5 uid=914e9ef2-09e6-4703-8c58-dd9bd11e0688 cid=guest-5-137
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:08:33Z"
    generation: 48
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: cooling
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      vm.ipam.allod.io/m7f2rd3jgd6o6kv7mr7qrgd5nzjg7tmsclh6hocif5lvzk2i7qua: ""
    name: fd00-64--1e80-125
    resourceVersion: "1707"
    uid: a1b09415-9947-4e41-82b6-03db4cdc77aa
  spec:
    affinity: host:node-b
    cidr: fd00:64::1e80/125
    claimedAt: "2027-01-01T07:08:33.099604244Z"
    format: 1
    queue: ""
    sequence: 1798787400111526042
    slots:
    - 0 allocated k8s-pod-network.steady-node-b-2 1798787313167245065 type=workload
      since=2027-01-01T07:08:33Z net=k8s-pod-network pod=default/steady-node-b uid=327e7b84-f90c-4414-9c72-3a011de87431
      cid=steady-node-b-2 if=eth0 node=node-b
    - 1 allocated k8s-pod-network.load-node-b-36-132 1798787394044949753 type=workload
      since=2027-01-01T07:09:54Z net=k8s-pod-network pod=default/load-node-b-36 uid=9e4b817c-cd6a-446e-8e43-83037daf0e1c
      cid=load-node-b-36-132 if=eth0 node=node-b
    - 2 cooling - 1798787372266825049 type=workload released=2027-01-01T07:10:05.100602035Z
      last=k8s-pod-network.load-node-b-28-105 net=k8s-pod-network pod=default/load-node-b-28
      uid=f3249847-65b6-4d39-9c60-a45decb2b5f4 cid=load-node-b-28-105 if=eth0 node=node-b
    - 3 allocated k8s-pod-network.load-node-b-38-139 1798787397648458557 type=workload
      since=2027-01-01T07:09:57Z net=k8s-pod-network pod=default/load-node-b-38 uid=29a5e815-d2e3-450a-b916-2ff8ec9267a4
      cid=load-node-b-38-139 if=eth0 node=node-b
    - 4 allocated k8s-pod-network.load-node-b-39-144 1798787400111526042 type=workload
      since=2027-01-01T07:10:00Z net=k8s-pod-network pod=default/load-node-b-39 uid=5f4b9d9c-4992-4008-8e04-ddd5242a1f74
      cid=load-node-b-39-144 if=eth0 node=node-b
    - 5 allocated vxlan-v6-tunnel-addr-node-b 1798787323520704385 type=vxlanV6TunnelAddress
      since=2027-01-01T07:08:43Z if=allod-vxlan node=node-b nodeuid=4344f981-843e-4916-aa50-2cbab35d56d1
    - 6 allocated k8s-pod-network.default-migrating 1798787342031225033 type=vm since=2027-01-01T07:09:00Z
      net=k8s-pod-network pod=default/virt-launcher-migrating-j987s uid=8378c2fa-c18f-4324-a683-1705938cf011
      cid=virt-launcher-migrating-j987s-57 if=eth0 node=node-b vm=migrating vmi=3c6c5d2b-5124-4632-9c86-35f53581c263
      vmuid=5a8cad4f-9f4e-49f5-a06a-4b5e5fc2cc17 alt-net=k8s-pod-network alt-pod=default/virt-launcher-migrating-zcphs
      alt-uid=5d009d34-00f4-4832-88c1-dbe8e8d6b0d5 alt-cid=virt-launcher-migrating-zcphs-61
      alt-if=eth0 alt-node=node-a alt-vm=migrating alt-vmi=3c6c5d2b-5124-4632-9c86-35f53581c263
      alt-vmuid=5a8cad4f-9f4e-49f5-a06a-4b5e5fc2cc17 alt-migration=12182f50-1f9e-45cc-80e6-6ff24e4bf2f6
    - 7 cooling - 1798787386087153500 type=workload released=2027-01-01T07:10:09.809104889Z
      last=k8s-pod-network.load-node-b-33-122 net=k8s-pod-network pod=default/load-node-b-33
      uid=35ee4401-ae20-4195-9806-b98a79e1ef79 cid=load-node-b-33-122 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:08:46Z"
    generation: 37
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      vm.ipam.allod.io/nhnnshbnoybrnotrcqdo3q43sr6dco44khw3eo6cewotp3lodwoq: ""
    name: fd00-64--1e88-125
    resourceVersion: "1696"
    uid: 11471ab1-63b3-47f0-9a08-43ef20128461
  spec:
    affinity: host:node-b
    cidr: fd00:64::1e88/125
    claimedAt: "2027-01-01T07:08:46.324700243Z"
    format: 1
    queue: 6,7
    sequence: 1798787408995004138
    slots:
    - 0 allocated k8s-pod-network.load-node-b-34-125 1798787388725879940 type=workload
      since=2027-01-01T07:09:48Z net=k8s-pod-network pod=default/load-node-b-34 uid=89805e8d-4d43-47c3-9d92-0add834d0d6b
      cid=load-node-b-34-125 if=eth0 node=node-b
    - 1 allocated k8s-pod-network.load-node-b-40-148 1798787402174717333 type=workload
      since=2027-01-01T07:10:02Z net=k8s-pod-network pod=default/load-node-b-40 uid=23ff6354-5327-4e11-ac47-e443dc807513
      cid=load-node-b-40-148 if=eth0 node=node-b
    - 2 allocated k8s-pod-network.load-node-b-35-129 1798787391000023765 type=workload
      since=2027-01-01T07:09:51Z net=k8s-pod-network pod=default/load-node-b-35 uid=5573f954-89fa-4da8-9e34-e8a9973eb299
      cid=load-node-b-35-129 if=eth0 node=node-b
    - 3 allocated k8s-pod-network.default-stopped 1798787338762333743 type=vm since=2027-01-01T07:08:57Z
      net=k8s-pod-network pod=default/ if=eth0 vm=stopped vmi=2a219c1d-bb33-4b8f-9865-7a84957296e9
      vmuid=32803fbf-bcc1-4010-905f-c058ca56d47a
    - 4 allocated k8s-pod-network.load-node-b-37-135 1798787395649821613 type=workload
      since=2027-01-01T07:09:55Z net=k8s-pod-network pod=default/load-node-b-37 uid=1f04c10e-15c8-49c4-a9c1-fe88859df860
      cid=load-node-b-37-135 if=eth0 node=node-b
    - 5 allocated k8s-pod-network.load-node-b-41-153 1798787408995004138 type=workload
      since=2027-01-01T07:10:08Z net=k8s-pod-network pod=default/load-node-b-41 uid=a052da09-aa8b-47c1-a57a-a45bcdcaa3b5
      cid=load-node-b-41-153 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:08:30Z"
    generation: 56
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
    name: fd00-64--9f78-125
    resourceVersion: "1697"
    uid: 93f9306c-3053-4ae9-9826-b4e52744541e
  spec:
    affinity: host:node-a
    cidr: fd00:64::9f78/125
    claimedAt: "2027-01-01T07:08:30.706919933Z"
    format: 1
    queue: "6"
    sequence: 1798787409060390414
    slots:
    - 0 allocated k8s-pod-network.steady-node-a-1 1798787310766943823 type=workload
      since=2027-01-01T07:08:30Z net=k8s-pod-network pod=default/steady-node-a uid=54acce66-0704-4ed7-a78e-060f677c67aa
      cid=steady-node-a-1 if=eth0 node=node-a
    - 1 allocated k8s-pod-network.load-node-a-36-133 1798787394309133658 type=workload
      since=2027-01-01T07:09:54Z net=k8s-pod-network pod=default/load-node-a-36 uid=f1fdc360-d605-4564-8808-f4223193148b
      cid=load-node-a-36-133 if=eth0 node=node-a
    - 2 allocated k8s-pod-network.load-node-a-41-151 1798787409060390414 type=workload
      since=2027-01-01T07:10:09Z net=k8s-pod-network pod=default/load-node-a-41 uid=9374acaf-7c6c-4b47-8334-8830260c0f6a
      cid=load-node-a-41-151 if=eth0 node=node-a
    - 3 allocated vxlan-v6-tunnel-addr-node-a 1798787323266101892 type=vxlanV6TunnelAddress
      since=2027-01-01T07:08:43Z if=allod-vxlan node=node-a nodeuid=19f0cfcc-2a21-4b9d-a076-16453ca188d6
    - 4 allocated k8s-pod-network.load-node-a-38-140 1798787397643168472 type=workload
      since=2027-01-01T07:09:57Z net=k8s-pod-network pod=default/load-node-a-38 uid=163b1eac-ff71-471c-b8e1-f2e4e8dfefd2
      cid=load-node-a-38-140 if=eth0 node=node-a
    - 5 allocated k8s-pod-network.load-node-a-39-142 1798787399427348858 type=workload
      since=2027-01-01T07:09:59Z net=k8s-pod-network pod=default/load-node-a-39 uid=62226c74-0e3f-49c4-975a-4a8c76cb20f5
      cid=load-node-a-39-142 if=eth0 node=node-a
    - 7 allocated k8s-pod-network.load-node-a-40-146 1798787401650887980 type=workload
      since=2027-01-01T07:10:01Z net=k8s-pod-network pod=default/load-node-a-40 uid=ddd4924c-483b-4f28-94b7-86abcfe4b87d
      cid=load-node-a-40-146 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:08:47Z"
    generation: 33
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: cooling
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      pod.ipam.allod.io/oihukwhxgv7pgz4wafvact23kmovhp54qcqtzjr7wkaibx2e26wa: ""
      pod.ipam.allod.io/vv76lw7c3s3zieddj2xmn6n2k4dknypchnn7gcg4djyxs4mzjvva: ""
      pod.ipam.allod.io/xcfs7zypaxxfdv6pvokxalnn35wnkrjff4b2qijg73lg7sgdbo4a: ""
      pod.ipam.allod.io/yfcc2fenwngdgaor7ujirvotdcpprjctykon2yc6xbomzdqjywaq: ""
    name: fd00-64--9f80-125
    resourceVersion: "1710"
    uid: 9b2e69f6-3de9-4760-98a6-d7860dfacb0f
  spec:
    affinity: host:node-a
    cidr: fd00:64::9f80/125
    claimedAt: "2027-01-01T07:08:47.156980427Z"
    format: 1
    queue: ""
    sequence: 1798787395714256955
    slots:
    - 0 allocated k8s-pod-network.load-node-a-35-130 1798787391274282550 type=workload
      since=2027-01-01T07:09:51Z net=k8s-pod-network pod=default/load-node-a-35 uid=71aac88e-ea54-483a-b533-855558636440
      cid=load-node-a-35-130 if=eth0 node=node-a
    - 1 allocated default.db-0 1798787329052019674 type=sticky since=2027-01-01T07:08:47Z
      net=k8s-pod-network pod=default/db-0 uid=cdbe3c81-74df-410b-b724-a3f17233fb9f
      cid=db-0-39 if=eth0 node=node-b keeper=StatefulSet.apps/db retention=Retain
    - 2 cooling - 1798787386860136197 type=workload released=2027-01-01T07:10:09.890307678Z
      last=k8s-pod-network.load-node-a-33-124 net=k8s-pod-network pod=default/load-node-a-33
      uid=4e431a58-392d-40d5-aba6-457aa267c642 cid=load-node-a-33-124 if=eth0 node=node-a
    - 3 allocated k8s-pod-network.load-node-a-37-136 1798787395714256955 type=workload
      since=2027-01-01T07:09:55Z net=k8s-pod-network pod=default/load-node-a-37 uid=cbfad7f8-16f7-4d63-8a31-c0bc0c39033d
      cid=load-node-a-37-136 if=eth0 node=node-a
    - 4 allocated default.db-1 1798787331719092393 type=sticky since=2027-01-01T07:08:50Z
      net=k8s-pod-network pod=default/db-1 uid=62e140f6-5e95-4b3f-a881-fb1edfccfedf
      if=eth0 keeper=StatefulSet.apps/db retention=Retain
    - 5 allocated claim/default/camera 1798787333022015647 type=sticky since=2027-01-01T07:08:53Z
      net=k8s-pod-network pod=default/runs uid=a69a9b6a-508e-4a15-8f2b-27398df41411
      cid=runs-45 if=eth0 node=node-a keeper=IPAMClaim.k8s.cni.cncf.io/camera
    - 6 allocated claim/default/printer 1798787335400194124 type=sticky since=2027-01-01T07:08:54Z
      net=k8s-pod-network pod=default/ends uid=d0f69a77-e8e4-41a2-b55c-5cf5afa1b5d5
      if=eth0 keeper=IPAMClaim.k8s.cni.cncf.io/printer
    - 7 allocated k8s-pod-network.load-node-a-34-127 1798787389220084807 type=workload
      since=2027-01-01T07:09:49Z net=k8s-pod-network pod=default/load-node-a-34 uid=c1dea7cd-ce71-49fc-bb17-d219f7b89f64
      cid=load-node-a-34-127 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:08:36Z"
    generation: 53
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: fd00-64--d870-125
    resourceVersion: "1716"
    uid: 97da84be-9963-4f59-b8b1-cd4e09df847d
  spec:
    affinity: host:node-c
    cidr: fd00:64::d870/125
    claimedAt: "2027-01-01T07:08:36.232331859Z"
    format: 1
    queue: "2"
    sequence: 1798787409294370135
    slots:
    - 0 allocated k8s-pod-network.steady-node-c-3 1798787316281459708 type=workload
      since=2027-01-01T07:08:36Z net=k8s-pod-network pod=default/steady-node-c uid=28f2d448-7c3c-4fb3-a9cf-2cffdfb65033
      cid=steady-node-c-3 if=eth0 node=node-c
    - 1 allocated k8s-pod-network.load-node-c-36-134 1798787395923449807 type=workload
      since=2027-01-01T07:09:55Z net=k8s-pod-network pod=default/load-node-c-36 uid=0b8e761a-320c-41c9-a298-30b8661ef9e2
      cid=load-node-c-36-134 if=eth0 node=node-c
    - 3 allocated k8s-pod-network.load-node-c-38-145 1798787400172400217 type=workload
      since=2027-01-01T07:10:00Z net=k8s-pod-network pod=default/load-node-c-38 uid=cefcd244-d004-4b54-96c9-c2b11187063d
      cid=load-node-c-38-145 if=eth0 node=node-c
    - 4 allocated vxlan-v6-tunnel-addr-node-c 1798787323147639381 type=vxlanV6TunnelAddress
      since=2027-01-01T07:08:43Z if=allod-vxlan node=node-c nodeuid=c279e606-dc16-4042-9e80-eacdec1eb972
    - 5 allocated k8s-pod-network.load-node-c-40-152 1798787409294370135 type=workload
      since=2027-01-01T07:10:09Z net=k8s-pod-network pod=default/load-node-c-40 uid=bd7428bf-04d9-4272-8239-1cbbfc905269
      cid=load-node-c-40-152 if=eth0 node=node-c
    - 6 cooling - 1798787386336072059 type=workload released=2027-01-01T07:10:10.060544818Z
      last=k8s-pod-network.load-node-c-32-123 net=k8s-pod-network pod=default/load-node-c-32
      uid=3100667a-43fa-4b5f-8e64-65a4498583a3 cid=load-node-c-32-123 if=eth0 node=node-c
    - 7 allocated k8s-pod-network.load-node-c-39-147 1798787402351877798 type=workload
      since=2027-01-01T07:10:02Z net=k8s-pod-network pod=default/load-node-c-39 uid=6f6ce2e1-076f-4e33-b3de-78519858f5e1
      cid=load-node-c-39-147 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-01T07:08:45Z"
    generation: 25
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: fd00-64--d878-125
    resourceVersion: "1569"
    uid: b5b680d6-a86a-48d3-a909-3888486dc45d
  spec:
    affinity: host:node-c
    cidr: fd00:64::d878/125
    claimedAt: "2027-01-01T07:08:45.813493377Z"
    format: 1
    queue: 6,7,0,2
    sequence: 1798787398210191656
    slots:
    - 1 allocated k8s-pod-network.load-node-c-33-126 1798787388496452583 type=workload
      since=2027-01-01T07:09:48Z net=k8s-pod-network pod=default/load-node-c-33 uid=64d77293-8328-4ff0-ae2b-44c16c8ad033
      cid=load-node-c-33-126 if=eth0 node=node-c
    - 3 allocated k8s-pod-network.load-node-c-34-128 1798787390463554356 type=workload
      since=2027-01-01T07:09:50Z net=k8s-pod-network pod=default/load-node-c-34 uid=1e500e82-eefe-44f5-808a-c4d95b63055c
      cid=load-node-c-34-128 if=eth0 node=node-c
    - 4 allocated k8s-pod-network.load-node-c-35-131 1798787393267100717 type=workload
      since=2027-01-01T07:09:53Z net=k8s-pod-network pod=default/load-node-c-35 uid=2b522c99-ac07-45cb-81e0-046651f00329
      cid=load-node-c-35-131 if=eth0 node=node-c
    - 5 allocated k8s-pod-network.load-node-c-37-138 1798787398210191656 type=workload
      since=2027-01-01T07:09:58Z net=k8s-pod-network pod=default/load-node-c-37 uid=052b7aa1-1fea-42f7-b6e4-8ab720e71862
      cid=load-node-c-37-138 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMConfiguration
  metadata:
    creationTimestamp: "2027-01-01T07:08:27Z"
    generation: 2
    name: default
    resourceVersion: "451"
    uid: e4f469b1-df8e-4965-8cbe-7a549c7c77e9
  spec:
    autoAllocateBlocks: true
    kubeVirtVMAddressPersistence: Enabled
    leakGracePeriod: 1ms
    nodeNetwork: Enabled
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2027-01-01T07:09:00Z"
    generation: 1
    name: k8s-pod-network.default-migrating
    resourceVersion: "751"
    uid: daa98911-5e2d-4f36-8582-ac9cf26341e0
  spec:
    addresses:
    - 10.64.30.132
    - fd00:64::1e86
    handle: k8s-pod-network.default-migrating
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2027-01-01T07:08:57Z"
    generation: 1
    name: k8s-pod-network.default-stopped
    resourceVersion: "705"
    uid: e882e56f-c25e-4510-91fc-9751cceaf7ac
  spec:
    addresses:
    - 10.64.30.136
    - fd00:64::1e8b
    handle: k8s-pod-network.default-stopped
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2027-01-01T07:09:03Z"
    generation: 1
    name: lb-09be8905b60b5b6b939dfadd5ebf4b1bb1a9272a1fea095168e892ced4edd621
    resourceVersion: "803"
    uid: b3a48d9d-0437-41d2-85f8-779a37a75c96
  spec:
    addresses:
    - 10.70.0.0
    handle: lb-09be8905b60b5b6b939dfadd5ebf4b1bb1a9272a1fea095168e892ced4edd621
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2027-01-01T07:09:04Z"
    generation: 1
    name: lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
    resourceVersion: "826"
    uid: e295d140-3bac-40ec-aa36-4401025f8a4d
  spec:
    addresses:
    - 10.70.0.1
    handle: lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-01T07:09:10Z"
    finalizers:
    - ipam.allod.io/address-space-pool
    generation: 1
    name: blue
    resourceVersion: "1720"
    uid: 38b48675-3728-4e85-8813-b011db17bf02
  spec:
    addressSpace: blue
    allowedUses:
    - Workload
    assignmentMode: Manual
    blockSize: 24
    cidr: 10.73.0.0/24
    gateway: 10.73.0.1
  status:
    activeCIDR: 10.73.0.0/24
    activeGeneration: 1
    activeSpec: '{"cidr":"10.73.0.0/24","blockSize":24,"gateway":"10.73.0.1","allowedUses":["Workload"],"assignmentMode":"Manual","ipipMode":"Never","vxlanMode":"Never","addressSpace":"blue"}'
    allocated: "2"
    available: "237"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2027-01-01T07:09:13Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-01T07:09:15Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-01T07:09:15Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-01T07:09:15Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 38b48675-3728-4e85-8813-b011db17bf02
    requiredFeatures:
    - AddressSpaces
    reserved: "17"
    state: OK
    tunnel: none
    used: 2/239
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-01T07:08:27Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: default-v4
    resourceVersion: "1394"
    uid: 8c8236c0-d170-40b5-81c6-7335d8a99820
  spec:
    allowedUses:
    - Workload
    - Tunnel
    assignmentMode: Automatic
    blockSize: 29
    cidr: 10.64.0.0/16
    gateway: 10.64.0.1
    ipipMode: Never
    natOutgoing: true
    vxlanMode: Always
  status:
    activeCIDR: 10.64.0.0/16
    activeGeneration: 2
    activeSpec: '{"cidr":"10.64.0.0/16","blockSize":29,"gateway":"10.64.0.1","allowedUses":["Workload","Tunnel"],"assignmentMode":"Automatic","ipipMode":"Never","vxlanMode":"Always","natOutgoing":true}'
    allocated: "30"
    available: "65505"
    capacity: "65536"
    conditions:
    - lastTransitionTime: "2027-01-01T07:08:28Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-01T07:08:28Z"
      message: the pool has free IP addresses
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-01T07:08:28Z"
      message: the pool overlaps no other pool
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-01T07:08:28Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "yes"
    observedUID: 8c8236c0-d170-40b5-81c6-7335d8a99820
    reserved: "1"
    state: OK
    tunnel: VXLAN
    used: 30/65535
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-01T07:08:27Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: default-v6
    resourceVersion: "1395"
    uid: f87eea9a-a244-4231-9829-8f8d0710bc93
  spec:
    allowedUses:
    - Workload
    - Tunnel
    assignmentMode: Automatic
    blockSize: 125
    cidr: fd00:64::/112
    gateway: fd00:64::1
    ipipMode: Never
    natOutgoing: true
    vxlanMode: Always
  status:
    activeCIDR: fd00:64::/112
    activeGeneration: 2
    activeSpec: '{"cidr":"fd00:64::/112","blockSize":125,"gateway":"fd00:64::1","allowedUses":["Workload","Tunnel"],"assignmentMode":"Automatic","ipipMode":"Never","vxlanMode":"Always","natOutgoing":true}'
    allocated: "38"
    available: "65497"
    capacity: "65536"
    conditions:
    - lastTransitionTime: "2027-01-01T07:08:28Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-01T07:08:28Z"
      message: the pool has free IP addresses
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-01T07:08:28Z"
      message: the pool overlaps no other pool
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-01T07:08:28Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "yes"
    observedUID: f87eea9a-a244-4231-9829-8f8d0710bc93
    reserved: "1"
    state: OK
    tunnel: VXLAN
    used: 38/65535
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-01T07:09:09Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: lan
    resourceVersion: "1721"
    uid: 645acaf2-74c1-4164-b990-6a62b615d905
  spec:
    assignmentMode: Manual
    cidr: 10.72.0.0/24
    gateway: 10.72.0.1
    ranges:
    - addresses:
      - 10.72.0.63-10.72.0.65
    - addresses:
      - 10.72.0.20-10.72.0.21
      name: db
  status:
    activeCIDR: 10.72.0.0/24
    activeGeneration: 1
    activeSpec: '{"cidr":"10.72.0.0/24","blockSize":26,"gateway":"10.72.0.1","allowedUses":["Workload","Tunnel"],"assignmentMode":"Manual","ipipMode":"Never","vxlanMode":"Never","ranges":[{"addresses":["10.72.0.63-10.72.0.65"],"assignmentMode":"Automatic"},{"name":"db","addresses":["10.72.0.20-10.72.0.21"],"assignmentMode":"Manual"}]}'
    allocated: "3"
    available: "2"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2027-01-01T07:09:13Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-01T07:09:16Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-01T07:09:16Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-01T07:09:16Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 645acaf2-74c1-4164-b990-6a62b615d905
    requiredFeatures:
    - Ranges
    reserved: "251"
    state: OK
    tunnel: none
    used: 3/5
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-01T07:09:10Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: probed
    resourceVersion: "1722"
    uid: ddc0d3cb-2b97-44c2-80e4-80da6c726405
  spec:
    assignmentMode: Manual
    blockSize: 28
    cidr: 10.76.0.0/28
    gateway: 10.76.0.1
  status:
    activeCIDR: 10.76.0.0/28
    activeGeneration: 1
    activeSpec: '{"cidr":"10.76.0.0/28","blockSize":28,"gateway":"10.76.0.1","allowedUses":["Workload","Tunnel"],"assignmentMode":"Manual","ipipMode":"Never","vxlanMode":"Never"}'
    allocated: "2"
    available: "13"
    capacity: "16"
    conditions:
    - lastTransitionTime: "2027-01-01T07:09:14Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-01T07:09:16Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-01T07:09:16Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-01T07:09:16Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: ddc0d3cb-2b97-44c2-80e4-80da6c726405
    reserved: "1"
    state: OK
    tunnel: none
    used: 2/15
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-01T07:09:11Z"
    finalizers:
    - ipam.allod.io/address-space-pool
    generation: 1
    name: red
    resourceVersion: "1723"
    uid: a6c8d81d-1912-46fa-9202-81aae4c21061
  spec:
    addressSpace: red
    allowedUses:
    - Workload
    assignmentMode: Manual
    blockSize: 24
    cidr: 10.73.0.0/24
    gateway: 10.73.0.1
  status:
    activeCIDR: 10.73.0.0/24
    activeGeneration: 1
    activeSpec: '{"cidr":"10.73.0.0/24","blockSize":24,"gateway":"10.73.0.1","allowedUses":["Workload"],"assignmentMode":"Manual","ipipMode":"Never","vxlanMode":"Never","addressSpace":"red"}'
    allocated: "1"
    available: "254"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2027-01-01T07:09:15Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-01T07:09:17Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-01T07:09:17Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-01T07:09:17Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: a6c8d81d-1912-46fa-9202-81aae4c21061
    requiredFeatures:
    - AddressSpaces
    reserved: "1"
    state: OK
    tunnel: none
    used: 1/255
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    annotations:
      ipam.allod.io/fence: "1685"
    creationTimestamp: "2027-01-01T07:09:10Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: refused
    resourceVersion: "1688"
    uid: aec1de34-6b78-42b6-a2d3-56c4add9a7da
  spec:
    assignmentMode: Manual
    cidr: 10.98.0.0/15
    gateway: 10.98.0.1
  status:
    activeCIDR: 10.98.0.0/24
    activeGeneration: 1
    activeSpec: '{"cidr":"10.98.0.0/24","blockSize":26,"gateway":"10.98.0.1","allowedUses":["Workload","Tunnel"],"assignmentMode":"Manual","ipipMode":"Never","vxlanMode":"Never"}'
    allocated: "0"
    available: "255"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2027-01-01T07:09:17Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-01T07:09:17Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-01T07:09:17Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    - lastTransitionTime: "2027-01-01T07:09:15Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-01T07:09:39Z"
      message: 10.98.0.0/15 would overlap pool spare (10.99.0.0/24); retire that pool,
        or set spec.cidr back to 10.98.0.0/24
      observedGeneration: 2
      reason: CIDROverlap
      status: "True"
      type: EditPending
    cooling: "0"
    nat: "no"
    observedUID: aec1de34-6b78-42b6-a2d3-56c4add9a7da
    reserved: "1"
    state: EditPending
    tunnel: none
    used: 0/255
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-01T07:08:27Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: scarce
    resourceVersion: "1211"
    uid: d873c3f7-664a-41d8-b4d7-9b40cb1be860
  spec:
    allowedUses:
    - Workload
    - Tunnel
    assignmentMode: Manual
    blockSize: 27
    cidr: 10.65.0.0/27
    gateway: 10.65.0.1
    ipipMode: Never
    vxlanMode: Never
  status:
    activeCIDR: 10.65.0.0/27
    activeGeneration: 1
    activeSpec: '{"cidr":"10.65.0.0/27","blockSize":27,"gateway":"10.65.0.1","allowedUses":["Workload","Tunnel"],"assignmentMode":"Manual","ipipMode":"Never","vxlanMode":"Never"}'
    allocated: "8"
    available: "23"
    capacity: "32"
    conditions:
    - lastTransitionTime: "2027-01-01T07:08:28Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-01T07:08:29Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-01T07:08:29Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-01T07:08:29Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: d873c3f7-664a-41d8-b4d7-9b40cb1be860
    reserved: "1"
    state: OK
    tunnel: none
    used: 8/31
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-01T07:08:37Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: services
    resourceVersion: "1328"
    uid: b6d3e208-3d9d-4fb0-a063-d568f8af56c5
  spec:
    allowedUses:
    - LoadBalancer
    cidr: 10.70.0.0/28
  status:
    activeCIDR: 10.70.0.0/28
    activeGeneration: 1
    activeSpec: '{"cidr":"10.70.0.0/28","blockSize":28,"allowedUses":["LoadBalancer"],"assignmentMode":"Automatic","ipipMode":"Never","vxlanMode":"Never"}'
    allocated: "2"
    available: "14"
    capacity: "16"
    conditions:
    - lastTransitionTime: "2027-01-01T07:08:38Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-01T07:08:40Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-01T07:08:40Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-01T07:08:40Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: b6d3e208-3d9d-4fb0-a063-d568f8af56c5
    reserved: "0"
    state: OK
    tunnel: none
    used: 2/16
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-01T07:09:44Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: shared
    resourceVersion: "1528"
    uid: 04a51844-361a-4e05-9c56-93d5c3886d5b
  spec:
    allowedUses:
    - Workload
    assignmentMode: Manual
    cidr: 10.77.0.0/24
    gateway: 10.77.0.1
    ranges:
    - addresses:
      - 10.77.0.128/25
    - addresses:
      - 10.77.0.0/25
      allowedUses:
      - LoadBalancer
      name: vips
  status:
    activeCIDR: 10.77.0.0/24
    activeGeneration: 2
    activeSpec: '{"cidr":"10.77.0.0/24","blockSize":26,"gateway":"10.77.0.1","allowedUses":["Workload"],"assignmentMode":"Manual","ipipMode":"Never","vxlanMode":"Never","ranges":[{"addresses":["10.77.0.128/25"],"assignmentMode":"Automatic"},{"name":"vips","addresses":["10.77.0.0/25"],"allowedUses":["LoadBalancer"],"assignmentMode":"Manual"}]}'
    allocated: "0"
    available: "255"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2027-01-01T07:09:46Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-01T07:09:47Z"
      message: the pool has free IP addresses
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-01T07:09:47Z"
      message: the pool overlaps no other pool
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-01T07:09:47Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    formerCIDRs:
    - 10.77.0.0/25
    formerCIDRsWithoutPods:
    - 10.77.0.0/25
    nat: "no"
    observedUID: 04a51844-361a-4e05-9c56-93d5c3886d5b
    requiredFeatures:
    - Ranges
    reserved: "1"
    state: OK
    tunnel: none
    used: 0/255
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-01T07:08:27Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 4
    name: spare
    resourceVersion: "1690"
    uid: de2ba416-c116-41ad-b25e-f4cfc88c0e2f
  spec:
    allowedUses:
    - Workload
    - Tunnel
    assignmentMode: Manual
    blockSize: 26
    cidr: 10.99.0.0/24
    gateway: 10.99.0.1
    ipipMode: Never
    nodeSelector: n=3
    vxlanMode: Never
  status:
    activeCIDR: 10.99.0.0/24
    activeGeneration: 4
    activeSpec: '{"cidr":"10.99.0.0/24","blockSize":26,"gateway":"10.99.0.1","nodeSelector":"n=3","allowedUses":["Workload","Tunnel"],"assignmentMode":"Manual","ipipMode":"Never","vxlanMode":"Never"}'
    allocated: "0"
    available: "255"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2027-01-01T07:08:28Z"
      message: the pool hands out addresses
      observedGeneration: 4
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-01T07:08:29Z"
      message: the pool has free IP addresses
      observedGeneration: 4
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-01T07:08:29Z"
      message: the pool overlaps no other pool
      observedGeneration: 4
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-01T07:08:29Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 4
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: de2ba416-c116-41ad-b25e-f4cfc88c0e2f
    reserved: "1"
    state: OK
    tunnel: none
    used: 0/255
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-01T07:09:44Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: subnets
    resourceVersion: "1434"
    uid: b0d36b4e-17df-41e5-9056-d8381fbf5986
  spec:
    assignmentMode: Manual
    cidr: 10.78.0.0/24
    gateway: 10.78.0.1
    nodeSubnets: true
  status:
    activeCIDR: 10.78.0.0/24
    activeGeneration: 1
    activeSpec: '{"cidr":"10.78.0.0/24","blockSize":26,"gateway":"10.78.0.1","allowedUses":["Workload","Tunnel"],"assignmentMode":"Manual","ipipMode":"Never","vxlanMode":"Never","nodeSubnets":true}'
    allocated: "0"
    available: "255"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2027-01-01T07:09:46Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-01T07:09:48Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-01T07:09:48Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-01T07:09:48Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: b0d36b4e-17df-41e5-9056-d8381fbf5986
    requiredFeatures:
    - NodeSubnets
    reserved: "1"
    state: OK
    tunnel: none
    used: 0/255
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-01T07:09:10Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: widened
    resourceVersion: "1347"
    uid: c1f38244-76c6-4a64-84d7-f030f7b199db
  spec:
    assignmentMode: Manual
    cidr: 10.75.0.0/24
    gateway: 10.75.0.1
  status:
    activeCIDR: 10.75.0.0/24
    activeGeneration: 2
    activeSpec: '{"cidr":"10.75.0.0/24","blockSize":26,"gateway":"10.75.0.1","allowedUses":["Workload","Tunnel"],"assignmentMode":"Manual","ipipMode":"Never","vxlanMode":"Never"}'
    allocated: "1"
    available: "253"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2027-01-01T07:09:15Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-01T07:09:17Z"
      message: the pool has free IP addresses
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-01T07:09:17Z"
      message: the pool overlaps no other pool
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-01T07:09:17Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    formerCIDRs:
    - 10.75.0.0/25
    nat: "no"
    observedUID: c1f38244-76c6-4a64-84d7-f030f7b199db
    reserved: "2"
    state: OK
    tunnel: none
    used: 1/254
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2027-01-01T07:09:13Z"
    generation: 1
    name: allod-ranges-blue
    resourceVersion: "950"
    uid: 2f2349c8-3b6d-42a3-83fa-1374674ec0b5
  spec:
    reservedCIDRs:
    - 10.73.0.0/24
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2027-01-01T07:09:13Z"
    generation: 1
    name: allod-ranges-lan
    resourceVersion: "947"
    uid: cde52fec-3a3d-476a-9096-55a3e22a957b
  spec:
    reservedCIDRs:
    - 10.72.0.0/27
    - 10.72.0.32/28
    - 10.72.0.48/29
    - 10.72.0.56/30
    - 10.72.0.60/31
    - 10.72.0.62/32
    - 10.72.0.66/31
    - 10.72.0.68/30
    - 10.72.0.72/29
    - 10.72.0.80/28
    - 10.72.0.96/27
    - 10.72.0.128/25
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2027-01-01T07:09:15Z"
    generation: 1
    name: allod-ranges-red
    resourceVersion: "967"
    uid: 4800ab01-752d-488b-b27f-2235c3682cd3
  spec:
    reservedCIDRs:
    - 10.73.0.0/24
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2027-01-01T07:09:54Z"
    generation: 1
    name: allod-ranges-shared
    resourceVersion: "1507"
    uid: 7eb72312-b560-4bff-bb1b-dfb997dab22d
  spec:
    reservedCIDRs:
    - 10.77.0.0/25
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2027-01-01T07:09:10Z"
    generation: 1
    name: in-blue
    resourceVersion: "915"
    uid: b316b756-abbf-4bf7-970a-558d5ef3eb5c
  spec:
    addressSpace: blue
    reservedCIDRs:
    - 10.73.0.240/28
- apiVersion: ipam.allod.io/v1alpha1
  kind: NodeReport
  metadata:
    creationTimestamp: "2027-01-01T07:08:30Z"
    generation: 3
    name: node-a
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-a
      uid: 19f0cfcc-2a21-4b9d-a076-16453ca188d6
    resourceVersion: "502"
    uid: a7c44eb0-af6c-4515-8286-322d5b9b223b
  status:
    cni:
      config: '{"name":"k8s-pod-network","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"datastore":{"kubeconfig":"/run/allod-test/3318-169350/node-a/allod.d/kubeconfig","type":"kubernetes"},"families":["IPv4","IPv6"],"readyFile":"/run/allod-test/3318-169350/node-a/ready","type":"allod"}},{"type":"portmap"}]}'
      file: /run/allod-test/3318-169350/node-a/10-allod.conflist
    conditions:
    - lastTransitionTime: "2027-01-01T07:08:30Z"
      message: ""
      reason: OK
      status: "True"
      type: AgentHealthy
    - lastTransitionTime: "2027-01-01T07:08:30Z"
      message: The agent has checked only the files, because no container runtime
        has answered.
      reason: OK
      status: "True"
      type: CNIConfigured
    - lastTransitionTime: "2027-01-01T07:08:30Z"
      message: ""
      reason: OK
      status: "True"
      type: SettingsValid
    - lastTransitionTime: "2027-01-01T07:08:45Z"
      message: ""
      reason: OK
      status: "True"
      type: PeersReachable
    features:
    - History
    - NodeChecks
    - AddressSpaces
    - NodeSubnets
    - Ranges
    - Probes
    paths:
    - peer: node-b
      result: OK
      via: vxlan
    - peer: node-b
      result: OK
      via: vxlan-v6
    - peer: node-c
      result: OK
      via: vxlan
    - peer: node-c
      result: OK
      via: vxlan-v6
    version: 2dff8c2
- apiVersion: ipam.allod.io/v1alpha1
  kind: NodeReport
  metadata:
    creationTimestamp: "2027-01-01T07:08:32Z"
    generation: 2
    name: node-b
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-b
      uid: 4344f981-843e-4916-aa50-2cbab35d56d1
    resourceVersion: "488"
    uid: 55439c44-4b56-4202-a965-52462e4ce048
  status:
    cni:
      config: '{"name":"k8s-pod-network","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"datastore":{"kubeconfig":"/run/allod-test/3318-169350/node-b/allod.d/kubeconfig","type":"kubernetes"},"families":["IPv4","IPv6"],"readyFile":"/run/allod-test/3318-169350/node-b/ready","type":"allod"}},{"type":"portmap"}]}'
      file: /run/allod-test/3318-169350/node-b/10-allod.conflist
    conditions:
    - lastTransitionTime: "2027-01-01T07:08:32Z"
      message: ""
      reason: OK
      status: "True"
      type: AgentHealthy
    - lastTransitionTime: "2027-01-01T07:08:32Z"
      message: The agent has checked only the files, because no container runtime
        has answered.
      reason: OK
      status: "True"
      type: CNIConfigured
    - lastTransitionTime: "2027-01-01T07:08:32Z"
      message: ""
      reason: OK
      status: "True"
      type: SettingsValid
    - lastTransitionTime: "2027-01-01T07:08:32Z"
      message: ""
      reason: OK
      status: "True"
      type: PeersReachable
    features:
    - History
    - NodeChecks
    - AddressSpaces
    - NodeSubnets
    - Ranges
    - Probes
    paths:
    - peer: node-c
      result: OK
      via: vxlan
    - peer: node-c
      result: OK
      via: vxlan-v6
    - peer: node-a
      result: OK
      via: vxlan
    - peer: node-a
      result: OK
      via: vxlan-v6
    version: 2dff8c2
- apiVersion: ipam.allod.io/v1alpha1
  kind: NodeReport
  metadata:
    creationTimestamp: "2027-01-01T07:08:35Z"
    generation: 3
    name: node-c
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-c
      uid: c279e606-dc16-4042-9e80-eacdec1eb972
    resourceVersion: "495"
    uid: e41a6f26-5e56-472f-856b-00209f5527a5
  status:
    cni:
      config: '{"name":"k8s-pod-network","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"datastore":{"kubeconfig":"/run/allod-test/3318-169350/node-c/allod.d/kubeconfig","type":"kubernetes"},"families":["IPv4","IPv6"],"readyFile":"/run/allod-test/3318-169350/node-c/ready","type":"allod"}},{"type":"portmap"}]}'
      file: /run/allod-test/3318-169350/node-c/10-allod.conflist
    conditions:
    - lastTransitionTime: "2027-01-01T07:08:35Z"
      message: ""
      reason: OK
      status: "True"
      type: AgentHealthy
    - lastTransitionTime: "2027-01-01T07:08:35Z"
      message: The agent has checked only the files, because no container runtime
        has answered.
      reason: OK
      status: "True"
      type: CNIConfigured
    - lastTransitionTime: "2027-01-01T07:08:35Z"
      message: ""
      reason: OK
      status: "True"
      type: SettingsValid
    - lastTransitionTime: "2027-01-01T07:08:45Z"
      message: ""
      reason: OK
      status: "True"
      type: PeersReachable
    features:
    - History
    - NodeChecks
    - AddressSpaces
    - NodeSubnets
    - Ranges
    - Probes
    paths:
    - peer: node-a
      result: OK
      via: vxlan
    - peer: node-a
      result: OK
      via: vxlan-v6
    - peer: node-b
      result: OK
      via: vxlan
    - peer: node-b
      result: OK
      via: vxlan-v6
    version: 2dff8c2
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    annotations:
      ipam.allod.io/mtu-follows-path: "true"
    creationTimestamp: "2027-01-01T07:08:43Z"
    generation: 1
    name: node-a
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-a
      uid: 19f0cfcc-2a21-4b9d-a076-16453ca188d6
    resourceVersion: "465"
    uid: 0d53b3e9-1960-41fb-835d-86b19dfb4f32
  spec:
    mtu: 1450
    nodeUID: 19f0cfcc-2a21-4b9d-a076-16453ca188d6
    tunnels:
    - vxlan
    - vxlan-v6
    underlayAddress: 192.0.2.11
    underlayNetwork: 192.0.2.0/24
    underlayV6Address: 2001:db8:1::11
    underlayV6Network: 2001:db8:1::/64
    vtepMAC: 66:05:3c:73:e5:7c
    vxlanTunnelAddress: 10.64.159.124
    vxlanV6TunnelAddress: fd00:64::9f7b
  status:
    conditions:
    - lastTransitionTime: "2027-01-01T07:08:43Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    annotations:
      ipam.allod.io/mtu-follows-path: "true"
    creationTimestamp: "2027-01-01T07:08:43Z"
    generation: 3
    name: node-b
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-b
      uid: 4344f981-843e-4916-aa50-2cbab35d56d1
    resourceVersion: "574"
    uid: 1928b60c-48dd-44c5-b258-aa370c0cb474
  spec:
    hostRoutes:
    - addr: 10.64.159.127
      sequence: "1798787329224699987"
    - addr: fd00:64::9f81
      sequence: "1798787329052019674"
    mtu: 1450
    nodeUID: 4344f981-843e-4916-aa50-2cbab35d56d1
    tunnels:
    - vxlan
    - vxlan-v6
    underlayAddress: 192.0.2.12
    underlayNetwork: 192.0.2.0/24
    underlayV6Address: 2001:db8:1::12
    underlayV6Network: 2001:db8:1::/64
    vtepMAC: 66:76:b5:9d:90:b1
    vxlanTunnelAddress: 10.64.30.131
    vxlanV6TunnelAddress: fd00:64::1e85
  status:
    conditions:
    - lastTransitionTime: "2027-01-01T07:08:43Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    annotations:
      ipam.allod.io/mtu-follows-path: "true"
    creationTimestamp: "2027-01-01T07:08:43Z"
    generation: 1
    name: node-c
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-c
      uid: c279e606-dc16-4042-9e80-eacdec1eb972
    resourceVersion: "463"
    uid: 980a5eb0-04c9-4934-8c07-6ad589079a61
  spec:
    mtu: 1450
    nodeUID: c279e606-dc16-4042-9e80-eacdec1eb972
    tunnels:
    - vxlan
    - vxlan-v6
    underlayAddress: 192.0.2.13
    underlayNetwork: 192.0.2.0/24
    underlayV6Address: 2001:db8:1::13
    underlayV6Network: 2001:db8:1::/64
    vtepMAC: 66:81:f4:f9:52:ee
    vxlanTunnelAddress: 10.64.216.115
    vxlanV6TunnelAddress: fd00:64::d874
  status:
    conditions:
    - lastTransitionTime: "2027-01-01T07:08:43Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
kind: List
metadata:
  resourceVersion: ""
