apiVersion: v1
items:
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:39:52Z"
    generation: 2
    labels:
      ipam.allod.io/address-space: blue
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: blue
    name: blue.node-c.10-73-0-0-24
    resourceVersion: "1127"
    uid: 4ea87678-6cfa-4c15-9086-5580ce9b03c0
  spec:
    blockSequence: "1798558792870902539"
    cidr: 10.73.0.0/24
    name: node-c
    pool: blue
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:39:54Z"
    generation: 2
    labels:
      ipam.allod.io/address-space: red
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: red
    name: red.node-c.10-73-0-0-24
    resourceVersion: "1156"
    uid: f677ba06-e7da-4dbc-a3f9-727e660f82d9
  spec:
    blockSequence: "1798558794508970964"
    cidr: 10.73.0.0/24
    name: node-c
    pool: red
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceBlock
  metadata:
    creationTimestamp: "2026-12-29T15:39:52Z"
    generation: 4
    labels:
      ipam.allod.io/address-space: blue
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: blue
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
      vm.ipam.allod.io/it4o5gtbksrrv66qlxneirqi3x2i3yvtbqo7s4vrxvybpoft2ldq: ""
    name: blue.10-73-0-0-24
    resourceVersion: "1186"
    uid: 5f608661-5741-4920-a224-f79c03b09ff8
  spec:
    affinity: host:node-c
    cidr: 10.73.0.0/24
    claimedAt: "2026-12-29T15:39:52.870899573Z"
    format: 1
    queue: 1,3-255
    sequence: 1798558796203534554
    slots:
    - 0 allocated blue.guest-2-95 1798558792992803079 type=workload since=2026-12-29T15:39:52Z
      net=blue pod=default/guest-2 uid=28964ce0-3628-4b13-ad14-f74d04b1b687 cid=guest-2-95
      if=net1 node=node-c
    - 2 allocated blue.default-tenant 1798558796203534554 type=vm since=2026-12-29T15:39:56Z
      net=blue pod=default/virt-launcher-tenant-cgxmh uid=97d90ba3-e379-400c-ac49-b8330f3c5224
      cid=virt-launcher-tenant-cgxmh-103 if=eth0 node=node-c vm=tenant vmi=02743a86-68c4-4474-b06c-15f2da414369
      vmuid=f78e8949-1b47-44ef-a4cd-f23990c63dcb
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceBlock
  metadata:
    creationTimestamp: "2026-12-29T15:39:54Z"
    generation: 2
    labels:
      ipam.allod.io/address-space: red
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: red
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: red.10-73-0-0-24
    resourceVersion: "1160"
    uid: 4c1a6e4d-b26e-41ee-9ce4-14d28b8be7c5
  spec:
    affinity: host:node-c
    cidr: 10.73.0.0/24
    claimedAt: "2026-12-29T15:39:54.508968219Z"
    format: 1
    queue: 1-255
    sequence: 1798558794745387255
    slots:
    - 0 allocated red.guest-3-99 1798558794745387255 type=workload since=2026-12-29T15:39:54Z
      net=red pod=default/guest-3 uid=168d1471-ae22-487b-ad1e-1936ab1752f3 cid=guest-3-99
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceHandle
  metadata:
    creationTimestamp: "2026-12-29T15:39:56Z"
    generation: 1
    labels:
      ipam.allod.io/address-space: blue
    name: blue.blue.default-tenant
    resourceVersion: "1185"
    uid: 49ca0709-70d9-4f0d-b0e5-9c1ec0396e7b
  spec:
    addresses:
    - 10.73.0.2
    handle: blue.default-tenant
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:39:35Z"
    generation: 2
    labels:
      ipam.allod.io/owner: pwtomr3dij34vo6uqgt2i7mcfekasc7h7ir5aiqh3dd3s75ly3yq
      ipam.allod.io/pool: services
    name: load-balancer-10-70-0-0-28-gipeunwdpqurukrft6guc6n263ndgjl2qycncrqtoe37pk43fgyq
    resourceVersion: "836"
    uid: f6a0b7d9-5d84-43e9-a1e1-9d34808add34
  spec:
    blockSequence: "1798558775838927925"
    cidr: 10.70.0.0/28
    name: load-balancer
    pool: services
    state: confirmed
    type: virtual
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:39:15Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v4
    name: node-a.10-64-159-120-29
    resourceVersion: "340"
    uid: 1dcdcded-94c6-42ae-b35b-9fc80243e127
  spec:
    blockSequence: "1798558756021150169"
    cidr: 10.64.159.120/29
    name: node-a
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:39:26Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v4
    name: node-a.10-64-159-128-29
    resourceVersion: "551"
    uid: d6ff3746-baee-4219-a6b8-187873788321
  spec:
    blockSequence: "1798558766585553422"
    cidr: 10.64.159.128/29
    name: node-a
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:39:16Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v6
    name: node-a.fd00-64--9f78-125
    resourceVersion: "344"
    uid: eb2c280d-1b7d-40a6-9beb-5192ca5e9d17
  spec:
    blockSequence: "1798558756088573417"
    cidr: fd00:64::9f78/125
    name: node-a
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:39:25Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v6
    name: node-a.fd00-64--9f80-125
    resourceVersion: "516"
    uid: 3fa563b0-4cc0-46d3-b9c8-f607282ff82e
  spec:
    blockSequence: "1798558765416172659"
    cidr: fd00:64::9f80/125
    name: node-a
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:39:17Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v4
    name: node-b.10-64-30-128-29
    resourceVersion: "354"
    uid: 81b51b5f-b446-4293-ba04-8966396e0553
  spec:
    blockSequence: "1798558757193156504"
    cidr: 10.64.30.128/29
    name: node-b
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:39:31Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v4
    name: node-b.10-64-30-136-29
    resourceVersion: "714"
    uid: 6a9a151b-6e05-4d2a-9761-8e0836ff417a
  spec:
    blockSequence: "1798558771630568524"
    cidr: 10.64.30.136/29
    name: node-b
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:39:17Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v6
    name: node-b.fd00-64--1e80-125
    resourceVersion: "358"
    uid: ae6b0469-6fbb-4956-a09c-1d7472f6f2e4
  spec:
    blockSequence: "1798558757266424211"
    cidr: fd00:64::1e80/125
    name: node-b
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:39:25Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v6
    name: node-b.fd00-64--1e88-125
    resourceVersion: "512"
    uid: 6952f394-6626-4dd3-998a-c1882f040daa
  spec:
    blockSequence: "1798558765282886952"
    cidr: fd00:64::1e88/125
    name: node-b
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:39:18Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v4
    name: node-c.10-64-216-112-29
    resourceVersion: "367"
    uid: 5439a06a-6814-4e6b-8644-d99b7454746f
  spec:
    blockSequence: "1798558758490611662"
    cidr: 10.64.216.112/29
    name: node-c
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:39:36Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v4
    name: node-c.10-64-216-120-29
    resourceVersion: "852"
    uid: cfe1b657-8009-489a-b1ac-63592b57d6df
  spec:
    blockSequence: "1798558776303545844"
    cidr: 10.64.216.120/29
    name: node-c
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:39:19Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: scarce
    name: node-c.10-65-0-0-27
    resourceVersion: "395"
    uid: b358a050-31a0-4960-bd15-8f8db66e7c3c
  spec:
    blockSequence: "1798558759868442995"
    cidr: 10.65.0.0/27
    name: node-c
    pool: scarce
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:39:51Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: lan
    name: node-c.10-72-0-0-26
    resourceVersion: "1102"
    uid: 86bb5901-e1de-495e-9240-28bace29b132
  spec:
    blockSequence: "1798558791644709936"
    cidr: 10.72.0.0/26
    name: node-c
    pool: lan
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:40:09Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: lan
    name: node-c.10-72-0-64-26
    resourceVersion: "1375"
    uid: 865019e4-4622-4e87-b5c4-c3ce0685339f
  spec:
    blockSequence: "1798558809279887656"
    cidr: 10.72.0.64/26
    name: node-c
    pool: lan
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:39:56Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: widened
    name: node-c.10-75-0-0-26
    resourceVersion: "1202"
    uid: fe42cf82-7dab-4247-85ee-aed306b0a583
  spec:
    blockSequence: "1798558796815461028"
    cidr: 10.75.0.0/26
    name: node-c
    pool: widened
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:40:06Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: probed
    name: node-c.10-76-0-0-28
    resourceVersion: "1343"
    uid: 147bb0f2-ba94-4521-ac98-815b8b3052aa
  spec:
    blockSequence: "1798558807088351826"
    cidr: 10.76.0.0/28
    name: node-c
    pool: probed
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:39:18Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v6
    name: node-c.fd00-64--d870-125
    resourceVersion: "371"
    uid: 826ce277-634f-4a0b-90ee-357fd70ef1ee
  spec:
    blockSequence: "1798558759021877112"
    cidr: fd00:64::d870/125
    name: node-c
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-29T15:39:25Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v6
    name: node-c.fd00-64--d878-125
    resourceVersion: "520"
    uid: 1db86e7e-19a4-44e0-b596-8337d9c4add0
  spec:
    blockSequence: "1798558765500836327"
    cidr: fd00:64::d878/125
    name: node-c
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T15:39:16Z"
    generation: 40
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      pod.ipam.allod.io/oihukwhxgv7pgz4wafvact23kmovhp54qcqtzjr7wkaibx2e26wa: ""
    name: 10-64-159-120-29
    resourceVersion: "1435"
    uid: 4ac8e231-894f-4b8d-9974-ce8e0887d0bb
  spec:
    affinity: host:node-a
    cidr: 10.64.159.120/29
    claimedAt: "2026-12-29T15:39:16.02112391Z"
    format: 1
    queue: "6"
    sequence: 1798558817554111751
    slots:
    - 0 allocated k8s-pod-network.steady-node-a-1 1798558756057481105 type=workload
      since=2026-12-29T15:39:16Z net=k8s-pod-network pod=default/steady-node-a uid=f639c6e9-f009-4aa5-956d-9e0063fe5ef2
      cid=steady-node-a-1 if=eth0 node=node-a
    - 1 allocated k8s-pod-network.load-node-a-28-113 1798558801764904580 type=workload
      since=2026-12-29T15:40:01Z net=k8s-pod-network pod=default/load-node-a-28 uid=d95b0cd8-5dd3-4661-82a4-ca27c2b6b56a
      cid=load-node-a-28-113 if=eth0 node=node-a
    - 2 allocated claim/default/camera 1798558769398317270 type=sticky since=2026-12-29T15:39:29Z
      net=k8s-pod-network pod=default/runs uid=520551eb-2b1c-4ab9-bd6d-65ff40094130
      cid=runs-49 if=eth0 node=node-a keeper=IPAMClaim.k8s.cni.cncf.io/camera
    - 3 allocated k8s-pod-network.load-node-a-32-129 1798558817554111751 type=workload
      since=2026-12-29T15:40:17Z net=k8s-pod-network pod=default/load-node-a-32 uid=faeaea8a-4037-4bf3-92d6-e9c494832ba7
      cid=load-node-a-32-129 if=eth0 node=node-a
    - 4 allocated k8s-pod-network.load-node-a-26-106 1798558797031143161 type=workload
      since=2026-12-29T15:39:57Z net=k8s-pod-network pod=default/load-node-a-26 uid=bfe914a6-a407-4c2e-8dd0-9fd9e61506c7
      cid=load-node-a-26-106 if=eth0 node=node-a
    - 5 allocated vxlan-tunnel-addr-node-a 1798558763491193979 type=vxlanTunnelAddress
      since=2026-12-29T15:39:23Z if=allod-vxlan node=node-a nodeuid=40e00a01-0866-4c4d-91a3-3c9ccba62e25
    - 7 allocated k8s-pod-network.load-node-a-31-125 1798558810088339531 type=workload
      since=2026-12-29T15:40:10Z net=k8s-pod-network pod=default/load-node-a-31 uid=54109597-d1c9-4286-af26-6ba1f5ce432d
      cid=load-node-a-31-125 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T15:39:26Z"
    generation: 16
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      pod.ipam.allod.io/vv76lw7c3s3zieddj2xmn6n2k4dknypchnn7gcg4djyxs4mzjvva: ""
      pod.ipam.allod.io/xcfs7zypaxxfdv6pvokxalnn35wnkrjff4b2qijg73lg7sgdbo4a: ""
      pod.ipam.allod.io/yfcc2fenwngdgaor7ujirvotdcpprjctykon2yc6xbomzdqjywaq: ""
    name: 10-64-159-128-29
    resourceVersion: "1310"
    uid: cb3d1f3a-1bff-4196-98e4-25806a423b77
  spec:
    affinity: host:node-a
    cidr: 10.64.159.128/29
    claimedAt: "2026-12-29T15:39:26.585550908Z"
    format: 1
    queue: 2,4,5
    sequence: 1798558804494998036
    slots:
    - 0 allocated default.db-0 1798558767496638469 type=sticky since=2026-12-29T15:39:26Z
      net=k8s-pod-network pod=default/db-0 uid=0dd686bf-5817-4bf6-9abe-d2f0965ad3ca
      cid=db-0-43 if=eth0 node=node-b keeper=StatefulSet.apps/db retention=Retain
    - 1 allocated default.db-1 1798558768802312813 type=sticky since=2026-12-29T15:39:28Z
      net=k8s-pod-network pod=default/db-1 uid=899bbd59-5452-4af5-b9c6-651bf907aa00
      if=eth0 keeper=StatefulSet.apps/db retention=Retain
    - 3 allocated claim/default/printer 1798558770783584790 type=sticky since=2026-12-29T15:39:30Z
      net=k8s-pod-network pod=default/ends uid=5b39e09d-111f-4eb5-bdaf-80731abc0818
      if=eth0 keeper=IPAMClaim.k8s.cni.cncf.io/printer
    - 6 allocated k8s-pod-network.load-node-a-25-101 1798558795047176612 type=workload
      since=2026-12-29T15:39:55Z net=k8s-pod-network pod=default/load-node-a-25 uid=503db263-dfe2-43f8-badd-30323f148cc3
      cid=load-node-a-25-101 if=eth0 node=node-a
    - 7 allocated k8s-pod-network.load-node-a-29-116 1798558804494998036 type=workload
      since=2026-12-29T15:40:04Z net=k8s-pod-network pod=default/load-node-a-29 uid=1e84527f-5614-4dac-85aa-d7033d05e57d
      cid=load-node-a-29-116 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T15:39:18Z"
    generation: 42
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-64-216-112-29
    resourceVersion: "1380"
    uid: 1b623f7f-c04b-48da-ad18-cbecfe81a398
  spec:
    affinity: host:node-c
    cidr: 10.64.216.112/29
    claimedAt: "2026-12-29T15:39:18.490608957Z"
    format: 1
    queue: "3"
    sequence: 1798558809728479565
    slots:
    - 0 allocated k8s-pod-network.steady-node-c-3 1798558758533566007 type=workload
      since=2026-12-29T15:39:18Z net=k8s-pod-network pod=default/steady-node-c uid=ae3de23b-b84f-44bb-bbdc-802b01afc031
      cid=steady-node-c-3 if=eth0 node=node-c
    - 1 allocated k8s-pod-network.load-node-c-28-111 1798558799379390454 type=workload
      since=2026-12-29T15:39:59Z net=k8s-pod-network pod=default/load-node-c-28 uid=33e36466-3ad3-43b2-af18-b7ebf823d81d
      cid=load-node-c-28-111 if=eth0 node=node-c
    - 2 allocated k8s-pod-network.load-node-c-29-114 1798558801852430211 type=workload
      since=2026-12-29T15:40:01Z net=k8s-pod-network pod=default/load-node-c-29 uid=1aeb114b-1c09-4730-8791-df388234784a
      cid=load-node-c-29-114 if=eth0 node=node-c
    - 4 allocated k8s-pod-network.load-node-c-26-104 1798558795858808788 type=workload
      since=2026-12-29T15:39:55Z net=k8s-pod-network pod=default/load-node-c-26 uid=d1b643b8-dc72-45fb-b08a-8a419908c65b
      cid=load-node-c-26-104 if=eth0 node=node-c
    - 5 allocated k8s-pod-network.load-node-c-32-123 1798558809728479565 type=workload
      since=2026-12-29T15:40:09Z net=k8s-pod-network pod=default/load-node-c-32 uid=d8cfe2d6-5ede-4828-9c16-470cc9e3d894
      cid=load-node-c-32-123 if=eth0 node=node-c
    - 6 allocated vxlan-tunnel-addr-node-c 1798558763632988285 type=vxlanTunnelAddress
      since=2026-12-29T15:39:23Z if=allod-vxlan node=node-c nodeuid=f3ce5f55-cbbe-45ff-81b6-00390d50bb9d
    - 7 allocated k8s-pod-network.load-node-c-31-121 1798558807158309165 type=workload
      since=2026-12-29T15:40:07Z net=k8s-pod-network pod=default/load-node-c-31 uid=53a243ef-cfa2-4f19-a0cd-5e5bbc604379
      cid=load-node-c-31-121 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T15:39:36Z"
    generation: 5
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-64-216-120-29
    resourceVersion: "1446"
    uid: 70750356-6801-4191-88d2-d1beb84c99ce
  spec:
    affinity: host:node-c
    cidr: 10.64.216.120/29
    claimedAt: "2026-12-29T15:39:36.30354358Z"
    format: 1
    queue: 2-7,0
    sequence: 1798558793970125708
    slots:
    - 1 cooling - 1798558793970125708 type=workload released=2026-12-29T15:40:18.775778327Z
      last=k8s-pod-network.load-node-c-25-100 net=k8s-pod-network pod=default/load-node-c-25
      uid=fb35bddb-ae35-4c99-bd78-cb9d6315d016 cid=load-node-c-25-100 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T15:39:17Z"
    generation: 42
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: cooling
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: 10-64-30-128-29
    resourceVersion: "1447"
    uid: d50272c2-d74e-4bfb-a9fc-57f13548ec18
  spec:
    affinity: host:node-b
    cidr: 10.64.30.128/29
    claimedAt: "2026-12-29T15:39:17.19315411Z"
    format: 1
    queue: ""
    sequence: 1798558809130443288
    slots:
    - 0 allocated k8s-pod-network.steady-node-b-2 1798558757220518051 type=workload
      since=2026-12-29T15:39:17Z net=k8s-pod-network pod=default/steady-node-b uid=cb0bf189-48ea-4155-8239-abd32da725b5
      cid=steady-node-b-2 if=eth0 node=node-b
    - 1 allocated k8s-pod-network.load-node-b-28-110 1798558799026065954 type=workload
      since=2026-12-29T15:39:59Z net=k8s-pod-network pod=default/load-node-b-28 uid=6533aa76-774f-4911-859d-66330da8f0a0
      cid=load-node-b-28-110 if=eth0 node=node-b
    - 2 allocated k8s-pod-network.load-node-b-29-112 1798558801103458350 type=workload
      since=2026-12-29T15:40:01Z net=k8s-pod-network pod=default/load-node-b-29 uid=a4798b9e-29f0-4f5b-9e35-4b397854093d
      cid=load-node-b-29-112 if=eth0 node=node-b
    - 3 cooling - 1798558793248587448 type=workload released=2026-12-29T15:40:18.850265089Z
      last=k8s-pod-network.load-node-b-25-98 net=k8s-pod-network pod=default/load-node-b-25
      uid=73022136-5efa-42d5-8b91-b812f455c3cc cid=load-node-b-25-98 if=eth0 node=node-b
    - 4 allocated k8s-pod-network.load-node-b-26-102 1798558795209619823 type=workload
      since=2026-12-29T15:39:55Z net=k8s-pod-network pod=default/load-node-b-26 uid=ec588479-8634-4c6c-bc9d-7a28a98c8b07
      cid=load-node-b-26-102 if=eth0 node=node-b
    - 5 allocated vxlan-tunnel-addr-node-b 1798558763541891425 type=vxlanTunnelAddress
      since=2026-12-29T15:39:23Z if=allod-vxlan node=node-b nodeuid=e8e5d478-c051-445d-8b6c-2fec9f3e7937
    - 6 allocated k8s-pod-network.load-node-b-32-122 1798558809130443288 type=workload
      since=2026-12-29T15:40:09Z net=k8s-pod-network pod=default/load-node-b-32 uid=6976417e-f5b2-4e2e-a543-cd93d891b494
      cid=load-node-b-32-122 if=eth0 node=node-b
    - 7 allocated k8s-pod-network.load-node-b-31-118 1798558806182891128 type=workload
      since=2026-12-29T15:40:06Z net=k8s-pod-network pod=default/load-node-b-31 uid=56c4452d-0b21-4403-8f42-1017fe7399a8
      cid=load-node-b-31-118 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T15:39:31Z"
    generation: 11
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      vm.ipam.allod.io/m7f2rd3jgd6o6kv7mr7qrgd5nzjg7tmsclh6hocif5lvzk2i7qua: ""
      vm.ipam.allod.io/nhnnshbnoybrnotrcqdo3q43sr6dco44khw3eo6cewotp3lodwoq: ""
    name: 10-64-30-136-29
    resourceVersion: "1354"
    uid: 0a262f72-577b-44ab-a9a2-6d6e341ada84
  spec:
    affinity: host:node-b
    cidr: 10.64.30.136/29
    claimedAt: "2026-12-29T15:39:31.630565459Z"
    format: 1
    queue: 4-7
    sequence: 1798558789922142785
    slots:
    - 0 allocated k8s-pod-network.default-stopped 1798558772484703560 type=vm since=2026-12-29T15:39:31Z
      net=k8s-pod-network pod=default/ if=eth0 vm=stopped vmi=5db5bec1-a3a7-4293-a2a6-7e0ad56077b3
      vmuid=65bba99e-7e2f-47c2-ad21-f9d7f5ac248c
    - 1 allocated k8s-pod-network.default-migrating 1798558774609455522 type=vm since=2026-12-29T15:39:33Z
      net=k8s-pod-network pod=default/virt-launcher-migrating-68lcf uid=41e3ec62-5020-4e32-b447-699b0cd01bb6
      cid=virt-launcher-migrating-68lcf-62 if=eth0 node=node-b vm=migrating vmi=f9cc959c-54d4-4390-a7fc-d980d8a33d6a
      vmuid=68e51ae1-ad09-4140-a689-2c534987d86b alt-net=k8s-pod-network alt-pod=default/virt-launcher-migrating-dtzpk
      alt-uid=4b5f02cb-7f1f-488b-8c34-01f2e985c10d alt-cid=virt-launcher-migrating-dtzpk-65
      alt-if=eth0 alt-node=node-a alt-vm=migrating alt-vmi=f9cc959c-54d4-4390-a7fc-d980d8a33d6a
      alt-vmuid=68e51ae1-ad09-4140-a689-2c534987d86b alt-migration=1bf627ff-01ea-4d80-bade-f2911f0922dc
    - 2 cooling - 1798558775899970037 type=workload released=2026-12-29T15:39:52.818193192Z
      last=k8s-pod-network.load-node-b-16-69 net=k8s-pod-network pod=default/load-node-b-16
      uid=ff8bb9d7-9950-4333-923f-1b09e99bd640 cid=load-node-b-16-69 if=eth0 node=node-b
    - 3 cooling - 1798558789922142785 type=workload released=2026-12-29T15:40:08.282208596Z
      last=k8s-pod-network.load-node-b-23-89 net=k8s-pod-network pod=default/load-node-b-23
      uid=79825169-a59a-44f1-8100-08b99b346098 cid=load-node-b-23-89 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T15:39:19Z"
    generation: 63
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: scarce
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: 10-65-0-0-27
    resourceVersion: "1451"
    uid: 0fc6ab5f-236c-4840-8328-d7ad65a8735d
  spec:
    affinity: host:node-c
    cidr: 10.65.0.0/27
    claimedAt: "2026-12-29T15:39:19.868440861Z"
    format: 1
    queue: 1,31,6,7,9,8,10-26
    sequence: 1798558817596014644
    slots:
    - 0 allocated k8s-pod-network.load-node-b-30-115 1798558803866177303 type=workload
      since=2026-12-29T15:40:03Z net=k8s-pod-network pod=default/load-node-b-30 uid=3e87fee4-bc9e-438e-9db8-1f806f8cede9
      cid=load-node-b-30-115 if=eth0 node=node-b
    - 2 allocated k8s-pod-network.load-node-a-30-120 1798558807163112083 type=workload
      since=2026-12-29T15:40:07Z net=k8s-pod-network pod=default/load-node-a-30 uid=eadd451b-035d-412b-a321-c38002f9cd3b
      cid=load-node-a-30-120 if=eth0 node=node-a
    - 3 allocated k8s-pod-network.load-node-c-30-117 1798558804588112066 type=workload
      since=2026-12-29T15:40:04Z net=k8s-pod-network pod=default/load-node-c-30 uid=98bcfcb8-93be-4354-ab2a-4689b46a0e2e
      cid=load-node-c-30-117 if=eth0 node=node-c
    - 4 allocated k8s-pod-network.load-node-b-33-128 1798558817596014644 type=workload
      since=2026-12-29T15:40:17Z net=k8s-pod-network pod=default/load-node-b-33 uid=2d86f03b-f54c-43f5-9da6-58d61190c04e
      cid=load-node-b-33-128 if=eth0 node=node-b
    - 5 allocated k8s-pod-network.load-node-c-33-127 1798558817340103066 type=workload
      since=2026-12-29T15:40:17Z net=k8s-pod-network pod=default/load-node-c-33 uid=6978b669-88a9-4042-851f-b2276974d96d
      cid=load-node-c-33-127 if=eth0 node=node-c
    - 27 cooling - 1798558793101519127 type=workload released=2026-12-29T15:40:19.064807826Z
      last=k8s-pod-network.load-node-a-24-97 net=k8s-pod-network pod=default/load-node-a-24
      uid=e3ca68c3-a876-46e9-8219-1fd37839d989 cid=load-node-a-24-97 if=eth0 node=node-a
    - 28 allocated k8s-pod-network.load-node-b-27-107 1798558797439038618 type=workload
      since=2026-12-29T15:39:57Z net=k8s-pod-network pod=default/load-node-b-27 uid=faceb6fc-9397-4ecc-8385-fa85f832ce18
      cid=load-node-b-27-107 if=eth0 node=node-b
    - 29 allocated k8s-pod-network.load-node-c-27-108 1798558797932591866 type=workload
      since=2026-12-29T15:39:57Z net=k8s-pod-network pod=default/load-node-c-27 uid=cd891fde-18c5-4be2-9a07-001904f5cda5
      cid=load-node-c-27-108 if=eth0 node=node-c
    - 30 allocated k8s-pod-network.load-node-a-27-109 1798558799064296262 type=workload
      since=2026-12-29T15:39:59Z net=k8s-pod-network pod=default/load-node-a-27 uid=3adc23a6-aa4e-437c-beba-39834d6ab86a
      cid=load-node-a-27-109 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T15:39:35Z"
    generation: 3
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: services
      ipam.allod.io/space: free
    name: 10-70-0-0-28
    resourceVersion: "855"
    uid: fd29fd64-1b24-42fe-be84-f0a4b4dc5313
  spec:
    affinity: virtual:load-balancer
    cidr: 10.70.0.0/28
    claimedAt: "2026-12-29T15:39:35.838926382Z"
    format: 1
    queue: 2-15
    sequence: 1798558776497238694
    slots:
    - 0 allocated lb-b16780e34be18ee5f57666cefa3b52505c2a6e601db9bfee1b8cb8e0c072a8ee
      1798558775928206574 type=loadBalancer since=2026-12-29T15:39:35Z pod=default/
      svc=web svcuid=1b17a64e-cccf-4464-9526-2c1ef0c6c018
    - 1 allocated lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
      1798558776497238694 type=loadBalancer since=2026-12-29T15:39:36Z pod=default/
      sharing=dns
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T15:39:51Z"
    generation: 3
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: lan
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-72-0-0-26
    resourceVersion: "1359"
    uid: 924e3804-7dbf-4009-b59b-3eb460c9e319
  spec:
    affinity: host:node-c
    cidr: 10.72.0.0/26
    claimedAt: "2026-12-29T15:39:51.644706579Z"
    format: 1
    queue: 0-19,21-62
    sequence: 1798558808516449137
    slots:
    - 20 allocated db.guest-1-93 1798558791802216681 type=workload since=2026-12-29T15:39:51Z
      net=db pod=default/guest-1 uid=b47627bd-b0c2-4848-88fe-a4842f2c270f cid=guest-1-93
      if=net1 node=node-c
    - 63 allocated dra.claim-of-trainer.0acfb21e-0f63-4eea-b6a6-ffdd4e91d2f6 1798558808516449137
      type=dra since=2026-12-29T15:40:08Z net=allod.io/lan pod=default/trainer uid=0acfb21e-0f63-4eea-b6a6-ffdd4e91d2f6
      if=0000:8a:00.0 node=node-c claim=trainer
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T15:40:09Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: lan
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-72-0-64-26
    resourceVersion: "1379"
    uid: 29b99290-8bf3-4ecf-9933-802d7a0c5b78
  spec:
    affinity: host:node-c
    cidr: 10.72.0.64/26
    claimedAt: "2026-12-29T15:40:09.279884189Z"
    format: 1
    queue: 1-63
    sequence: 1798558809539112817
    slots:
    - 0 allocated dra.claim-of-leaver.a671be3b-8f0c-4058-a394-359a226cd9cf 1798558809539112817
      type=dra since=2026-12-29T15:40:09Z net=allod.io/lan pod=default/leaver uid=a671be3b-8f0c-4058-a394-359a226cd9cf
      if=0000:8a:00.0 node=node-c claim=leaver
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T15:39:56Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: widened
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-75-0-0-26
    resourceVersion: "1205"
    uid: 4ba9b27c-4033-44c2-9d17-65fa9c995a3b
  spec:
    affinity: host:node-c
    cidr: 10.75.0.0/26
    claimedAt: "2026-12-29T15:39:56.81545677Z"
    format: 1
    queue: 1-63
    sequence: 1798558796960965488
    slots:
    - 0 allocated widened.guest-4-105 1798558796960965488 type=workload since=2026-12-29T15:39:56Z
      net=widened pod=default/guest-4 uid=062fdd07-1c3d-4a14-bc7f-3e884d2ab926 cid=guest-4-105
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T15:40:07Z"
    generation: 4
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: probed
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-76-0-0-28
    resourceVersion: "1351"
    uid: 3e684e3a-7772-48d7-8d16-0aa4f6c051ca
  spec:
    affinity: host:node-c
    cidr: 10.76.0.0/28
    claimedAt: "2026-12-29T15:40:07.088349021Z"
    format: 1
    queue: 0,1,4-15
    sequence: 1798558807890304524
    slots:
    - 2 allocated foreign.10.76.0.2 1798558807726372249 type=foreign since=2026-12-29T15:40:07Z
      net=probed mac=02:00:00:00:00:01 seenfrom=node-c
    - 3 allocated probed.guest-5-119 1798558807890304524 type=workload since=2026-12-29T15:40:07Z
      net=probed pod=default/guest-5 uid=bbdfabd2-a2ca-436c-8e31-eb69897b5086 cid=guest-5-119
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T15:39:17Z"
    generation: 41
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: full
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      vm.ipam.allod.io/nhnnshbnoybrnotrcqdo3q43sr6dco44khw3eo6cewotp3lodwoq: ""
    name: fd00-64--1e80-125
    resourceVersion: "1330"
    uid: 515f4ef2-3e14-42d8-a559-5d26afbe038b
  spec:
    affinity: host:node-b
    cidr: fd00:64::1e80/125
    claimedAt: "2026-12-29T15:39:17.266421917Z"
    format: 1
    queue: ""
    sequence: 1798558806307446506
    slots:
    - 0 allocated k8s-pod-network.steady-node-b-2 1798558757307076629 type=workload
      since=2026-12-29T15:39:17Z net=k8s-pod-network pod=default/steady-node-b uid=cb0bf189-48ea-4155-8239-abd32da725b5
      cid=steady-node-b-2 if=eth0 node=node-b
    - 1 allocated k8s-pod-network.load-node-b-27-107 1798558797541888225 type=workload
      since=2026-12-29T15:39:57Z net=k8s-pod-network pod=default/load-node-b-27 uid=faceb6fc-9397-4ecc-8385-fa85f832ce18
      cid=load-node-b-27-107 if=eth0 node=node-b
    - 2 allocated k8s-pod-network.load-node-b-28-110 1798558799068257148 type=workload
      since=2026-12-29T15:39:59Z net=k8s-pod-network pod=default/load-node-b-28 uid=6533aa76-774f-4911-859d-66330da8f0a0
      cid=load-node-b-28-110 if=eth0 node=node-b
    - 3 allocated k8s-pod-network.load-node-b-29-112 1798558801355118566 type=workload
      since=2026-12-29T15:40:01Z net=k8s-pod-network pod=default/load-node-b-29 uid=a4798b9e-29f0-4f5b-9e35-4b397854093d
      cid=load-node-b-29-112 if=eth0 node=node-b
    - 4 allocated k8s-pod-network.load-node-b-30-115 1798558803960755770 type=workload
      since=2026-12-29T15:40:03Z net=k8s-pod-network pod=default/load-node-b-30 uid=3e87fee4-bc9e-438e-9db8-1f806f8cede9
      cid=load-node-b-30-115 if=eth0 node=node-b
    - 5 allocated vxlan-v6-tunnel-addr-node-b 1798558763645524250 type=vxlanV6TunnelAddress
      since=2026-12-29T15:39:23Z if=allod-vxlan node=node-b nodeuid=e8e5d478-c051-445d-8b6c-2fec9f3e7937
    - 6 allocated k8s-pod-network.default-stopped 1798558772524046193 type=vm since=2026-12-29T15:39:31Z
      net=k8s-pod-network pod=default/ if=eth0 vm=stopped vmi=5db5bec1-a3a7-4293-a2a6-7e0ad56077b3
      vmuid=65bba99e-7e2f-47c2-ad21-f9d7f5ac248c
    - 7 allocated k8s-pod-network.load-node-b-31-118 1798558806307446506 type=workload
      since=2026-12-29T15:40:06Z net=k8s-pod-network pod=default/load-node-b-31 uid=56c4452d-0b21-4403-8f42-1017fe7399a8
      cid=load-node-b-31-118 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T15:39:25Z"
    generation: 29
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      vm.ipam.allod.io/m7f2rd3jgd6o6kv7mr7qrgd5nzjg7tmsclh6hocif5lvzk2i7qua: ""
    name: fd00-64--1e88-125
    resourceVersion: "1449"
    uid: 92894358-1ce9-4790-9189-3acc43bdb5fc
  spec:
    affinity: host:node-b
    cidr: fd00:64::1e88/125
    claimedAt: "2026-12-29T15:39:25.282884487Z"
    format: 1
    queue: 0,2,3
    sequence: 1798558817662693325
    slots:
    - 1 cooling - 1798558793383524914 type=workload released=2026-12-29T15:40:18.985344872Z
      last=k8s-pod-network.load-node-b-25-98 net=k8s-pod-network pod=default/load-node-b-25
      uid=73022136-5efa-42d5-8b91-b812f455c3cc cid=load-node-b-25-98 if=eth0 node=node-b
    - 4 allocated k8s-pod-network.default-migrating 1798558774492092721 type=vm since=2026-12-29T15:39:33Z
      net=k8s-pod-network pod=default/virt-launcher-migrating-68lcf uid=41e3ec62-5020-4e32-b447-699b0cd01bb6
      cid=virt-launcher-migrating-68lcf-62 if=eth0 node=node-b vm=migrating vmi=f9cc959c-54d4-4390-a7fc-d980d8a33d6a
      vmuid=68e51ae1-ad09-4140-a689-2c534987d86b alt-net=k8s-pod-network alt-pod=default/virt-launcher-migrating-dtzpk
      alt-uid=4b5f02cb-7f1f-488b-8c34-01f2e985c10d alt-cid=virt-launcher-migrating-dtzpk-65
      alt-if=eth0 alt-node=node-a alt-vm=migrating alt-vmi=f9cc959c-54d4-4390-a7fc-d980d8a33d6a
      alt-vmuid=68e51ae1-ad09-4140-a689-2c534987d86b alt-migration=1bf627ff-01ea-4d80-bade-f2911f0922dc
    - 5 allocated k8s-pod-network.load-node-b-26-102 1798558795332810332 type=workload
      since=2026-12-29T15:39:55Z net=k8s-pod-network pod=default/load-node-b-26 uid=ec588479-8634-4c6c-bc9d-7a28a98c8b07
      cid=load-node-b-26-102 if=eth0 node=node-b
    - 6 allocated k8s-pod-network.load-node-b-32-122 1798558809279321334 type=workload
      since=2026-12-29T15:40:09Z net=k8s-pod-network pod=default/load-node-b-32 uid=6976417e-f5b2-4e2e-a543-cd93d891b494
      cid=load-node-b-32-122 if=eth0 node=node-b
    - 7 allocated k8s-pod-network.load-node-b-33-128 1798558817662693325 type=workload
      since=2026-12-29T15:40:17Z net=k8s-pod-network pod=default/load-node-b-33 uid=2d86f03b-f54c-43f5-9da6-58d61190c04e
      cid=load-node-b-33-128 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T15:39:16Z"
    generation: 40
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: cooling
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      pod.ipam.allod.io/oihukwhxgv7pgz4wafvact23kmovhp54qcqtzjr7wkaibx2e26wa: ""
    name: fd00-64--9f78-125
    resourceVersion: "1421"
    uid: 8b8166f9-e1ea-4e94-a97e-84baaad245a0
  spec:
    affinity: host:node-a
    cidr: fd00:64::9f78/125
    claimedAt: "2026-12-29T15:39:16.088572004Z"
    format: 1
    queue: ""
    sequence: 1798558812199471733
    slots:
    - 0 allocated k8s-pod-network.steady-node-a-1 1798558756110860027 type=workload
      since=2026-12-29T15:39:16Z net=k8s-pod-network pod=default/steady-node-a uid=f639c6e9-f009-4aa5-956d-9e0063fe5ef2
      cid=steady-node-a-1 if=eth0 node=node-a
    - 1 allocated k8s-pod-network.load-node-a-27-109 1798558799159674399 type=workload
      since=2026-12-29T15:39:59Z net=k8s-pod-network pod=default/load-node-a-27 uid=3adc23a6-aa4e-437c-beba-39834d6ab86a
      cid=load-node-a-27-109 if=eth0 node=node-a
    - 2 allocated k8s-pod-network.load-node-a-28-113 1798558801939658597 type=workload
      since=2026-12-29T15:40:01Z net=k8s-pod-network pod=default/load-node-a-28 uid=d95b0cd8-5dd3-4661-82a4-ca27c2b6b56a
      cid=load-node-a-28-113 if=eth0 node=node-a
    - 3 allocated claim/default/camera 1798558769452380265 type=sticky since=2026-12-29T15:39:29Z
      net=k8s-pod-network pod=default/runs uid=520551eb-2b1c-4ab9-bd6d-65ff40094130
      cid=runs-49 if=eth0 node=node-a keeper=IPAMClaim.k8s.cni.cncf.io/camera
    - 4 allocated k8s-pod-network.load-node-a-31-125 1798558810249386516 type=workload
      since=2026-12-29T15:40:10Z net=k8s-pod-network pod=default/load-node-a-31 uid=54109597-d1c9-4286-af26-6ba1f5ce432d
      cid=load-node-a-31-125 if=eth0 node=node-a
    - 5 allocated vxlan-v6-tunnel-addr-node-a 1798558763602949005 type=vxlanV6TunnelAddress
      since=2026-12-29T15:39:23Z if=allod-vxlan node=node-a nodeuid=40e00a01-0866-4c4d-91a3-3c9ccba62e25
    - 6 cooling - 1798558812199471733 type=workload released=2026-12-29T15:40:15.343217802Z
      last=k8s-pod-network.bait-12-126 net=k8s-pod-network pod=default/bait-12 uid=5abe2283-8873-4749-be20-b1abd44498c6
      cid=bait-12-126 if=eth0 node=node-a
    - 7 allocated k8s-pod-network.load-node-a-30-120 1798558807351804666 type=workload
      since=2026-12-29T15:40:07Z net=k8s-pod-network pod=default/load-node-a-30 uid=eadd451b-035d-412b-a321-c38002f9cd3b
      cid=load-node-a-30-120 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T15:39:25Z"
    generation: 32
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: cooling
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      pod.ipam.allod.io/vv76lw7c3s3zieddj2xmn6n2k4dknypchnn7gcg4djyxs4mzjvva: ""
      pod.ipam.allod.io/xcfs7zypaxxfdv6pvokxalnn35wnkrjff4b2qijg73lg7sgdbo4a: ""
      pod.ipam.allod.io/yfcc2fenwngdgaor7ujirvotdcpprjctykon2yc6xbomzdqjywaq: ""
    name: fd00-64--9f80-125
    resourceVersion: "1454"
    uid: 7a9d0ee5-59b4-4de2-b756-cc848033a773
  spec:
    affinity: host:node-a
    cidr: fd00:64::9f80/125
    claimedAt: "2026-12-29T15:39:25.416169623Z"
    format: 1
    queue: ""
    sequence: 1798558817700454233
    slots:
    - 0 allocated k8s-pod-network.load-node-a-25-101 1798558795252769846 type=workload
      since=2026-12-29T15:39:55Z net=k8s-pod-network pod=default/load-node-a-25 uid=503db263-dfe2-43f8-badd-30323f148cc3
      cid=load-node-a-25-101 if=eth0 node=node-a
    - 1 allocated k8s-pod-network.load-node-a-32-129 1798558817700454233 type=workload
      since=2026-12-29T15:40:17Z net=k8s-pod-network pod=default/load-node-a-32 uid=faeaea8a-4037-4bf3-92d6-e9c494832ba7
      cid=load-node-a-32-129 if=eth0 node=node-a
    - 2 allocated k8s-pod-network.load-node-a-26-106 1798558797128085521 type=workload
      since=2026-12-29T15:39:57Z net=k8s-pod-network pod=default/load-node-a-26 uid=bfe914a6-a407-4c2e-8dd0-9fd9e61506c7
      cid=load-node-a-26-106 if=eth0 node=node-a
    - 3 allocated default.db-0 1798558767445320651 type=sticky since=2026-12-29T15:39:26Z
      net=k8s-pod-network pod=default/db-0 uid=0dd686bf-5817-4bf6-9abe-d2f0965ad3ca
      cid=db-0-43 if=eth0 node=node-b keeper=StatefulSet.apps/db retention=Retain
    - 4 allocated default.db-1 1798558768890772737 type=sticky since=2026-12-29T15:39:28Z
      net=k8s-pod-network pod=default/db-1 uid=899bbd59-5452-4af5-b9c6-651bf907aa00
      if=eth0 keeper=StatefulSet.apps/db retention=Retain
    - 5 allocated k8s-pod-network.load-node-a-29-116 1798558804635490688 type=workload
      since=2026-12-29T15:40:04Z net=k8s-pod-network pod=default/load-node-a-29 uid=1e84527f-5614-4dac-85aa-d7033d05e57d
      cid=load-node-a-29-116 if=eth0 node=node-a
    - 6 allocated claim/default/printer 1798558770847094439 type=sticky since=2026-12-29T15:39:30Z
      net=k8s-pod-network pod=default/ends uid=5b39e09d-111f-4eb5-bdaf-80731abc0818
      if=eth0 keeper=IPAMClaim.k8s.cni.cncf.io/printer
    - 7 cooling - 1798558793174684912 type=workload released=2026-12-29T15:40:19.226209325Z
      last=k8s-pod-network.load-node-a-24-97 net=k8s-pod-network pod=default/load-node-a-24
      uid=e3ca68c3-a876-46e9-8219-1fd37839d989 cid=load-node-a-24-97 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T15:39:19Z"
    generation: 43
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: full
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: fd00-64--d870-125
    resourceVersion: "1384"
    uid: 2d9e6440-a559-4c77-a296-c1d1a7220348
  spec:
    affinity: host:node-c
    cidr: fd00:64::d870/125
    claimedAt: "2026-12-29T15:39:19.021874668Z"
    format: 1
    queue: ""
    sequence: 1798558809860407447
    slots:
    - 0 allocated k8s-pod-network.steady-node-c-3 1798558759069429790 type=workload
      since=2026-12-29T15:39:19Z net=k8s-pod-network pod=default/steady-node-c uid=ae3de23b-b84f-44bb-bbdc-802b01afc031
      cid=steady-node-c-3 if=eth0 node=node-c
    - 1 allocated k8s-pod-network.load-node-c-27-108 1798558798010315067 type=workload
      since=2026-12-29T15:39:58Z net=k8s-pod-network pod=default/load-node-c-27 uid=cd891fde-18c5-4be2-9a07-001904f5cda5
      cid=load-node-c-27-108 if=eth0 node=node-c
    - 2 allocated k8s-pod-network.load-node-c-28-111 1798558799438127594 type=workload
      since=2026-12-29T15:39:59Z net=k8s-pod-network pod=default/load-node-c-28 uid=33e36466-3ad3-43b2-af18-b7ebf823d81d
      cid=load-node-c-28-111 if=eth0 node=node-c
    - 3 allocated k8s-pod-network.load-node-c-29-114 1798558801949171013 type=workload
      since=2026-12-29T15:40:01Z net=k8s-pod-network pod=default/load-node-c-29 uid=1aeb114b-1c09-4730-8791-df388234784a
      cid=load-node-c-29-114 if=eth0 node=node-c
    - 4 allocated k8s-pod-network.load-node-c-31-121 1798558807340225783 type=workload
      since=2026-12-29T15:40:07Z net=k8s-pod-network pod=default/load-node-c-31 uid=53a243ef-cfa2-4f19-a0cd-5e5bbc604379
      cid=load-node-c-31-121 if=eth0 node=node-c
    - 5 allocated k8s-pod-network.load-node-c-32-123 1798558809860407447 type=workload
      since=2026-12-29T15:40:09Z net=k8s-pod-network pod=default/load-node-c-32 uid=d8cfe2d6-5ede-4828-9c16-470cc9e3d894
      cid=load-node-c-32-123 if=eth0 node=node-c
    - 6 allocated vxlan-v6-tunnel-addr-node-c 1798558763871371866 type=vxlanV6TunnelAddress
      since=2026-12-29T15:39:23Z if=allod-vxlan node=node-c nodeuid=f3ce5f55-cbbe-45ff-81b6-00390d50bb9d
    - 7 allocated k8s-pod-network.load-node-c-30-117 1798558804702821492 type=workload
      since=2026-12-29T15:40:04Z net=k8s-pod-network pod=default/load-node-c-30 uid=98bcfcb8-93be-4354-ab2a-4689b46a0e2e
      cid=load-node-c-30-117 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-29T15:39:25Z"
    generation: 21
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: fd00-64--d878-125
    resourceVersion: "1448"
    uid: 5a18834f-e006-49b1-8f6a-dda06ef47e42
  spec:
    affinity: host:node-c
    cidr: fd00:64::d878/125
    claimedAt: "2026-12-29T15:39:25.500834134Z"
    format: 1
    queue: 3-7
    sequence: 1798558817424407708
    slots:
    - 0 cooling - 1798558794063559388 type=workload released=2026-12-29T15:40:18.892462805Z
      last=k8s-pod-network.load-node-c-25-100 net=k8s-pod-network pod=default/load-node-c-25
      uid=fb35bddb-ae35-4c99-bd78-cb9d6315d016 cid=load-node-c-25-100 if=eth0 node=node-c
    - 1 allocated k8s-pod-network.load-node-c-33-127 1798558817424407708 type=workload
      since=2026-12-29T15:40:17Z net=k8s-pod-network pod=default/load-node-c-33 uid=6978b669-88a9-4042-851f-b2276974d96d
      cid=load-node-c-33-127 if=eth0 node=node-c
    - 2 allocated k8s-pod-network.load-node-c-26-104 1798558795999361844 type=workload
      since=2026-12-29T15:39:55Z net=k8s-pod-network pod=default/load-node-c-26 uid=d1b643b8-dc72-45fb-b08a-8a419908c65b
      cid=load-node-c-26-104 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMConfiguration
  metadata:
    creationTimestamp: "2026-12-29T15:39:14Z"
    generation: 2
    name: default
    resourceVersion: "463"
    uid: 4708bc69-147b-4fcf-9d15-9fccd03e4b40
  spec:
    autoAllocateBlocks: true
    kubeVirtVMAddressPersistence: Enabled
    leakGracePeriod: 1ms
    nodeNetwork: Enabled
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2026-12-29T15:39:33Z"
    generation: 1
    name: k8s-pod-network.default-migrating
    resourceVersion: "770"
    uid: e42ffeb5-d5fa-4629-ba11-0616299b9963
  spec:
    addresses:
    - 10.64.30.137
    - fd00:64::1e8c
    handle: k8s-pod-network.default-migrating
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2026-12-29T15:39:31Z"
    generation: 1
    name: k8s-pod-network.default-stopped
    resourceVersion: "721"
    uid: 66af17a3-0286-4c5b-a73f-23be1209e53e
  spec:
    addresses:
    - 10.64.30.136
    - fd00:64::1e86
    handle: k8s-pod-network.default-stopped
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2026-12-29T15:39:36Z"
    generation: 1
    name: lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
    resourceVersion: "846"
    uid: 930eb895-61a2-48a6-9091-d969174d0aef
  spec:
    addresses:
    - 10.70.0.1
    handle: lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2026-12-29T15:39:35Z"
    generation: 1
    name: lb-b16780e34be18ee5f57666cefa3b52505c2a6e601db9bfee1b8cb8e0c072a8ee
    resourceVersion: "827"
    uid: f49fbb48-30eb-4cb8-9efa-432426623a38
  spec:
    addresses:
    - 10.70.0.0
    handle: lb-b16780e34be18ee5f57666cefa3b52505c2a6e601db9bfee1b8cb8e0c072a8ee
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T15:39:38Z"
    finalizers:
    - ipam.allod.io/address-space-pool
    generation: 1
    name: blue
    resourceVersion: "953"
    uid: 1e2a49f1-4795-4c1a-9ffd-25e93a50fed0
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
    - lastTransitionTime: "2026-12-29T15:39:41Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T15:39:43Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T15:39:43Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T15:39:43Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 1e2a49f1-4795-4c1a-9ffd-25e93a50fed0
    requiredFeatures:
    - AddressSpaces
    reserved: "17"
    state: OK
    tunnel: none
    used: 0/239
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T15:39:14Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: default-v4
    resourceVersion: "458"
    uid: d69425b9-2a3b-4158-b267-3ea1c4332c24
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
    - lastTransitionTime: "2026-12-29T15:39:14Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T15:39:15Z"
      message: the pool has free IP addresses
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T15:39:15Z"
      message: the pool overlaps no other pool
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T15:39:15Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "yes"
    observedUID: d69425b9-2a3b-4158-b267-3ea1c4332c24
    reserved: "1"
    state: OK
    tunnel: VXLAN
    used: 6/65535
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T15:39:14Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: default-v6
    resourceVersion: "510"
    uid: d4923775-1fd7-44dc-b7a7-d51044fefa23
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
    allocated: "15"
    available: "65520"
    capacity: "65536"
    conditions:
    - lastTransitionTime: "2026-12-29T15:39:14Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T15:39:15Z"
      message: the pool has free IP addresses
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T15:39:15Z"
      message: the pool overlaps no other pool
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T15:39:15Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "yes"
    observedUID: d4923775-1fd7-44dc-b7a7-d51044fefa23
    reserved: "1"
    state: OK
    tunnel: VXLAN
    used: 15/65535
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T15:39:38Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: lan
    resourceVersion: "960"
    uid: 771837ab-05cb-4b31-98b0-470b907f17fe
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
    - lastTransitionTime: "2026-12-29T15:39:42Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T15:39:43Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T15:39:43Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T15:39:43Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 771837ab-05cb-4b31-98b0-470b907f17fe
    requiredFeatures:
    - Ranges
    reserved: "251"
    state: OK
    tunnel: none
    used: 0/5
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T15:39:38Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: probed
    resourceVersion: "967"
    uid: 5b4dc44e-483e-457c-8cee-6ea242a8a138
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
    - lastTransitionTime: "2026-12-29T15:39:42Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T15:39:44Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T15:39:44Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T15:39:44Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 5b4dc44e-483e-457c-8cee-6ea242a8a138
    reserved: "1"
    state: OK
    tunnel: none
    used: 0/15
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T15:39:39Z"
    finalizers:
    - ipam.allod.io/address-space-pool
    generation: 1
    name: red
    resourceVersion: "971"
    uid: 7b6b97fa-49b2-4702-89e1-bff61c5bcbce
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
    - lastTransitionTime: "2026-12-29T15:39:42Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T15:39:44Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T15:39:44Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T15:39:44Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 7b6b97fa-49b2-4702-89e1-bff61c5bcbce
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
      ipam.allod.io/fence: "1423"
    creationTimestamp: "2026-12-29T15:39:38Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: refused
    resourceVersion: "1426"
    uid: d8295ff4-aa12-4a14-b035-9f7cad9a357b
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
    - lastTransitionTime: "2026-12-29T15:39:44Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T15:39:44Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T15:39:44Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    - lastTransitionTime: "2026-12-29T15:39:42Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T15:40:04Z"
      message: 10.98.0.0/15 would overlap pool spare (10.99.0.0/24); retire that pool,
        or set spec.cidr back to 10.98.0.0/24
      observedGeneration: 2
      reason: CIDROverlap
      status: "True"
      type: EditPending
    cooling: "0"
    nat: "no"
    observedUID: d8295ff4-aa12-4a14-b035-9f7cad9a357b
    reserved: "1"
    state: EditPending
    tunnel: none
    used: 0/255
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T15:39:14Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: scarce
    resourceVersion: "1420"
    uid: 40675d8e-7087-4772-9987-da1bf5589242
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
    allocated: "7"
    available: "24"
    capacity: "32"
    conditions:
    - lastTransitionTime: "2026-12-29T15:39:14Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T15:39:15Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T15:39:15Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T15:39:15Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 40675d8e-7087-4772-9987-da1bf5589242
    reserved: "1"
    state: OK
    tunnel: none
    used: 7/31
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T15:39:19Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: services
    resourceVersion: "461"
    uid: 7c0b6a42-5cf0-4192-b20a-0d758727f75a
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
    - lastTransitionTime: "2026-12-29T15:39:20Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T15:39:22Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T15:39:22Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T15:39:22Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 7c0b6a42-5cf0-4192-b20a-0d758727f75a
    reserved: "0"
    state: OK
    tunnel: none
    used: 0/16
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T15:39:14Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 4
    name: spare
    resourceVersion: "1428"
    uid: 10cdac01-3c6e-474b-8e53-6bf02b3b9c66
  spec:
    allowedUses:
    - Workload
    - Tunnel
    assignmentMode: Manual
    blockSize: 26
    cidr: 10.99.0.0/24
    gateway: 10.99.0.1
    ipipMode: Never
    nodeSelector: n=49
    vxlanMode: Never
  status:
    activeCIDR: 10.99.0.0/24
    activeGeneration: 4
    activeSpec: '{"cidr":"10.99.0.0/24","blockSize":26,"gateway":"10.99.0.1","nodeSelector":"n=49","allowedUses":["Workload","Tunnel"],"assignmentMode":"Manual","ipipMode":"Never","vxlanMode":"Never"}'
    allocated: "0"
    available: "255"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2026-12-29T15:39:14Z"
      message: the pool hands out addresses
      observedGeneration: 4
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T15:39:15Z"
      message: the pool has free IP addresses
      observedGeneration: 4
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T15:39:15Z"
      message: the pool overlaps no other pool
      observedGeneration: 4
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T15:39:15Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 4
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 10cdac01-3c6e-474b-8e53-6bf02b3b9c66
    reserved: "1"
    state: OK
    tunnel: none
    used: 0/255
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-29T15:39:38Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: widened
    resourceVersion: "1282"
    uid: 1f9bcef2-ce5f-49a4-8a52-02fd6fb3be06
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
    - lastTransitionTime: "2026-12-29T15:39:43Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-29T15:39:45Z"
      message: the pool has free IP addresses
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-29T15:39:45Z"
      message: the pool overlaps no other pool
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-29T15:39:45Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    formerCIDRs:
    - 10.75.0.0/25
    nat: "no"
    observedUID: 1f9bcef2-ce5f-49a4-8a52-02fd6fb3be06
    reserved: "2"
    state: OK
    tunnel: none
    used: 1/254
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2026-12-29T15:39:41Z"
    generation: 1
    name: allod-ranges-blue
    resourceVersion: "920"
    uid: 2c03450e-43c4-4e7e-8831-ea4c11d09d8f
  spec:
    reservedCIDRs:
    - 10.73.0.0/24
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2026-12-29T15:39:41Z"
    generation: 1
    name: allod-ranges-lan
    resourceVersion: "927"
    uid: 4f62e213-cac3-44c7-8a82-a01a7b651351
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
    creationTimestamp: "2026-12-29T15:39:42Z"
    generation: 1
    name: allod-ranges-red
    resourceVersion: "938"
    uid: a83f572a-1c8f-4607-9843-5b65ba5534a2
  spec:
    reservedCIDRs:
    - 10.73.0.0/24
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2026-12-29T15:39:38Z"
    generation: 1
    name: in-blue
    resourceVersion: "893"
    uid: a6fbcbeb-b999-49f6-9c93-b04241a64335
  spec:
    addressSpace: blue
    reservedCIDRs:
    - 10.73.0.240/28
