apiVersion: v1
items:
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:38Z"
    generation: 2
    labels:
      ipam.allod.io/address-space: blue
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: blue
    name: blue.node-c.10-73-0-0-24
    resourceVersion: "1113"
    uid: 7853f7d3-999e-4904-84f8-3594b64404ea
  spec:
    blockSequence: "1798562798884918048"
    cidr: 10.73.0.0/24
    name: node-c
    pool: blue
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:39Z"
    generation: 2
    labels:
      ipam.allod.io/address-space: red
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: red
    name: red.node-c.10-73-0-0-24
    resourceVersion: "1154"
    uid: d851b05d-1f38-4219-90eb-7b9beb988a6e
  spec:
    blockSequence: "1798562799527515752"
    cidr: 10.73.0.0/24
    name: node-c
    pool: red
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:39Z"
    generation: 4
    labels:
      ipam.allod.io/address-space: blue
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: blue
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
      vm.ipam.allod.io/it4o5gtbksrrv66qlxneirqi3x2i3yvtbqo7s4vrxvybpoft2ldq: ""
    name: blue.10-73-0-0-24
    resourceVersion: "1174"
    uid: 9852a105-ffe6-47eb-a3ca-dc3c5eda8723
  spec:
    affinity: host:node-c
    cidr: 10.73.0.0/24
    claimedAt: "2026-12-29T16:46:38.884915253Z"
    format: 1
    queue: 1,3-255
    sequence: 1798562799910850796
    slots:
    - 0 allocated blue.guest-2-96 1798562799014742514 type=workload since=2026-12-29T16:46:39Z
      net=blue pod=default/guest-2 uid=7ac8acf1-c70d-411d-93b8-6a08ffdc24df cid=guest-2-96
      if=net1 node=node-c
    - 2 allocated blue.default-tenant 1798562799910850796 type=vm since=2026-12-29T16:46:39Z
      net=blue pod=default/virt-launcher-tenant-svp5v uid=3179313c-b25e-4e7c-a9dd-0d09581fa290
      cid=virt-launcher-tenant-svp5v-106 if=eth0 node=node-c vm=tenant vmi=767bf296-c66b-4018-827c-dc19d0f6d63c
      vmuid=0a4c8130-9f2c-484c-af41-e4ad3170566f
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:39Z"
    generation: 2
    labels:
      ipam.allod.io/address-space: red
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: red
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: red.10-73-0-0-24
    resourceVersion: "1157"
    uid: 95ad45a8-0e21-40bf-9661-26208413078a
  spec:
    affinity: host:node-c
    cidr: 10.73.0.0/24
    claimedAt: "2026-12-29T16:46:39.527512666Z"
    format: 1
    queue: 1-255
    sequence: 1798562799569867066
    slots:
    - 0 allocated red.guest-3-100 1798562799569867066 type=workload since=2026-12-29T16:46:39Z
      net=red pod=default/guest-3 uid=59bee6f6-c078-4c45-9f69-9cca1092588e cid=guest-3-100
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceHandle
  metadata:
    creationTimestamp: "2026-12-29T16:46:39Z"
    generation: 1
    labels:
      ipam.allod.io/address-space: blue
    name: blue.blue.default-tenant
    resourceVersion: "1172"
    uid: 5eb81cc1-ad39-44dc-8ece-04c421469ca8
  spec:
    addresses:
    - 10.73.0.2
    handle: blue.default-tenant
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:33Z"
    generation: 2
    labels:
      ipam.allod.io/owner: pwtomr3dij34vo6uqgt2i7mcfekasc7h7ir5aiqh3dd3s75ly3yq
      ipam.allod.io/pool: services
    name: load-balancer-10-70-0-0-28-gipeunwdpqurukrft6guc6n263ndgjl2qycncrqtoe37pk43fgyq
    resourceVersion: "782"
    uid: 01b81d90-938c-49aa-a937-e030af457653
  spec:
    blockSequence: "1798562793742748822"
    cidr: 10.70.0.0/28
    name: load-balancer
    pool: services
    state: confirmed
    type: virtual
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:25Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v4
    name: node-a.10-64-159-120-29
    resourceVersion: "340"
    uid: f4bb312d-1681-4a1b-ba06-9e1c5fc7b448
  spec:
    blockSequence: "1798562785119433643"
    cidr: 10.64.159.120/29
    name: node-a
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:30Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v4
    name: node-a.10-64-159-128-29
    resourceVersion: "545"
    uid: 8ac53060-69c1-41cf-8441-7c3bb09958b2
  spec:
    blockSequence: "1798562790427561629"
    cidr: 10.64.159.128/29
    name: node-a
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:25Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v6
    name: node-a.fd00-64--9f78-125
    resourceVersion: "344"
    uid: b8667593-2974-48eb-bc28-4757fe8c81ff
  spec:
    blockSequence: "1798562785261970449"
    cidr: fd00:64::9f78/125
    name: node-a
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:29Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v6
    name: node-a.fd00-64--9f80-125
    resourceVersion: "493"
    uid: eb42ec2c-6e29-4772-8899-db7ae7a28b02
  spec:
    blockSequence: "1798562789909135231"
    cidr: fd00:64::9f80/125
    name: node-a
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:37Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v6
    name: node-a.fd00-64--9f88-125
    resourceVersion: "1035"
    uid: 0b8fa872-8e55-4a6a-b5ec-fbf9b8dec4e2
  spec:
    blockSequence: "1798562797612617684"
    cidr: fd00:64::9f88/125
    name: node-a
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:26Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v4
    name: node-b.10-64-30-128-29
    resourceVersion: "352"
    uid: 9b6f0bbb-6ec8-4e82-aec1-981291bfd7fe
  spec:
    blockSequence: "1798562786195455645"
    cidr: 10.64.30.128/29
    name: node-b
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:32Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v4
    name: node-b.10-64-30-136-29
    resourceVersion: "660"
    uid: 1a59483c-5714-4e62-80fa-e7b0e3f9d9c2
  spec:
    blockSequence: "1798562792249146952"
    cidr: 10.64.30.136/29
    name: node-b
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:26Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v6
    name: node-b.fd00-64--1e80-125
    resourceVersion: "356"
    uid: ad900dd3-03ee-4332-bee5-6863dfb0f003
  spec:
    blockSequence: "1798562786312573106"
    cidr: fd00:64::1e80/125
    name: node-b
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:29Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v6
    name: node-b.fd00-64--1e88-125
    resourceVersion: "498"
    uid: a674872e-5075-4fc2-b7b7-aa5ab21b98f9
  spec:
    blockSequence: "1798562789947242146"
    cidr: fd00:64::1e88/125
    name: node-b
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:27Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v4
    name: node-c.10-64-216-112-29
    resourceVersion: "366"
    uid: 4191ab52-8f35-4cc5-bece-85f9c5f21649
  spec:
    blockSequence: "1798562787173750946"
    cidr: 10.64.216.112/29
    name: node-c
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:34Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v4
    name: node-c.10-64-216-120-29
    resourceVersion: "857"
    uid: 75505abf-4a6c-4f79-af7e-8455464a7461
  spec:
    blockSequence: "1798562794758616296"
    cidr: 10.64.216.120/29
    name: node-c
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:27Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: scarce
    name: node-c.10-65-0-0-27
    resourceVersion: "396"
    uid: 67cc398d-de5b-4f94-b57a-306225796e8a
  spec:
    blockSequence: "1798562787578104523"
    cidr: 10.65.0.0/27
    name: node-c
    pool: scarce
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:38Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: lan
    name: node-c.10-72-0-0-26
    resourceVersion: "1083"
    uid: 39951aec-7fb5-4b25-bbc8-dafc13dbdcba
  spec:
    blockSequence: "1798562798324636136"
    cidr: 10.72.0.0/26
    name: node-c
    pool: lan
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:43Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: lan
    name: node-c.10-72-0-64-26
    resourceVersion: "1429"
    uid: 2428e49b-fb5c-4985-a00b-4c98d5722278
  spec:
    blockSequence: "1798562803632347979"
    cidr: 10.72.0.64/26
    name: node-c
    pool: lan
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:40Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: widened
    name: node-c.10-75-0-0-26
    resourceVersion: "1190"
    uid: 8129e3bc-5657-4b59-8898-6cecc5a4c8aa
  spec:
    blockSequence: "1798562800193472288"
    cidr: 10.75.0.0/26
    name: node-c
    pool: widened
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:43Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: probed
    name: node-c.10-76-0-0-28
    resourceVersion: "1381"
    uid: 6697ce35-d257-4405-a2c2-f4c7b13900ee
  spec:
    blockSequence: "1798562803119827144"
    cidr: 10.76.0.0/28
    name: node-c
    pool: probed
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:27Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v6
    name: node-c.fd00-64--d870-125
    resourceVersion: "370"
    uid: 281356d8-ec5b-48a9-8f2e-f615753db07e
  spec:
    blockSequence: "1798562787196860700"
    cidr: fd00:64::d870/125
    name: node-c
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T16:46:30Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v6
    name: node-c.fd00-64--d878-125
    resourceVersion: "512"
    uid: 653d3d3e-4a02-4ded-802d-af6332b2aa61
  spec:
    blockSequence: "1798562790081764584"
    cidr: fd00:64::d878/125
    name: node-c
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:25Z"
    generation: 31
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: cooling
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      pod.ipam.allod.io/xcfs7zypaxxfdv6pvokxalnn35wnkrjff4b2qijg73lg7sgdbo4a: ""
      pod.ipam.allod.io/yfcc2fenwngdgaor7ujirvotdcpprjctykon2yc6xbomzdqjywaq: ""
    name: 10-64-159-120-29
    resourceVersion: "1401"
    uid: 8c97659a-536a-4954-9c8f-2d44ae7ee7d7
  spec:
    affinity: host:node-a
    cidr: 10.64.159.120/29
    claimedAt: "2026-12-29T16:46:25.119432271Z"
    format: 1
    queue: ""
    sequence: 1798562803197687478
    slots:
    - 0 allocated k8s-pod-network.steady-node-a-1 1798562785171928759 type=workload
      since=2026-12-29T16:46:25Z net=k8s-pod-network pod=default/steady-node-a uid=3acd4776-c23f-4bab-9a02-120c8f71e976
      cid=steady-node-a-1 if=eth0 node=node-a
    - 1 allocated claim/default/printer 1798562791907634952 type=sticky since=2026-12-29T16:46:31Z
      net=k8s-pod-network pod=default/ends uid=d7d6ba9b-18d2-4c35-b930-91203e446eab
      if=eth0 keeper=IPAMClaim.k8s.cni.cncf.io/printer
    - 2 allocated vxlan-tunnel-addr-node-a 1798562789146353554 type=vxlanTunnelAddress
      since=2026-12-29T16:46:29Z if=allod-vxlan node=node-a nodeuid=508af09b-7b47-4c69-a51e-7c852d8ef778
    - 3 allocated k8s-pod-network.load-node-a-29-113 1798562800839138547 type=workload
      since=2026-12-29T16:46:40Z net=k8s-pod-network pod=default/load-node-a-29 uid=b16bff4a-9a9f-45f2-8e8f-3e8896b79efa
      cid=load-node-a-29-113 if=eth0 node=node-a
    - 4 allocated k8s-pod-network.load-node-a-31-119 1798562801718982641 type=workload
      since=2026-12-29T16:46:41Z net=k8s-pod-network pod=default/load-node-a-31 uid=8eefe0c8-d38c-4c6a-9eda-ded518961b25
      cid=load-node-a-31-119 if=eth0 node=node-a
    - 5 cooling - 1798562793616169721 type=workload released=2026-12-29T16:46:43.358660809Z
      last=k8s-pod-network.load-node-a-14-63 net=k8s-pod-network pod=default/load-node-a-14
      uid=5161c948-4b9d-4b7d-8d8a-dd45c476ff43 cid=load-node-a-14-63 if=eth0 node=node-a
    - 6 allocated default.db-0 1798562790397790755 type=sticky since=2026-12-29T16:46:30Z
      net=k8s-pod-network pod=default/db-0 uid=1fe164e8-7f9e-4532-a626-11473e678d21
      cid=db-0-39 if=eth0 node=node-b keeper=StatefulSet.apps/db retention=Retain
    - 7 allocated k8s-pod-network.load-node-a-34-129 1798562803197687478 type=workload
      since=2026-12-29T16:46:43Z net=k8s-pod-network pod=default/load-node-a-34 uid=2c91ace6-26d2-47e3-9178-5cf8670296a1
      cid=load-node-a-34-129 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:30Z"
    generation: 25
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      pod.ipam.allod.io/oihukwhxgv7pgz4wafvact23kmovhp54qcqtzjr7wkaibx2e26wa: ""
      pod.ipam.allod.io/vv76lw7c3s3zieddj2xmn6n2k4dknypchnn7gcg4djyxs4mzjvva: ""
    name: 10-64-159-128-29
    resourceVersion: "1473"
    uid: eb85f61b-715e-4459-b1ba-aef6e9e2ed08
  spec:
    affinity: host:node-a
    cidr: 10.64.159.128/29
    claimedAt: "2026-12-29T16:46:30.427560457Z"
    format: 1
    queue: 0,3
    sequence: 1798562804150507111
    slots:
    - 1 allocated default.db-1 1798562790827560490 type=sticky since=2026-12-29T16:46:30Z
      net=k8s-pod-network pod=default/db-1 uid=a18e7dfe-e7e7-4615-a242-769e4ea934f7
      if=eth0 keeper=StatefulSet.apps/db retention=Retain
    - 2 allocated claim/default/camera 1798562791181396159 type=sticky since=2026-12-29T16:46:31Z
      net=k8s-pod-network pod=default/runs uid=ec41772c-88e2-4ba5-a456-66c2ad09e045
      cid=runs-46 if=eth0 node=node-a keeper=IPAMClaim.k8s.cni.cncf.io/camera
    - 4 allocated k8s-pod-network.load-node-a-28-109 1798562800332165235 type=workload
      since=2026-12-29T16:46:40Z net=k8s-pod-network pod=default/load-node-a-28 uid=c79ca5e8-bbc2-4309-874a-8d2de8df2de8
      cid=load-node-a-28-109 if=eth0 node=node-a
    - 5 allocated k8s-pod-network.load-node-a-32-122 1798562802096366415 type=workload
      since=2026-12-29T16:46:42Z net=k8s-pod-network pod=default/load-node-a-32 uid=f1a77d17-54a4-4376-aa6f-f6d3af60e645
      cid=load-node-a-32-122 if=eth0 node=node-a
    - 6 allocated k8s-pod-network.load-node-a-35-132 1798562803653581149 type=workload
      since=2026-12-29T16:46:43Z net=k8s-pod-network pod=default/load-node-a-35 uid=73c820f6-681f-453d-8b0f-acd81e38c492
      cid=load-node-a-35-132 if=eth0 node=node-a
    - 7 cooling - 1798562804150507111 type=workload released=2026-12-29T16:46:46.906712044Z
      last=k8s-pod-network.bait-1-135 net=k8s-pod-network pod=default/bait-1 uid=d4af798b-7310-4e8d-b709-2114cdf9d2a6
      cid=bait-1-135 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:27Z"
    generation: 40
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: cooling
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-64-216-112-29
    resourceVersion: "1506"
    uid: d08c506f-ef4f-4a37-976e-316bef938be6
  spec:
    affinity: host:node-c
    cidr: 10.64.216.112/29
    claimedAt: "2026-12-29T16:46:27.173749634Z"
    format: 1
    queue: ""
    sequence: 1798562808044087914
    slots:
    - 0 allocated k8s-pod-network.steady-node-c-3 1798562787182408360 type=workload
      since=2026-12-29T16:46:27Z net=k8s-pod-network pod=default/steady-node-c uid=279b2556-a10c-4c1e-8445-b343bb3923d9
      cid=steady-node-c-3 if=eth0 node=node-c
    - 1 allocated k8s-pod-network.load-node-c-28-112 1798562800780450310 type=workload
      since=2026-12-29T16:46:40Z net=k8s-pod-network pod=default/load-node-c-28 uid=5136a096-6538-4609-9cab-380fcfe06965
      cid=load-node-c-28-112 if=eth0 node=node-c
    - 2 allocated vxlan-tunnel-addr-node-c 1798562789151060100 type=vxlanTunnelAddress
      since=2026-12-29T16:46:29Z if=allod-vxlan node=node-c nodeuid=9610eb32-673f-4af8-84b7-5bd4cb262a30
    - 3 cooling - 1798562801280311355 type=workload released=2026-12-29T16:46:48.203129368Z
      last=k8s-pod-network.load-node-c-29-116 net=k8s-pod-network pod=default/load-node-c-29
      uid=1133d16d-efa1-4c81-a869-b0b01995ac4a cid=load-node-c-29-116 if=eth0 node=node-c
    - 4 allocated k8s-pod-network.load-node-c-31-120 1798562801973361466 type=workload
      since=2026-12-29T16:46:41Z net=k8s-pod-network pod=default/load-node-c-31 uid=800c9749-13a9-4d10-a079-32d4fd089f05
      cid=load-node-c-31-120 if=eth0 node=node-c
    - 5 allocated k8s-pod-network.load-node-c-35-134 1798562803800669574 type=workload
      since=2026-12-29T16:46:43Z net=k8s-pod-network pod=default/load-node-c-35 uid=6563db9c-2fc1-4a06-830d-e5a4b504ee88
      cid=load-node-c-35-134 if=eth0 node=node-c
    - 6 allocated k8s-pod-network.load-node-c-32-123 1798562802425639991 type=workload
      since=2026-12-29T16:46:42Z net=k8s-pod-network pod=default/load-node-c-32 uid=2d7c5fcb-4ac2-4473-a07e-717554b06bb3
      cid=load-node-c-32-123 if=eth0 node=node-c
    - 7 allocated k8s-pod-network.load-node-c-37-139 1798562808044087914 type=workload
      since=2026-12-29T16:46:48Z net=k8s-pod-network pod=default/load-node-c-37 uid=7f9e2be1-1263-44a4-916e-09218f3e9730
      cid=load-node-c-37-139 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:34Z"
    generation: 8
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-64-216-120-29
    resourceVersion: "1406"
    uid: a17049b7-2d81-4c8c-8d06-3f02b1fdeb04
  spec:
    affinity: host:node-c
    cidr: 10.64.216.120/29
    claimedAt: "2026-12-29T16:46:34.758615014Z"
    format: 1
    queue: 4-7,0-2
    sequence: 1798562803363527575
    slots:
    - 3 allocated k8s-pod-network.load-node-c-34-130 1798562803363527575 type=workload
      since=2026-12-29T16:46:43Z net=k8s-pod-network pod=default/load-node-c-34 uid=be9e92f3-3be1-40c3-bd0d-cda33a365438
      cid=load-node-c-34-130 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:26Z"
    generation: 38
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: 10-64-30-128-29
    resourceVersion: "1483"
    uid: a9b31f55-d467-4f4f-85e2-0d6a2450452b
  spec:
    affinity: host:node-b
    cidr: 10.64.30.128/29
    claimedAt: "2026-12-29T16:46:26.195453952Z"
    format: 1
    queue: "7"
    sequence: 1798562807705773235
    slots:
    - 0 allocated k8s-pod-network.steady-node-b-2 1798562786247898292 type=workload
      since=2026-12-29T16:46:26Z net=k8s-pod-network pod=default/steady-node-b uid=91d8f259-9b55-4579-8ed9-71b2098b1faf
      cid=steady-node-b-2 if=eth0 node=node-b
    - 1 allocated k8s-pod-network.load-node-b-28-111 1798562800752865724 type=workload
      since=2026-12-29T16:46:40Z net=k8s-pod-network pod=default/load-node-b-28 uid=9090e2cc-a39b-4e01-a953-da43bee9e095
      cid=load-node-b-28-111 if=eth0 node=node-b
    - 2 allocated vxlan-tunnel-addr-node-b 1798562789155297285 type=vxlanTunnelAddress
      since=2026-12-29T16:46:29Z if=allod-vxlan node=node-b nodeuid=fd3a4dcb-bdfe-46b0-b61e-ac6ad530e5f4
    - 3 allocated k8s-pod-network.load-node-b-29-114 1798562801196068097 type=workload
      since=2026-12-29T16:46:41Z net=k8s-pod-network pod=default/load-node-b-29 uid=ed019f5d-87dd-4614-a9b6-33482b824619
      cid=load-node-b-29-114 if=eth0 node=node-b
    - 4 allocated k8s-pod-network.load-node-b-31-121 1798562802052735362 type=workload
      since=2026-12-29T16:46:42Z net=k8s-pod-network pod=default/load-node-b-31 uid=5c7dedc4-821e-428d-9a21-61e23f4f54f8
      cid=load-node-b-31-121 if=eth0 node=node-b
    - 5 allocated k8s-pod-network.load-node-b-35-138 1798562807705773235 type=workload
      since=2026-12-29T16:46:47Z net=k8s-pod-network pod=default/load-node-b-35 uid=4f10c232-3a67-48ae-900a-378b6d978edb
      cid=load-node-b-35-138 if=eth0 node=node-b
    - 6 allocated k8s-pod-network.load-node-b-32-124 1798562802510848264 type=workload
      since=2026-12-29T16:46:42Z net=k8s-pod-network pod=default/load-node-b-32 uid=0c66603b-d62b-4f93-92e3-756387ccddaa
      cid=load-node-b-32-124 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:32Z"
    generation: 14
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      vm.ipam.allod.io/m7f2rd3jgd6o6kv7mr7qrgd5nzjg7tmsclh6hocif5lvzk2i7qua: ""
      vm.ipam.allod.io/nhnnshbnoybrnotrcqdo3q43sr6dco44khw3eo6cewotp3lodwoq: ""
    name: 10-64-30-136-29
    resourceVersion: "1417"
    uid: bb2662ba-85d2-409c-a3ac-34cdf5464072
  spec:
    affinity: host:node-b
    cidr: 10.64.30.136/29
    claimedAt: "2026-12-29T16:46:32.249145149Z"
    format: 1
    queue: 6,7,2-4
    sequence: 1798562803516900735
    slots:
    - 0 allocated k8s-pod-network.default-stopped 1798562792556860296 type=vm since=2026-12-29T16:46:32Z
      net=k8s-pod-network pod=default/ if=eth0 vm=stopped vmi=e4278057-a165-4346-9762-44ad8913835c
      vmuid=c1ad5835-0266-464f-b7c8-fd7f1c05a5c0
    - 1 allocated k8s-pod-network.default-migrating 1798562793338226861 type=vm since=2026-12-29T16:46:32Z
      net=k8s-pod-network pod=default/virt-launcher-migrating-98rdm uid=b30e551d-ec51-49e6-a3ce-bc1d02aa526b
      cid=virt-launcher-migrating-98rdm-57 if=eth0 node=node-b vm=migrating vmi=500bf6c2-3f21-4a8e-8a61-7d3373f308fd
      vmuid=ebb4e9ce-34ca-405b-83a3-058691f4f041 alt-net=k8s-pod-network alt-pod=default/virt-launcher-migrating-mh7v4
      alt-uid=df49b3cc-be6e-4ea8-9093-3623f40d01f2 alt-cid=virt-launcher-migrating-mh7v4-60
      alt-if=eth0 alt-node=node-a alt-vm=migrating alt-vmi=500bf6c2-3f21-4a8e-8a61-7d3373f308fd
      alt-vmuid=ebb4e9ce-34ca-405b-83a3-058691f4f041 alt-migration=947aa76f-d285-41cf-904a-2b8d63b1aa93
    - 5 allocated k8s-pod-network.load-node-b-34-131 1798562803516900735 type=workload
      since=2026-12-29T16:46:43Z net=k8s-pod-network pod=default/load-node-b-34 uid=4a8f6cc3-6e03-4ea7-919f-f326d6775aa4
      cid=load-node-b-34-131 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:27Z"
    generation: 69
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: scarce
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: 10-65-0-0-27
    resourceVersion: "1496"
    uid: 466b2aab-158c-4129-b622-ece64691b525
  spec:
    affinity: host:node-c
    cidr: 10.65.0.0/27
    claimedAt: "2026-12-29T16:46:27.57810314Z"
    format: 1
    queue: 1,31,9,12,10,11,14,13,15-25,27,26,28,30
    sequence: 1798562807776942266
    slots:
    - 0 allocated k8s-pod-network.load-node-c-30-118 1798562801585853748 type=workload
      since=2026-12-29T16:46:41Z net=k8s-pod-network pod=default/load-node-c-30 uid=5bae4a52-43f2-4110-b590-6cf4552450fd
      cid=load-node-c-30-118 if=eth0 node=node-c
    - 2 allocated k8s-pod-network.load-node-b-30-117 1798562801647702832 type=workload
      since=2026-12-29T16:46:41Z net=k8s-pod-network pod=default/load-node-b-30 uid=3d6bcb52-0fc3-4afa-a240-0abc39555299
      cid=load-node-b-30-117 if=eth0 node=node-b
    - 3 allocated k8s-pod-network.load-node-a-30-115 1798562801317696887 type=workload
      since=2026-12-29T16:46:41Z net=k8s-pod-network pod=default/load-node-a-30 uid=ab6eec14-ba22-4072-8e12-62b6f4acb816
      cid=load-node-a-30-115 if=eth0 node=node-a
    - 4 allocated k8s-pod-network.load-node-a-33-125 1798562802691395433 type=workload
      since=2026-12-29T16:46:42Z net=k8s-pod-network pod=default/load-node-a-33 uid=9d672249-121e-4728-bcf9-145b0cad2329
      cid=load-node-a-33-125 if=eth0 node=node-a
    - 5 allocated k8s-pod-network.load-node-c-33-126 1798562802922375366 type=workload
      since=2026-12-29T16:46:42Z net=k8s-pod-network pod=default/load-node-c-33 uid=4ae56b3d-980e-44d7-b0bb-336dc100d8a5
      cid=load-node-c-33-126 if=eth0 node=node-c
    - 6 allocated k8s-pod-network.load-node-b-33-127 1798562803001026303 type=workload
      since=2026-12-29T16:46:43Z net=k8s-pod-network pod=default/load-node-b-33 uid=275c774b-59ad-4687-9692-4b0c5f35bb8c
      cid=load-node-b-33-127 if=eth0 node=node-b
    - 7 allocated k8s-pod-network.load-node-c-36-137 1798562807673335815 type=workload
      since=2026-12-29T16:46:47Z net=k8s-pod-network pod=default/load-node-c-36 uid=76d7b00c-2d6d-448f-a372-c4301b9c66f4
      cid=load-node-c-36-137 if=eth0 node=node-c
    - 8 allocated k8s-pod-network.load-node-a-36-136 1798562807776942266 type=workload
      since=2026-12-29T16:46:47Z net=k8s-pod-network pod=default/load-node-a-36 uid=9988d72d-2623-44d2-8d60-1f5edd217f67
      cid=load-node-a-36-136 if=eth0 node=node-a
    - 29 cooling - 1798562800367450039 type=workload released=2026-12-29T16:46:48.031006651Z
      last=k8s-pod-network.load-node-b-27-108 net=k8s-pod-network pod=default/load-node-b-27
      uid=bf111880-09a1-4bcc-bfe7-fa37efcf3b2e cid=load-node-b-27-108 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:33Z"
    generation: 3
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: services
      ipam.allod.io/space: free
    name: 10-70-0-0-28
    resourceVersion: "799"
    uid: e25abba1-642b-4f71-a957-ead98fad594b
  spec:
    affinity: virtual:load-balancer
    cidr: 10.70.0.0/28
    claimedAt: "2026-12-29T16:46:33.7427473Z"
    format: 1
    queue: 2-15
    sequence: 1798562793955775315
    slots:
    - 0 allocated lb-01bda51778aaa5afc442514d0bfb157f0a6cbc385c24965d8601ecb1c22cca77
      1798562793759786781 type=loadBalancer since=2026-12-29T16:46:33Z pod=default/
      svc=web svcuid=4e5575d1-4ecf-44ee-9074-4d90b36f91ee
    - 1 allocated lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
      1798562793955775315 type=loadBalancer since=2026-12-29T16:46:33Z pod=default/
      sharing=dns
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:38Z"
    generation: 3
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: lan
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-72-0-0-26
    resourceVersion: "1419"
    uid: 9f4ae17c-07ae-4a69-8f67-426e329631d3
  spec:
    affinity: host:node-c
    cidr: 10.72.0.0/26
    claimedAt: "2026-12-29T16:46:38.324634132Z"
    format: 1
    queue: 0-19,21-62
    sequence: 1798562803522923183
    slots:
    - 20 allocated db.guest-1-95 1798562798382512862 type=workload since=2026-12-29T16:46:38Z
      net=db pod=default/guest-1 uid=74fbc008-80b4-4314-a106-00b2c4fd631b cid=guest-1-95
      if=net1 node=node-c
    - 63 allocated dra.claim-of-trainer.588957a7-b9b8-44a3-b161-8ef79c245ede 1798562803522923183
      type=dra since=2026-12-29T16:46:43Z net=allod.io/lan pod=default/trainer uid=588957a7-b9b8-44a3-b161-8ef79c245ede
      if=0000:8a:00.0 node=node-c claim=trainer
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:43Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: lan
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-72-0-64-26
    resourceVersion: "1431"
    uid: 37c4db95-e03f-4395-ab29-b0e48a83c253
  spec:
    affinity: host:node-c
    cidr: 10.72.0.64/26
    claimedAt: "2026-12-29T16:46:43.632346316Z"
    format: 1
    queue: 1-63
    sequence: 1798562803656858239
    slots:
    - 0 allocated dra.claim-of-leaver.bc1e8e08-6508-431a-b23c-8a29b61264ab 1798562803656858239
      type=dra since=2026-12-29T16:46:43Z net=allod.io/lan pod=default/leaver uid=bc1e8e08-6508-431a-b23c-8a29b61264ab
      if=0000:8a:00.0 node=node-c claim=leaver
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:40Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: widened
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-75-0-0-26
    resourceVersion: "1192"
    uid: bc29e9c4-8efd-43b6-929c-d866a5e40810
  spec:
    affinity: host:node-c
    cidr: 10.75.0.0/26
    claimedAt: "2026-12-29T16:46:40.193468431Z"
    format: 1
    queue: 1-63
    sequence: 1798562800226072287
    slots:
    - 0 allocated widened.guest-4-107 1798562800226072287 type=workload since=2026-12-29T16:46:40Z
      net=widened pod=default/guest-4 uid=e754550a-c481-4380-9f3f-f03994d94129 cid=guest-4-107
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:43Z"
    generation: 4
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: probed
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-76-0-0-28
    resourceVersion: "1389"
    uid: 0e0eb288-5733-47b9-9502-ad283751d64e
  spec:
    affinity: host:node-c
    cidr: 10.76.0.0/28
    claimedAt: "2026-12-29T16:46:43.119825301Z"
    format: 1
    queue: 0,1,4-15
    sequence: 1798562803214328306
    slots:
    - 2 allocated foreign.10.76.0.2 1798562803193766430 type=foreign since=2026-12-29T16:46:43Z
      net=probed mac=02:00:00:00:00:01 seenfrom=node-c
    - 3 allocated probed.guest-5-128 1798562803214328306 type=workload since=2026-12-29T16:46:43Z
      net=probed pod=default/guest-5 uid=20f95421-6abb-4d05-b08f-6f42d77e9507 cid=guest-5-128
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:26Z"
    generation: 43
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: cooling
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: fd00-64--1e80-125
    resourceVersion: "1497"
    uid: cc163f05-4dbb-4d4d-8257-74526f7eb46d
  spec:
    affinity: host:node-b
    cidr: fd00:64::1e80/125
    claimedAt: "2026-12-29T16:46:26.312571443Z"
    format: 1
    queue: ""
    sequence: 1798562802061542697
    slots:
    - 0 allocated k8s-pod-network.steady-node-b-2 1798562786372554919 type=workload
      since=2026-12-29T16:46:26Z net=k8s-pod-network pod=default/steady-node-b uid=91d8f259-9b55-4579-8ed9-71b2098b1faf
      cid=steady-node-b-2 if=eth0 node=node-b
    - 1 cooling - 1798562800402835742 type=workload released=2026-12-29T16:46:48.048401238Z
      last=k8s-pod-network.load-node-b-27-108 net=k8s-pod-network pod=default/load-node-b-27
      uid=bf111880-09a1-4bcc-bfe7-fa37efcf3b2e cid=load-node-b-27-108 if=eth0 node=node-b
    - 2 allocated k8s-pod-network.load-node-b-28-111 1798562800783035176 type=workload
      since=2026-12-29T16:46:40Z net=k8s-pod-network pod=default/load-node-b-28 uid=9090e2cc-a39b-4e01-a953-da43bee9e095
      cid=load-node-b-28-111 if=eth0 node=node-b
    - 3 allocated vxlan-v6-tunnel-addr-node-b 1798562789185649840 type=vxlanV6TunnelAddress
      since=2026-12-29T16:46:29Z if=allod-vxlan node=node-b nodeuid=fd3a4dcb-bdfe-46b0-b61e-ac6ad530e5f4
    - 4 allocated k8s-pod-network.load-node-b-29-114 1798562801209462063 type=workload
      since=2026-12-29T16:46:41Z net=k8s-pod-network pod=default/load-node-b-29 uid=ed019f5d-87dd-4614-a9b6-33482b824619
      cid=load-node-b-29-114 if=eth0 node=node-b
    - 5 allocated k8s-pod-network.load-node-b-30-117 1798562801665685672 type=workload
      since=2026-12-29T16:46:41Z net=k8s-pod-network pod=default/load-node-b-30 uid=3d6bcb52-0fc3-4afa-a240-0abc39555299
      cid=load-node-b-30-117 if=eth0 node=node-b
    - 6 allocated k8s-pod-network.load-node-b-31-121 1798562802061542697 type=workload
      since=2026-12-29T16:46:42Z net=k8s-pod-network pod=default/load-node-b-31 uid=5c7dedc4-821e-428d-9a21-61e23f4f54f8
      cid=load-node-b-31-121 if=eth0 node=node-b
    - 7 cooling - 1798562793688778361 type=workload released=2026-12-29T16:46:43.359304897Z
      last=k8s-pod-network.load-node-b-14-64 net=k8s-pod-network pod=default/load-node-b-14
      uid=3b29feb8-bf60-4b42-a209-f81fb88dc3c5 cid=load-node-b-14-64 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:29Z"
    generation: 31
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      vm.ipam.allod.io/m7f2rd3jgd6o6kv7mr7qrgd5nzjg7tmsclh6hocif5lvzk2i7qua: ""
      vm.ipam.allod.io/nhnnshbnoybrnotrcqdo3q43sr6dco44khw3eo6cewotp3lodwoq: ""
    name: fd00-64--1e88-125
    resourceVersion: "1485"
    uid: 05d2eadf-f91a-47ab-8a91-594e8bd70fb5
  spec:
    affinity: host:node-b
    cidr: fd00:64::1e88/125
    claimedAt: "2026-12-29T16:46:29.947240904Z"
    format: 1
    queue: 5,6
    sequence: 1798562807723971900
    slots:
    - 0 allocated k8s-pod-network.load-node-b-34-131 1798562803551548354 type=workload
      since=2026-12-29T16:46:43Z net=k8s-pod-network pod=default/load-node-b-34 uid=4a8f6cc3-6e03-4ea7-919f-f326d6775aa4
      cid=load-node-b-34-131 if=eth0 node=node-b
    - 1 allocated k8s-pod-network.load-node-b-33-127 1798562803006252462 type=workload
      since=2026-12-29T16:46:43Z net=k8s-pod-network pod=default/load-node-b-33 uid=275c774b-59ad-4687-9692-4b0c5f35bb8c
      cid=load-node-b-33-127 if=eth0 node=node-b
    - 2 allocated k8s-pod-network.load-node-b-35-138 1798562807723971900 type=workload
      since=2026-12-29T16:46:47Z net=k8s-pod-network pod=default/load-node-b-35 uid=4f10c232-3a67-48ae-900a-378b6d978edb
      cid=load-node-b-35-138 if=eth0 node=node-b
    - 3 allocated k8s-pod-network.default-stopped 1798562792581576923 type=vm since=2026-12-29T16:46:32Z
      net=k8s-pod-network pod=default/ if=eth0 vm=stopped vmi=e4278057-a165-4346-9762-44ad8913835c
      vmuid=c1ad5835-0266-464f-b7c8-fd7f1c05a5c0
    - 4 allocated k8s-pod-network.default-migrating 1798562793304348435 type=vm since=2026-12-29T16:46:32Z
      net=k8s-pod-network pod=default/virt-launcher-migrating-98rdm uid=b30e551d-ec51-49e6-a3ce-bc1d02aa526b
      cid=virt-launcher-migrating-98rdm-57 if=eth0 node=node-b vm=migrating vmi=500bf6c2-3f21-4a8e-8a61-7d3373f308fd
      vmuid=ebb4e9ce-34ca-405b-83a3-058691f4f041 alt-net=k8s-pod-network alt-pod=default/virt-launcher-migrating-mh7v4
      alt-uid=df49b3cc-be6e-4ea8-9093-3623f40d01f2 alt-cid=virt-launcher-migrating-mh7v4-60
      alt-if=eth0 alt-node=node-a alt-vm=migrating alt-vmi=500bf6c2-3f21-4a8e-8a61-7d3373f308fd
      alt-vmuid=ebb4e9ce-34ca-405b-83a3-058691f4f041 alt-migration=947aa76f-d285-41cf-904a-2b8d63b1aa93
    - 7 allocated k8s-pod-network.load-node-b-32-124 1798562802523317486 type=workload
      since=2026-12-29T16:46:42Z net=k8s-pod-network pod=default/load-node-b-32 uid=0c66603b-d62b-4f93-92e3-756387ccddaa
      cid=load-node-b-32-124 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:25Z"
    generation: 43
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      pod.ipam.allod.io/xcfs7zypaxxfdv6pvokxalnn35wnkrjff4b2qijg73lg7sgdbo4a: ""
    name: fd00-64--9f78-125
    resourceVersion: "1487"
    uid: d3dd16ca-e7b0-4e08-9fae-9d0e8fc54f01
  spec:
    affinity: host:node-a
    cidr: fd00:64::9f78/125
    claimedAt: "2026-12-29T16:46:25.261968956Z"
    format: 1
    queue: "7"
    sequence: 1798562807793301642
    slots:
    - 0 allocated k8s-pod-network.steady-node-a-1 1798562785310788549 type=workload
      since=2026-12-29T16:46:25Z net=k8s-pod-network pod=default/steady-node-a uid=3acd4776-c23f-4bab-9a02-120c8f71e976
      cid=steady-node-a-1 if=eth0 node=node-a
    - 1 allocated k8s-pod-network.load-node-a-36-136 1798562807793301642 type=workload
      since=2026-12-29T16:46:47Z net=k8s-pod-network pod=default/load-node-a-36 uid=9988d72d-2623-44d2-8d60-1f5edd217f67
      cid=load-node-a-36-136 if=eth0 node=node-a
    - 2 allocated claim/default/printer 1798562791925220968 type=sticky since=2026-12-29T16:46:31Z
      net=k8s-pod-network pod=default/ends uid=d7d6ba9b-18d2-4c35-b930-91203e446eab
      if=eth0 keeper=IPAMClaim.k8s.cni.cncf.io/printer
    - 3 allocated vxlan-v6-tunnel-addr-node-a 1798562789166156277 type=vxlanV6TunnelAddress
      since=2026-12-29T16:46:29Z if=allod-vxlan node=node-a nodeuid=508af09b-7b47-4c69-a51e-7c852d8ef778
    - 4 allocated k8s-pod-network.load-node-a-29-113 1798562800867759004 type=workload
      since=2026-12-29T16:46:40Z net=k8s-pod-network pod=default/load-node-a-29 uid=b16bff4a-9a9f-45f2-8e8f-3e8896b79efa
      cid=load-node-a-29-113 if=eth0 node=node-a
    - 5 allocated k8s-pod-network.load-node-a-30-115 1798562801324695550 type=workload
      since=2026-12-29T16:46:41Z net=k8s-pod-network pod=default/load-node-a-30 uid=ab6eec14-ba22-4072-8e12-62b6f4acb816
      cid=load-node-a-30-115 if=eth0 node=node-a
    - 6 allocated k8s-pod-network.load-node-a-31-119 1798562801729675501 type=workload
      since=2026-12-29T16:46:41Z net=k8s-pod-network pod=default/load-node-a-31 uid=8eefe0c8-d38c-4c6a-9eda-ded518961b25
      cid=load-node-a-31-119 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:29Z"
    generation: 33
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      pod.ipam.allod.io/oihukwhxgv7pgz4wafvact23kmovhp54qcqtzjr7wkaibx2e26wa: ""
      pod.ipam.allod.io/vv76lw7c3s3zieddj2xmn6n2k4dknypchnn7gcg4djyxs4mzjvva: ""
      pod.ipam.allod.io/yfcc2fenwngdgaor7ujirvotdcpprjctykon2yc6xbomzdqjywaq: ""
    name: fd00-64--9f80-125
    resourceVersion: "1432"
    uid: 8dc69e1e-fed6-4ac1-bb14-b1b5b9ed87e6
  spec:
    affinity: host:node-a
    cidr: fd00:64::9f80/125
    claimedAt: "2026-12-29T16:46:29.909134299Z"
    format: 1
    queue: "3"
    sequence: 1798562803681971745
    slots:
    - 0 allocated k8s-pod-network.load-node-a-35-132 1798562803681971745 type=workload
      since=2026-12-29T16:46:43Z net=k8s-pod-network pod=default/load-node-a-35 uid=73c820f6-681f-453d-8b0f-acd81e38c492
      cid=load-node-a-35-132 if=eth0 node=node-a
    - 1 allocated default.db-0 1798562790381437590 type=sticky since=2026-12-29T16:46:30Z
      net=k8s-pod-network pod=default/db-0 uid=1fe164e8-7f9e-4532-a626-11473e678d21
      cid=db-0-39 if=eth0 node=node-b keeper=StatefulSet.apps/db retention=Retain
    - 2 allocated k8s-pod-network.load-node-a-33-125 1798562802702053328 type=workload
      since=2026-12-29T16:46:42Z net=k8s-pod-network pod=default/load-node-a-33 uid=9d672249-121e-4728-bcf9-145b0cad2329
      cid=load-node-a-33-125 if=eth0 node=node-a
    - 4 allocated default.db-1 1798562790878659928 type=sticky since=2026-12-29T16:46:30Z
      net=k8s-pod-network pod=default/db-1 uid=a18e7dfe-e7e7-4615-a242-769e4ea934f7
      if=eth0 keeper=StatefulSet.apps/db retention=Retain
    - 5 allocated claim/default/camera 1798562791202138283 type=sticky since=2026-12-29T16:46:31Z
      net=k8s-pod-network pod=default/runs uid=ec41772c-88e2-4ba5-a456-66c2ad09e045
      cid=runs-46 if=eth0 node=node-a keeper=IPAMClaim.k8s.cni.cncf.io/camera
    - 6 allocated k8s-pod-network.load-node-a-28-109 1798562800359956187 type=workload
      since=2026-12-29T16:46:40Z net=k8s-pod-network pod=default/load-node-a-28 uid=c79ca5e8-bbc2-4309-874a-8d2de8df2de8
      cid=load-node-a-28-109 if=eth0 node=node-a
    - 7 allocated k8s-pod-network.load-node-a-34-129 1798562803209735359 type=workload
      since=2026-12-29T16:46:43Z net=k8s-pod-network pod=default/load-node-a-34 uid=2c91ace6-26d2-47e3-9178-5cf8670296a1
      cid=load-node-a-34-129 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:37Z"
    generation: 4
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
    name: fd00-64--9f88-125
    resourceVersion: "1320"
    uid: c9fa2ec2-e618-48ce-9f20-c8cb4fd49d4e
  spec:
    affinity: host:node-a
    cidr: fd00:64::9f88/125
    claimedAt: "2026-12-29T16:46:37.612615449Z"
    format: 1
    queue: 2-7,0
    sequence: 1798562802113585634
    slots:
    - 1 allocated k8s-pod-network.load-node-a-32-122 1798562802113585634 type=workload
      since=2026-12-29T16:46:42Z net=k8s-pod-network pod=default/load-node-a-32 uid=f1a77d17-54a4-4376-aa6f-f6d3af60e645
      cid=load-node-a-32-122 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:27Z"
    generation: 46
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: cooling
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: fd00-64--d870-125
    resourceVersion: "1507"
    uid: 3ecee13f-009e-43f5-9e4e-5e108ecd07b9
  spec:
    affinity: host:node-c
    cidr: fd00:64::d870/125
    claimedAt: "2026-12-29T16:46:27.196859758Z"
    format: 1
    queue: ""
    sequence: 1798562807703848931
    slots:
    - 0 allocated k8s-pod-network.steady-node-c-3 1798562787205867559 type=workload
      since=2026-12-29T16:46:27Z net=k8s-pod-network pod=default/steady-node-c uid=279b2556-a10c-4c1e-8445-b343bb3923d9
      cid=steady-node-c-3 if=eth0 node=node-c
    - 1 allocated k8s-pod-network.load-node-c-36-137 1798562807703848931 type=workload
      since=2026-12-29T16:46:47Z net=k8s-pod-network pod=default/load-node-c-36 uid=76d7b00c-2d6d-448f-a372-c4301b9c66f4
      cid=load-node-c-36-137 if=eth0 node=node-c
    - 2 allocated k8s-pod-network.load-node-c-28-112 1798562800807776690 type=workload
      since=2026-12-29T16:46:40Z net=k8s-pod-network pod=default/load-node-c-28 uid=5136a096-6538-4609-9cab-380fcfe06965
      cid=load-node-c-28-112 if=eth0 node=node-c
    - 3 allocated vxlan-v6-tunnel-addr-node-c 1798562789175561453 type=vxlanV6TunnelAddress
      since=2026-12-29T16:46:29Z if=allod-vxlan node=node-c nodeuid=9610eb32-673f-4af8-84b7-5bd4cb262a30
    - 4 cooling - 1798562801290377551 type=workload released=2026-12-29T16:46:48.220811404Z
      last=k8s-pod-network.load-node-c-29-116 net=k8s-pod-network pod=default/load-node-c-29
      uid=1133d16d-efa1-4c81-a869-b0b01995ac4a cid=load-node-c-29-116 if=eth0 node=node-c
    - 5 allocated k8s-pod-network.load-node-c-30-118 1798562801601623147 type=workload
      since=2026-12-29T16:46:41Z net=k8s-pod-network pod=default/load-node-c-30 uid=5bae4a52-43f2-4110-b590-6cf4552450fd
      cid=load-node-c-30-118 if=eth0 node=node-c
    - 6 allocated k8s-pod-network.load-node-c-31-120 1798562802000447850 type=workload
      since=2026-12-29T16:46:42Z net=k8s-pod-network pod=default/load-node-c-31 uid=800c9749-13a9-4d10-a079-32d4fd089f05
      cid=load-node-c-31-120 if=eth0 node=node-c
    - 7 allocated k8s-pod-network.load-node-c-35-134 1798562803814271089 type=workload
      since=2026-12-29T16:46:43Z net=k8s-pod-network pod=default/load-node-c-35 uid=6563db9c-2fc1-4a06-830d-e5a4b504ee88
      cid=load-node-c-35-134 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T16:46:30Z"
    generation: 25
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: fd00-64--d878-125
    resourceVersion: "1499"
    uid: ca26b0a3-6460-4205-93c1-3c54e75f21c4
  spec:
    affinity: host:node-c
    cidr: fd00:64::d878/125
    claimedAt: "2026-12-29T16:46:30.081762761Z"
    format: 1
    queue: 6,7,0,2
    sequence: 1798562808061947664
    slots:
    - 1 allocated k8s-pod-network.load-node-c-37-139 1798562808061947664 type=workload
      since=2026-12-29T16:46:48Z net=k8s-pod-network pod=default/load-node-c-37 uid=7f9e2be1-1263-44a4-916e-09218f3e9730
      cid=load-node-c-37-139 if=eth0 node=node-c
    - 3 allocated k8s-pod-network.load-node-c-32-123 1798562802430615000 type=workload
      since=2026-12-29T16:46:42Z net=k8s-pod-network pod=default/load-node-c-32 uid=2d7c5fcb-4ac2-4473-a07e-717554b06bb3
      cid=load-node-c-32-123 if=eth0 node=node-c
    - 4 allocated k8s-pod-network.load-node-c-33-126 1798562802943579086 type=workload
      since=2026-12-29T16:46:42Z net=k8s-pod-network pod=default/load-node-c-33 uid=4ae56b3d-980e-44d7-b0bb-336dc100d8a5
      cid=load-node-c-33-126 if=eth0 node=node-c
    - 5 allocated k8s-pod-network.load-node-c-34-130 1798562803390837234 type=workload
      since=2026-12-29T16:46:43Z net=k8s-pod-network pod=default/load-node-c-34 uid=be9e92f3-3be1-40c3-bd0d-cda33a365438
      cid=load-node-c-34-130 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMConfiguration
  metadata:
    creationTimestamp: "2026-12-29T16:46:23Z"
    generation: 2
    name: default
    resourceVersion: "427"
    uid: 6fcfe9de-20df-4981-b817-fd3df9fe98ee
  spec:
    autoAllocateBlocks: true
    kubeVirtVMAddressPersistence: Enabled
    leakGracePeriod: 1ms
    nodeNetwork: Enabled
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2026-12-29T16:46:32Z"
    generation: 1
    name: k8s-pod-network.default-migrating
    resourceVersion: "713"
    uid: 3b9977d6-e786-4157-a7d4-ce1b56aa0fd7
  spec:
    addresses:
    - 10.64.30.137
    - fd00:64::1e8c
    handle: k8s-pod-network.default-migrating
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2026-12-29T16:46:32Z"
    generation: 1
    name: k8s-pod-network.default-stopped
    resourceVersion: "668"
    uid: 1d3b5f5e-784c-4f87-9087-a16fa2614d5a
  spec:
    addresses:
    - 10.64.30.136
    - fd00:64::1e8b
    handle: k8s-pod-network.default-stopped
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2026-12-29T16:46:33Z"
    generation: 1
    name: lb-01bda51778aaa5afc442514d0bfb157f0a6cbc385c24965d8601ecb1c22cca77
    resourceVersion: "772"
    uid: 7bd7bac7-f7c8-4d16-8cbd-ae15007662f9
  spec:
    addresses:
    - 10.70.0.0
    handle: lb-01bda51778aaa5afc442514d0bfb157f0a6cbc385c24965d8601ecb1c22cca77
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2026-12-29T16:46:33Z"
    generation: 1
    name: lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
    resourceVersion: "790"
    uid: 03c09313-81dc-48c2-966d-2d1df24bd455
  spec:
    addresses:
    - 10.70.0.1
    handle: lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T16:46:34Z"
    finalizers:
    - ipam.allod.io/address-space-pool
    generation: 1
    name: blue
    resourceVersion: "1051"
    uid: 642d28f3-60a1-46db-b806-65a6d6aa7b36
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
    allocated: "0"
    available: "239"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2026-12-29T16:46:36Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T16:46:37Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T16:46:37Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T16:46:37Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 642d28f3-60a1-46db-b806-65a6d6aa7b36
    requiredFeatures:
    - AddressSpaces
    reserved: "17"
    state: OK
    tunnel: none
    used: 0/239
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T16:46:24Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: default-v4
    resourceVersion: "570"
    uid: fa8d2c0b-2d18-44cb-8761-5c04bf4e6361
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
    allocated: "6"
    available: "65529"
    capacity: "65536"
    conditions:
    - lastTransitionTime: "2026-12-29T16:46:24Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T16:46:25Z"
      message: the pool has free IP addresses
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T16:46:25Z"
      message: the pool overlaps no other pool
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T16:46:25Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "yes"
    observedUID: fa8d2c0b-2d18-44cb-8761-5c04bf4e6361
    reserved: "1"
    state: OK
    tunnel: VXLAN
    used: 6/65535
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T16:46:24Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: default-v6
    resourceVersion: "578"
    uid: 9f2c8201-4d18-4623-b534-567d5b76a091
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
    allocated: "9"
    available: "65526"
    capacity: "65536"
    conditions:
    - lastTransitionTime: "2026-12-29T16:46:24Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T16:46:25Z"
      message: the pool has free IP addresses
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T16:46:25Z"
      message: the pool overlaps no other pool
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T16:46:25Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "yes"
    observedUID: 9f2c8201-4d18-4623-b534-567d5b76a091
    reserved: "1"
    state: OK
    tunnel: VXLAN
    used: 9/65535
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T16:46:34Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: lan
    resourceVersion: "1056"
    uid: e69e5d8c-8d16-4407-8560-0428a3fe9b9b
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
    allocated: "0"
    available: "5"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2026-12-29T16:46:35Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T16:46:37Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T16:46:37Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T16:46:37Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: e69e5d8c-8d16-4407-8560-0428a3fe9b9b
    requiredFeatures:
    - Ranges
    reserved: "251"
    state: OK
    tunnel: none
    used: 0/5
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T16:46:34Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: probed
    resourceVersion: "1062"
    uid: 0ba6930b-d263-471c-9013-be0bc55b71b1
  spec:
    assignmentMode: Manual
    blockSize: 28
    cidr: 10.76.0.0/28
    gateway: 10.76.0.1
  status:
    activeCIDR: 10.76.0.0/28
    activeGeneration: 1
    activeSpec: '{"cidr":"10.76.0.0/28","blockSize":28,"gateway":"10.76.0.1","allowedUses":["Workload","Tunnel"],"assignmentMode":"Manual","ipipMode":"Never","vxlanMode":"Never"}'
    allocated: "0"
    available: "15"
    capacity: "16"
    conditions:
    - lastTransitionTime: "2026-12-29T16:46:36Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T16:46:38Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T16:46:38Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T16:46:38Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 0ba6930b-d263-471c-9013-be0bc55b71b1
    reserved: "1"
    state: OK
    tunnel: none
    used: 0/15
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T16:46:34Z"
    finalizers:
    - ipam.allod.io/address-space-pool
    generation: 1
    name: red
    resourceVersion: "1066"
    uid: eee4fb44-5cb3-42ca-841f-8d8a8e144d2f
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
    allocated: "0"
    available: "255"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2026-12-29T16:46:36Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T16:46:38Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T16:46:38Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T16:46:38Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: eee4fb44-5cb3-42ca-841f-8d8a8e144d2f
    requiredFeatures:
    - AddressSpaces
    reserved: "1"
    state: OK
    tunnel: none
    used: 0/255
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    annotations:
      ipam.allod.io/fence: "1475"
    creationTimestamp: "2026-12-29T16:46:34Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: refused
    resourceVersion: "1510"
    uid: 6e80a875-e18f-4237-886e-5b468753451d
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
    - lastTransitionTime: "2026-12-29T16:46:38Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T16:46:38Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T16:46:38Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    - lastTransitionTime: "2026-12-29T16:46:36Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T16:46:42Z"
      message: 10.98.0.0/15 would overlap pool spare (10.99.0.0/24); retire that pool,
        or set spec.cidr back to 10.98.0.0/24
      observedGeneration: 2
      reason: CIDROverlap
      status: "True"
      type: EditPending
    cooling: "0"
    nat: "no"
    observedUID: 6e80a875-e18f-4237-886e-5b468753451d
    reserved: "1"
    state: EditPending
    tunnel: none
    used: 0/255
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T16:46:24Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: scarce
    resourceVersion: "334"
    uid: 0e92d346-fdf4-47f1-9065-e75e842fada4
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
    allocated: "0"
    available: "31"
    capacity: "32"
    conditions:
    - lastTransitionTime: "2026-12-29T16:46:24Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T16:46:25Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T16:46:25Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T16:46:25Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 0e92d346-fdf4-47f1-9065-e75e842fada4
    reserved: "1"
    state: OK
    tunnel: none
    used: 0/31
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T16:46:27Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: services
    resourceVersion: "584"
    uid: a271a95f-c8a4-4fce-b40f-bcd9b466cbac
  spec:
    allowedUses:
    - LoadBalancer
    cidr: 10.70.0.0/28
  status:
    activeCIDR: 10.70.0.0/28
    activeGeneration: 1
    activeSpec: '{"cidr":"10.70.0.0/28","blockSize":28,"allowedUses":["LoadBalancer"],"assignmentMode":"Automatic","ipipMode":"Never","vxlanMode":"Never"}'
    allocated: "0"
    available: "16"
    capacity: "16"
    conditions:
    - lastTransitionTime: "2026-12-29T16:46:29Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T16:46:31Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T16:46:31Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T16:46:31Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: a271a95f-c8a4-4fce-b40f-bcd9b466cbac
    reserved: "0"
    state: OK
    tunnel: none
    used: 0/16
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T16:46:24Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 6
    name: spare
    resourceVersion: "1513"
    uid: 89168316-c53e-4aec-bcb5-13c3ae22739f
  spec:
    allowedUses:
    - Workload
    - Tunnel
    assignmentMode: Manual
    blockSize: 26
    cidr: 10.99.0.0/24
    gateway: 10.99.0.1
    ipipMode: Never
    nodeSelector: n=5
    vxlanMode: Never
  status:
    activeCIDR: 10.99.0.0/24
    activeGeneration: 6
    activeSpec: '{"cidr":"10.99.0.0/24","blockSize":26,"gateway":"10.99.0.1","nodeSelector":"n=5","allowedUses":["Workload","Tunnel"],"assignmentMode":"Manual","ipipMode":"Never","vxlanMode":"Never"}'
    allocated: "0"
    available: "255"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2026-12-29T16:46:24Z"
      message: the pool hands out addresses
      observedGeneration: 6
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T16:46:25Z"
      message: the pool has free IP addresses
      observedGeneration: 6
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T16:46:25Z"
      message: the pool overlaps no other pool
      observedGeneration: 6
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T16:46:25Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 6
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 89168316-c53e-4aec-bcb5-13c3ae22739f
    reserved: "1"
    state: OK
    tunnel: none
    used: 0/255
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T16:46:34Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: widened
    resourceVersion: "1409"
    uid: a6d6441d-0152-4097-a24d-aca7cee340ad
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
    - lastTransitionTime: "2026-12-29T16:46:36Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T16:46:38Z"
      message: the pool has free IP addresses
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T16:46:38Z"
      message: the pool overlaps no other pool
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T16:46:38Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    formerCIDRs:
    - 10.75.0.0/25
    nat: "no"
    observedUID: a6d6441d-0152-4097-a24d-aca7cee340ad
    reserved: "2"
    state: OK
    tunnel: none
    used: 1/254
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2026-12-29T16:46:36Z"
    generation: 1
    name: allod-ranges-blue
    resourceVersion: "943"
    uid: f6ad172b-2b27-4cac-a9d4-3eb745782ac9
  spec:
    reservedCIDRs:
    - 10.73.0.0/24
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2026-12-29T16:46:35Z"
    generation: 1
    name: allod-ranges-lan
    resourceVersion: "923"
    uid: 0decf5d6-e6c1-44aa-9ef3-2b600ee9b432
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
    creationTimestamp: "2026-12-29T16:46:36Z"
    generation: 1
    name: allod-ranges-red
    resourceVersion: "957"
    uid: e6726caa-a902-48a7-bf61-fca5a7bde57a
  spec:
    reservedCIDRs:
    - 10.73.0.0/24
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2026-12-29T16:46:34Z"
    generation: 1
    name: in-blue
    resourceVersion: "840"
    uid: 21d50141-0881-45e7-b4a7-2639f92ab09c
  spec:
    addressSpace: blue
    reservedCIDRs:
    - 10.73.0.240/28