- apiVersion: ipam.allod.io/v1alpha1
  kind: NodeReport
  metadata:
    creationTimestamp: "2026-12-29T15:39:16Z"
    generation: 3
    name: node-a
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-a
      uid: 40e00a01-0866-4c4d-91a3-3c9ccba62e25
    resourceVersion: "524"
    uid: f44bfce9-96ae-4151-a2d3-be316c4a1f7d
  status:
    cni:
      config: '{"name":"k8s-pod-network","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"datastore":{"kubeconfig":"/run/allod-test/6065-172089/node-a/allod.d/kubeconfig","type":"kubernetes"},"families":["IPv4","IPv6"],"readyFile":"/run/allod-test/6065-172089/node-a/ready","type":"allod"}},{"type":"portmap"}]}'
      file: /run/allod-test/6065-172089/node-a/10-allod.conflist
    conditions:
    - lastTransitionTime: "2026-12-29T15:39:15Z"
      message: ""
      reason: OK
      status: "True"
      type: AgentHealthy
    - lastTransitionTime: "2026-12-29T15:39:15Z"
      message: The agent has checked only the files, because no container runtime
        has answered.
      reason: OK
      status: "True"
      type: CNIConfigured
    - lastTransitionTime: "2026-12-29T15:39:15Z"
      message: ""
      reason: OK
      status: "True"
      type: SettingsValid
    - lastTransitionTime: "2026-12-29T15:39:25Z"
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
    version: "62874386"
- apiVersion: ipam.allod.io/v1alpha1
  kind: NodeReport
  metadata:
    creationTimestamp: "2026-12-29T15:39:17Z"
    generation: 3
    name: node-b
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-b
      uid: e8e5d478-c051-445d-8b6c-2fec9f3e7937
    resourceVersion: "511"
    uid: 062065ee-fbee-46ff-a920-323f46d04eb1
  status:
    cni:
      config: '{"name":"k8s-pod-network","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"datastore":{"kubeconfig":"/run/allod-test/6065-172089/node-b/allod.d/kubeconfig","type":"kubernetes"},"families":["IPv4","IPv6"],"readyFile":"/run/allod-test/6065-172089/node-b/ready","type":"allod"}},{"type":"portmap"}]}'
      file: /run/allod-test/6065-172089/node-b/10-allod.conflist
    conditions:
    - lastTransitionTime: "2026-12-29T15:39:17Z"
      message: ""
      reason: OK
      status: "True"
      type: AgentHealthy
    - lastTransitionTime: "2026-12-29T15:39:17Z"
      message: The agent has checked only the files, because no container runtime
        has answered.
      reason: OK
      status: "True"
      type: CNIConfigured
    - lastTransitionTime: "2026-12-29T15:39:17Z"
      message: ""
      reason: OK
      status: "True"
      type: SettingsValid
    - lastTransitionTime: "2026-12-29T15:39:25Z"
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
    version: "62874386"