- apiVersion: ipam.allod.io/v1alpha1
  kind: NodeReport
  metadata:
    creationTimestamp: "2026-12-29T16:46:25Z"
    generation: 2
    name: node-a
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-a
      uid: 508af09b-7b47-4c69-a51e-7c852d8ef778
    resourceVersion: "480"
    uid: f8b23d02-2abd-44fd-b738-2d652cdbfae0
  status:
    cni:
      config: '{"name":"k8s-pod-network","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"datastore":{"kubeconfig":"/run/allod-test/4334-635463/node-a/allod.d/kubeconfig","type":"kubernetes"},"families":["IPv4","IPv6"],"readyFile":"/run/allod-test/4334-635463/node-a/ready","type":"allod"}},{"type":"portmap"}]}'
      file: /run/allod-test/4334-635463/node-a/10-allod.conflist
      missingPlugins:
      - allod
      - loopback
      - portmap
      - ptp
    conditions:
    - lastTransitionTime: "2026-12-29T16:46:25Z"
      message: ""
      reason: OK
      status: "True"
      type: AgentHealthy
    - lastTransitionTime: "2026-12-29T16:46:25Z"
      message: 'CNI plugins are missing in /opt/cni/bin: allod, loopback, portmap,
        ptp. New pods cannot start. Delete the node''s agent pod to reinstall allod,
        loopback, portmap, ptp.'
      reason: PluginsMissing
      status: "False"
      type: CNIConfigured
    - lastTransitionTime: "2026-12-29T16:46:25Z"
      message: ""
      reason: OK
      status: "True"
      type: SettingsValid
    - lastTransitionTime: "2026-12-29T16:46:25Z"
      message: ""
      reason: OK
      status: "True"
      type: PeersReachable
    features:
    - History
    - AddressSpaces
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
    version: "6287438"
- apiVersion: ipam.allod.io/v1alpha1
  kind: NodeReport
  metadata:
    creationTimestamp: "2026-12-29T16:46:26Z"
    generation: 2
    name: node-b
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-b
      uid: fd3a4dcb-bdfe-46b0-b61e-ac6ad530e5f4
    resourceVersion: "481"
    uid: 96e376d5-2388-4163-a322-47f8faa474da
  status:
    cni:
      config: '{"name":"k8s-pod-network","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"datastore":{"kubeconfig":"/run/allod-test/4334-635463/node-b/allod.d/kubeconfig","type":"kubernetes"},"families":["IPv4","IPv6"],"readyFile":"/run/allod-test/4334-635463/node-b/ready","type":"allod"}},{"type":"portmap"}]}'
      file: /run/allod-test/4334-635463/node-b/10-allod.conflist
      missingPlugins:
      - allod
      - loopback
      - portmap
      - ptp
    conditions:
    - lastTransitionTime: "2026-12-29T16:46:26Z"
      message: ""
      reason: OK
      status: "True"
      type: AgentHealthy
    - lastTransitionTime: "2026-12-29T16:46:26Z"
      message: 'CNI plugins are missing in /opt/cni/bin: allod, loopback, portmap,
        ptp. New pods cannot start. Delete the node''s agent pod to reinstall allod,
        loopback, portmap, ptp.'
      reason: PluginsMissing
      status: "False"
      type: CNIConfigured
    - lastTransitionTime: "2026-12-29T16:46:26Z"
      message: ""
      reason: OK
      status: "True"
      type: SettingsValid
    - lastTransitionTime: "2026-12-29T16:46:26Z"
      message: ""
      reason: OK
      status: "True"
      type: PeersReachable
    features:
    - History
    - AddressSpaces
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
    version: "6287438"