- apiVersion: ipam.allod.io/v1alpha1
  kind: NodeReport
  metadata:
    creationTimestamp: "2026-12-29T15:39:18Z"
    generation: 5
    name: node-c
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-c
      uid: f3ce5f55-cbbe-45ff-81b6-00390d50bb9d
    resourceVersion: "903"
    uid: 107689df-4f01-497e-b22d-969f517c47d3
  status:
    cni:
      config: '{"name":"k8s-pod-network","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"datastore":{"kubeconfig":"/run/allod-test/6065-172089/node-c/allod.d/kubeconfig","type":"kubernetes"},"families":["IPv4","IPv6"],"readyFile":"/run/allod-test/6065-172089/node-c/ready","type":"allod"}},{"type":"portmap"}]}'
      file: /run/allod-test/6065-172089/node-c/10-allod.conflist
    conditions:
    - lastTransitionTime: "2026-12-29T15:39:18Z"
      message: ""
      reason: OK
      status: "True"
      type: AgentHealthy
    - lastTransitionTime: "2026-12-29T15:39:18Z"
      message: The agent has checked only the files, because no container runtime
        has answered.
      reason: OK
      status: "True"
      type: CNIConfigured
    - lastTransitionTime: "2026-12-29T15:39:18Z"
      message: ""
      reason: OK
      status: "True"
      type: SettingsValid
    - lastTransitionTime: "2026-12-29T15:39:25Z"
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
    version: "62874386"
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    annotations:
      ipam.allod.io/mtu-follows-path: "true"
    creationTimestamp: "2026-12-29T15:39:24Z"
    generation: 1
    name: node-a
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-a
      uid: 40e00a01-0866-4c4d-91a3-3c9ccba62e25
    resourceVersion: "477"
    uid: a0827ca5-37b7-4f3f-9ecc-7c3e4b9a3132
  spec:
    mtu: 1450
    nodeUID: 40e00a01-0866-4c4d-91a3-3c9ccba62e25
    tunnels:
    - vxlan
    - vxlan-v6
    underlayAddress: 192.0.2.11
    underlayNetwork: 192.0.2.0/24
    underlayV6Address: 2001:db8:1::11
    underlayV6Network: 2001:db8:1::/64
    vtepMAC: 66:05:3c:73:e5:7c
    vxlanTunnelAddress: 10.64.159.125
    vxlanV6TunnelAddress: fd00:64::9f7d
  status:
    conditions:
    - lastTransitionTime: "2026-12-29T15:39:24Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    annotations:
      ipam.allod.io/mtu-follows-path: "true"
    creationTimestamp: "2026-12-29T15:39:24Z"
    generation: 3
    name: node-b
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-b
      uid: e8e5d478-c051-445d-8b6c-2fec9f3e7937
    resourceVersion: "594"
    uid: bc94e1c3-deaf-4e0d-9dfb-0e12cf72a7f9
  spec:
    hostRoutes:
    - addr: 10.64.159.128
      sequence: "1798558767496638469"
    - addr: fd00:64::9f83
      sequence: "1798558767445320651"
    mtu: 1450
    nodeUID: e8e5d478-c051-445d-8b6c-2fec9f3e7937
    tunnels:
    - vxlan
    - vxlan-v6
    underlayAddress: 192.0.2.12
    underlayNetwork: 192.0.2.0/24
    underlayV6Address: 2001:db8:1::12
    underlayV6Network: 2001:db8:1::/64
    vtepMAC: 66:76:b5:9d:90:b1
    vxlanTunnelAddress: 10.64.30.133
    vxlanV6TunnelAddress: fd00:64::1e85
  status:
    conditions:
    - lastTransitionTime: "2026-12-29T15:39:24Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    annotations:
      ipam.allod.io/mtu-follows-path: "true"
    creationTimestamp: "2026-12-29T15:39:24Z"
    generation: 1
    name: node-c
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-c
      uid: f3ce5f55-cbbe-45ff-81b6-00390d50bb9d
    resourceVersion: "484"
    uid: 7ad80606-8d29-4171-9646-07cb2d6524a9
  spec:
    mtu: 1450
    nodeUID: f3ce5f55-cbbe-45ff-81b6-00390d50bb9d
    tunnels:
    - vxlan
    - vxlan-v6
    underlayAddress: 192.0.2.13
    underlayNetwork: 192.0.2.0/24
    underlayV6Address: 2001:db8:1::13
    underlayV6Network: 2001:db8:1::/64
    vtepMAC: 66:81:f4:f9:52:ee
    vxlanTunnelAddress: 10.64.216.118
    vxlanV6TunnelAddress: fd00:64::d876
  status:
    conditions:
    - lastTransitionTime: "2026-12-29T15:39:24Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
kind: List
metadata:
  resourceVersion: ""