- apiVersion: ipam.allod.io/v1alpha1
  kind: NodeReport
  metadata:
    creationTimestamp: "2026-12-29T16:46:27Z"
    generation: 4
    name: node-c
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-c
      uid: 9610eb32-673f-4af8-84b7-5bd4cb262a30
    resourceVersion: "893"
    uid: e36a86a0-ae47-47de-994d-85d1db396489
  status:
    cni:
      config: '{"name":"k8s-pod-network","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"datastore":{"kubeconfig":"/run/allod-test/4334-635463/node-c/allod.d/kubeconfig","type":"kubernetes"},"families":["IPv4","IPv6"],"readyFile":"/run/allod-test/4334-635463/node-c/ready","type":"allod"}},{"type":"portmap"}]}'
      file: /run/allod-test/4334-635463/node-c/10-allod.conflist
      missingPlugins:
      - allod
      - loopback
      - portmap
      - ptp
    conditions:
    - lastTransitionTime: "2026-12-29T16:46:27Z"
      message: ""
      reason: OK
      status: "True"
      type: AgentHealthy
    - lastTransitionTime: "2026-12-29T16:46:27Z"
      message: 'CNI plugins are missing in /opt/cni/bin: allod, loopback, portmap,
        ptp. New pods cannot start. Delete the node''s agent pod to reinstall allod,
        loopback, portmap, ptp.'
      reason: PluginsMissing
      status: "False"
      type: CNIConfigured
    - lastTransitionTime: "2026-12-29T16:46:27Z"
      message: ""
      reason: OK
      status: "True"
      type: SettingsValid
    - lastTransitionTime: "2026-12-29T16:46:27Z"
      message: ""
      reason: OK
      status: "True"
      type: PeersReachable
    features:
    - History
    - AddressSpaces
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
    version: "6287438"
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    annotations:
      ipam.allod.io/mtu-follows-path: "true"
    creationTimestamp: "2026-12-29T16:46:29Z"
    generation: 1
    name: node-a
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-a
      uid: 508af09b-7b47-4c69-a51e-7c852d8ef778
    resourceVersion: "439"
    uid: 2b588711-9efd-4750-aef3-88cb449ba18b
  spec:
    mtu: 1450
    nodeUID: 508af09b-7b47-4c69-a51e-7c852d8ef778
    tunnels:
    - vxlan
    - vxlan-v6
    underlayAddress: 192.0.2.11
    underlayNetwork: 192.0.2.0/24
    underlayV6Address: 2001:db8:1::11
    underlayV6Network: 2001:db8:1::/64
    vtepMAC: 66:05:3c:73:e5:7c
    vxlanTunnelAddress: 10.64.159.122
    vxlanV6TunnelAddress: fd00:64::9f7b
  status:
    conditions:
    - lastTransitionTime: "2026-12-29T16:46:29Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    annotations:
      ipam.allod.io/mtu-follows-path: "true"
    creationTimestamp: "2026-12-29T16:46:29Z"
    generation: 2
    name: node-b
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-b
      uid: fd3a4dcb-bdfe-46b0-b61e-ac6ad530e5f4
    resourceVersion: "541"
    uid: 63e6fb65-d163-416b-9f14-75cbcebd6871
  spec:
    hostRoutes:
    - addr: 10.64.159.126
      sequence: "1798562790397790755"
    - addr: fd00:64::9f81
      sequence: "1798562790381437590"
    mtu: 1450
    nodeUID: fd3a4dcb-bdfe-46b0-b61e-ac6ad530e5f4
    tunnels:
    - vxlan
    - vxlan-v6
    underlayAddress: 192.0.2.12
    underlayNetwork: 192.0.2.0/24
    underlayV6Address: 2001:db8:1::12
    underlayV6Network: 2001:db8:1::/64
    vtepMAC: 66:76:b5:9d:90:b1
    vxlanTunnelAddress: 10.64.30.130
    vxlanV6TunnelAddress: fd00:64::1e83
  status:
    conditions:
    - lastTransitionTime: "2026-12-29T16:46:29Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    annotations:
      ipam.allod.io/mtu-follows-path: "true"
    creationTimestamp: "2026-12-29T16:46:29Z"
    generation: 1
    name: node-c
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-c
      uid: 9610eb32-673f-4af8-84b7-5bd4cb262a30
    resourceVersion: "445"
    uid: c993ecb0-8d6a-4d87-969c-b9cbb077fe38
  spec:
    mtu: 1450
    nodeUID: 9610eb32-673f-4af8-84b7-5bd4cb262a30
    tunnels:
    - vxlan
    - vxlan-v6
    underlayAddress: 192.0.2.13
    underlayNetwork: 192.0.2.0/24
    underlayV6Address: 2001:db8:1::13
    underlayV6Network: 2001:db8:1::/64
    vtepMAC: 66:81:f4:f9:52:ee
    vxlanTunnelAddress: 10.64.216.114
    vxlanV6TunnelAddress: fd00:64::d873
  status:
    conditions:
    - lastTransitionTime: "2026-12-29T16:46:29Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
kind: List
metadata:
  resourceVersion: ""
