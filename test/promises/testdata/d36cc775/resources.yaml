apiVersion: v1
items:
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:17Z"
    generation: 2
    labels:
      ipam.allod.io/address-space: blue
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: blue
    name: blue.node-c.10-73-0-0-24
    resourceVersion: "1021"
    uid: d0302c6b-fc22-4ac6-8821-66e92a13d7af
  spec:
    blockSequence: "1799087837398858589"
    cidr: 10.73.0.0/24
    name: node-c
    pool: blue
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:18Z"
    generation: 2
    labels:
      ipam.allod.io/address-space: red
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: red
    name: red.node-c.10-73-0-0-24
    resourceVersion: "1042"
    uid: 6323d966-c819-4974-9d07-3dca1be3a287
  spec:
    blockSequence: "1799087838061497675"
    cidr: 10.73.0.0/24
    name: node-c
    pool: red
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:17Z"
    generation: 4
    labels:
      ipam.allod.io/address-space: blue
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: blue
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
      vm.ipam.allod.io/it4o5gtbksrrv66qlxneirqi3x2i3yvtbqo7s4vrxvybpoft2ldq: ""
    name: blue.10-73-0-0-24
    resourceVersion: "1073"
    uid: db4c8d28-f553-447f-8073-7da2ae2cc8a6
  spec:
    affinity: host:node-c
    cidr: 10.73.0.0/24
    claimedAt: "2027-01-04T18:37:17.398856795Z"
    format: 1
    queue: 1,3-255
    sequence: 1799087839123449299
    slots:
    - 0 allocated blue.guest-2-78 1799087837573290240 type=workload since=2027-01-04T18:37:17Z
      net=blue pod=default/guest-2 uid=f18d113f-0544-4e7a-b4a9-c3ec8d73c48b cid=guest-2-78
      if=net1 node=node-c
    - 2 allocated blue.default-tenant 1799087839123449299 type=vm since=2027-01-04T18:37:19Z
      net=blue pod=default/virt-launcher-tenant-2lx7w uid=a92249c3-5b62-4f2c-ba7a-316276e704c3
      cid=virt-launcher-tenant-2lx7w-84 if=eth0 node=node-c vm=tenant vmi=b92161a0-0cc6-4be1-8d85-33915381211c
      vmuid=f9254b74-c966-4054-8938-871ae9060424
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:18Z"
    generation: 4
    labels:
      ipam.allod.io/address-space: red
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: red
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
      vm.ipam.allod.io/4kwjzz3xuuakvtbildkxhd4ibht7jdb6krr3kobwja6ydca4lfua: ""
    name: red.10-73-0-0-24
    resourceVersion: "1599"
    uid: 519f1617-2dd1-4131-a5aa-8a2b154834e3
  spec:
    affinity: host:node-c
    cidr: 10.73.0.0/24
    claimedAt: "2027-01-04T18:37:18.061495381Z"
    format: 1
    queue: 1,3-255
    sequence: 1799087858405050733
    slots:
    - 0 allocated red.guest-3-81 1799087838257225106 type=workload since=2027-01-04T18:37:18Z
      net=red pod=default/guest-3 uid=6628ec1a-db24-4c85-820c-7fdb11cc263d cid=guest-3-81
      if=net1 node=node-c
    - 2 allocated red-link.default-on-link 1799087858405050733 type=vm since=2027-01-04T18:37:38Z
      net=red-link pod=default/virt-launcher-on-link-xsfvj uid=9dafcb04-a239-4439-b6f7-e336c3dcb4cb
      cid=virt-launcher-on-link-xsfvj-141 if=eth0 node=node-c vm=on-link vmi=9b7d293f-4013-4bd3-87cc-2e934100a0e7
      vmuid=7f93ffe1-9ea6-40be-bfbf-aa0fd86453f8
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceHandle
  metadata:
    creationTimestamp: "2027-01-04T18:37:19Z"
    generation: 1
    labels:
      ipam.allod.io/address-space: blue
    name: blue.blue.default-tenant
    resourceVersion: "1068"
    uid: ddac01e0-ae5d-408a-8e4b-b119370ce02a
  spec:
    addresses:
    - 10.73.0.2
    handle: blue.default-tenant
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceHandle
  metadata:
    creationTimestamp: "2027-01-04T18:37:38Z"
    generation: 1
    labels:
      ipam.allod.io/address-space: red
    name: red.red-link.default-on-link
    resourceVersion: "1595"
    uid: 3c1ffb30-7e1a-403b-b3a9-1bb68ce63330
  spec:
    addresses:
    - 10.73.0.2
    handle: red-link.default-on-link
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:06Z"
    generation: 2
    labels:
      ipam.allod.io/owner: pwtomr3dij34vo6uqgt2i7mcfekasc7h7ir5aiqh3dd3s75ly3yq
      ipam.allod.io/pool: services
    name: load-balancer-10-70-0-0-28-gipeunwdpqurukrft6guc6n263ndgjl2qycncrqtoe37pk43fgyq
    resourceVersion: "758"
    uid: b10ccda2-8d00-4c2d-887f-39c7e763c7ed
  spec:
    blockSequence: "1799087826281636284"
    cidr: 10.70.0.0/28
    name: load-balancer
    pool: services
    state: confirmed
    type: virtual
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:36:58Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v4
    name: node-a.10-64-159-120-29
    resourceVersion: "335"
    uid: b988f1d1-534b-42ce-a981-183ec093801f
  spec:
    blockSequence: "1799087818139744123"
    cidr: 10.64.159.120/29
    name: node-a
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:03Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v4
    name: node-a.10-64-159-128-29
    resourceVersion: "536"
    uid: d5cbdef8-09c4-499d-9a16-52d9fe97a377
  spec:
    blockSequence: "1799087823082499842"
    cidr: 10.64.159.128/29
    name: node-a
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:00Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: scarce
    name: node-a.10-65-0-0-27
    resourceVersion: "392"
    uid: e6bafc63-ca33-4338-9e67-0d70f59c7d71
  spec:
    blockSequence: "1799087820388828131"
    cidr: 10.65.0.0/27
    name: node-a
    pool: scarce
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:36:58Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v6
    name: node-a.fd00-64--9f78-125
    resourceVersion: "339"
    uid: 0b3cea48-a250-4e31-a8e5-36457bce4fb6
  spec:
    blockSequence: "1799087818242086616"
    cidr: fd00:64::9f78/125
    name: node-a
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:02Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v6
    name: node-a.fd00-64--9f80-125
    resourceVersion: "488"
    uid: 796d1e55-e2ef-4f28-bf37-c25d2e94e0e4
  spec:
    blockSequence: "1799087822534952592"
    cidr: fd00:64::9f80/125
    name: node-a
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:44Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v6
    name: node-a.fd00-64--9f88-125
    resourceVersion: "1687"
    uid: afb08817-be5d-4f10-8e3e-9d204cc05c5e
  spec:
    blockSequence: "1799087864163696909"
    cidr: fd00:64::9f88/125
    name: node-a
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:36:59Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v4
    name: node-b.10-64-30-128-29
    resourceVersion: "351"
    uid: ce62ae62-0b37-43b7-84ba-c49b2bff3570
  spec:
    blockSequence: "1799087819125879128"
    cidr: 10.64.30.128/29
    name: node-b
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:04Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v4
    name: node-b.10-64-30-136-29
    resourceVersion: "646"
    uid: c66df57a-f45b-45e3-8439-3f82a7bbb997
  spec:
    blockSequence: "1799087824449318138"
    cidr: 10.64.30.136/29
    name: node-b
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:36:59Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v6
    name: node-b.fd00-64--1e80-125
    resourceVersion: "355"
    uid: 4d09431a-5609-426f-94d6-111c9f3413ff
  spec:
    blockSequence: "1799087819233015659"
    cidr: fd00:64::1e80/125
    name: node-b
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:02Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v6
    name: node-b.fd00-64--1e88-125
    resourceVersion: "513"
    uid: 3a81bce7-1748-47f5-8fd0-bf2d277336fc
  spec:
    blockSequence: "1799087822811499812"
    cidr: fd00:64::1e88/125
    name: node-b
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:00Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v4
    name: node-c.10-64-216-112-29
    resourceVersion: "364"
    uid: 657508a2-fd80-4687-8b39-34d74f0d56c3
  spec:
    blockSequence: "1799087820011223598"
    cidr: 10.64.216.112/29
    name: node-c
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:16Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: lan
    name: node-c.10-72-0-0-26
    resourceVersion: "999"
    uid: f21cfd99-def1-46c1-ab13-6f6dca0f9a49
  spec:
    blockSequence: "1799087836314531554"
    cidr: 10.72.0.0/26
    name: node-c
    pool: lan
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:38Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: lan
    name: node-c.10-72-0-64-26
    resourceVersion: "1626"
    uid: 4f7a13dc-cbf8-4868-9a04-9d789e8b9292
  spec:
    blockSequence: "1799087859050600778"
    cidr: 10.72.0.64/26
    name: node-c
    pool: lan
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:19Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: widened
    name: node-c.10-75-0-0-26
    resourceVersion: "1085"
    uid: de630c88-44a3-42e7-b062-7d28e6933b4b
  spec:
    blockSequence: "1799087839424026357"
    cidr: 10.75.0.0/26
    name: node-c
    pool: widened
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:33Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: probed
    name: node-c.10-76-0-0-28
    resourceVersion: "1475"
    uid: 2354d164-4f3f-429e-81a2-fbf5672ba282
  spec:
    blockSequence: "1799087853891357395"
    cidr: 10.76.0.0/28
    name: node-c
    pool: probed
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:32Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: shared
    name: node-c.10-77-0-128-26
    resourceVersion: "1430"
    uid: d0665e7a-846d-4257-9e7f-eb63f95d9af6
  spec:
    blockSequence: "1799087852584619250"
    cidr: 10.77.0.128/26
    name: node-c
    pool: shared
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:31Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: subnets
    name: node-c.10-78-0-128-26
    resourceVersion: "1407"
    uid: d4f65dbc-2639-4479-a008-cd56ea2de1ae
  spec:
    blockSequence: "1799087852064417168"
    cidr: 10.78.0.128/26
    name: node-c
    pool: subnets
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:37Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: office
    name: node-c.10-79-0-128-26
    resourceVersion: "1571"
    uid: 9cbf8627-c757-4853-bfa8-4bc0e3b26610
  spec:
    blockSequence: "1799087857483342768"
    cidr: 10.79.0.128/26
    name: node-c
    pool: office
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:00Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v6
    name: node-c.fd00-64--d870-125
    resourceVersion: "368"
    uid: e22388d3-241c-40be-83ea-ac56ac041994
  spec:
    blockSequence: "1799087820130369618"
    cidr: fd00:64::d870/125
    name: node-c
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-04T18:37:02Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v6
    name: node-c.fd00-64--d878-125
    resourceVersion: "496"
    uid: e63ba2f0-0430-4afe-982d-a72e782af099
  spec:
    blockSequence: "1799087822605096899"
    cidr: fd00:64::d878/125
    name: node-c
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:36:58Z"
    generation: 41
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: cooling
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      pod.ipam.allod.io/yfcc2fenwngdgaor7ujirvotdcpprjctykon2yc6xbomzdqjywaq: ""
    name: 10-64-159-120-29
    resourceVersion: "1701"
    uid: 6a3e979b-9045-4c8a-8a85-e0db13025428
  spec:
    affinity: host:node-a
    cidr: 10.64.159.120/29
    claimedAt: "2027-01-04T18:36:58.13974243Z"
    format: 1
    queue: ""
    sequence: 1799087859869521984
    slots:
    - 0 allocated k8s-pod-network.steady-node-a-1 1799087818222567754 type=workload
      since=2027-01-04T18:36:58Z net=k8s-pod-network pod=default/steady-node-a uid=c2eba8d1-f674-448d-b040-26a529d44470
      cid=steady-node-a-1 if=eth0 node=node-a
    - 1 cooling - 1799087846452760104 type=workload released=2027-01-04T18:37:43.346078436Z
      last=k8s-pod-network.load-node-a-28-104 net=k8s-pod-network pod=default/load-node-a-28
      uid=8a77ab22-e7cd-41e6-a377-cdb057abaf97 cid=load-node-a-28-104 if=eth0 node=node-a
    - 2 allocated vxlan-tunnel-addr-node-a 1799087821586340295 type=vxlanTunnelAddress
      since=2027-01-04T18:37:01Z if=allod-vxlan node=node-a nodeuid=8c1f6cfb-5f40-4d86-a72f-01bef620d320
    - 3 allocated k8s-pod-network.load-node-a-38-140 1799087857927130877 type=workload
      since=2027-01-04T18:37:37Z net=k8s-pod-network pod=default/load-node-a-38 uid=f8d0fc68-2931-4ab0-b09f-af28ecd73b43
      cid=load-node-a-38-140 if=eth0 node=node-a
    - 4 allocated k8s-pod-network.load-node-a-34-127 1799087853456108207 type=workload
      since=2027-01-04T18:37:33Z net=k8s-pod-network pod=default/load-node-a-34 uid=9ec09ac4-f3c1-4c0a-a675-77f5883176dc
      cid=load-node-a-34-127 if=eth0 node=node-a
    - 5 cooling - 1799087851194272610 type=workload released=2027-01-04T18:37:44.904727116Z
      last=k8s-pod-network.load-node-a-32-118 net=k8s-pod-network pod=default/load-node-a-32
      uid=ed7a9015-f774-4a3f-8960-d85cdae56919 cid=load-node-a-32-118 if=eth0 node=node-a
    - 6 allocated default.db-0 1799087823030719166 type=sticky since=2027-01-04T18:37:02Z
      net=k8s-pod-network pod=default/db-0 uid=3461a103-5c5f-41e0-907f-cd802b49a5cd
      cid=db-0-28 if=eth0 node=node-b keeper=StatefulSet.apps/db retention=Retain
    - 7 cooling - 1799087859869521984 type=workload released=2027-01-04T18:37:43.346081551Z
      last=k8s-pod-network.bait-1-146 net=k8s-pod-network pod=default/bait-1 uid=8f50827f-f96a-4851-a306-a7018f2c5bb6
      cid=bait-1-146 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:03Z"
    generation: 21
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      pod.ipam.allod.io/oihukwhxgv7pgz4wafvact23kmovhp54qcqtzjr7wkaibx2e26wa: ""
      pod.ipam.allod.io/vv76lw7c3s3zieddj2xmn6n2k4dknypchnn7gcg4djyxs4mzjvva: ""
      pod.ipam.allod.io/xcfs7zypaxxfdv6pvokxalnn35wnkrjff4b2qijg73lg7sgdbo4a: ""
    name: 10-64-159-128-29
    resourceVersion: "1679"
    uid: 44f73445-f38b-4978-9f7e-11f3e2c27fee
  spec:
    affinity: host:node-a
    cidr: 10.64.159.128/29
    claimedAt: "2027-01-04T18:37:03.08249873Z"
    format: 1
    queue: 7,0
    sequence: 1799087863918146597
    slots:
    - 1 allocated default.db-1 1799087823458476528 type=sticky since=2027-01-04T18:37:03Z
      net=k8s-pod-network pod=default/db-1 uid=eb7f447e-bbb3-4638-a576-354590d590ba
      if=eth0 keeper=StatefulSet.apps/db retention=Retain
    - 2 allocated claim/default/camera 1799087823676434890 type=sticky since=2027-01-04T18:37:03Z
      net=k8s-pod-network pod=default/runs uid=20f15ff8-9c2c-4c31-a2f4-13628fd9a443
      cid=runs-35 if=eth0 node=node-a keeper=IPAMClaim.k8s.cni.cncf.io/camera
    - 3 allocated claim/default/printer 1799087824142113978 type=sticky since=2027-01-04T18:37:03Z
      net=k8s-pod-network pod=default/ends uid=3c2ec9b2-9889-45e2-bc7e-c3ab22b0112f
      if=eth0 keeper=IPAMClaim.k8s.cni.cncf.io/printer
    - 4 allocated k8s-pod-network.load-node-a-35-130 1799087854371949435 type=workload
      since=2027-01-04T18:37:34Z net=k8s-pod-network pod=default/load-node-a-35 uid=6203e931-7e72-40c2-a566-164f8db4091d
      cid=load-node-a-35-130 if=eth0 node=node-a
    - 5 allocated k8s-pod-network.load-node-a-37-136 1799087856589043747 type=workload
      since=2027-01-04T18:37:36Z net=k8s-pod-network pod=default/load-node-a-37 uid=548fad81-d561-47ff-9326-1c11d5f76600
      cid=load-node-a-37-136 if=eth0 node=node-a
    - 6 allocated k8s-pod-network.load-node-a-40-147 1799087863918146597 type=workload
      since=2027-01-04T18:37:43Z net=k8s-pod-network pod=default/load-node-a-40 uid=ba132e3a-3d1b-43e2-b438-23dd079f902b
      cid=load-node-a-40-147 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:00Z"
    generation: 45
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: full
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-64-216-112-29
    resourceVersion: "1680"
    uid: 04a0d66b-a80f-4d08-953b-1a7ea6d00e2f
  spec:
    affinity: host:node-c
    cidr: 10.64.216.112/29
    claimedAt: "2027-01-04T18:37:00.011221514Z"
    format: 1
    queue: ""
    sequence: 1799087863913523514
    slots:
    - 0 allocated k8s-pod-network.steady-node-c-3 1799087820107300677 type=workload
      since=2027-01-04T18:37:00Z net=k8s-pod-network pod=default/steady-node-c uid=73a09968-ccfb-41e9-8f07-b2a32146cc07
      cid=steady-node-c-3 if=eth0 node=node-c
    - 1 allocated k8s-pod-network.load-node-c-41-149 1799087863913523514 type=workload
      since=2027-01-04T18:37:43Z net=k8s-pod-network pod=default/load-node-c-41 uid=153c7cd7-9a70-4251-a197-d823e8a70037
      cid=load-node-c-41-149 if=eth0 node=node-c
    - 2 allocated vxlan-tunnel-addr-node-c 1799087821670588403 type=vxlanTunnelAddress
      since=2027-01-04T18:37:01Z if=allod-vxlan node=node-c nodeuid=245d41e5-dd2c-4d5f-92e9-fd90c07ca68f
    - 3 allocated k8s-pod-network.load-node-c-38-134 1799087855974603705 type=workload
      since=2027-01-04T18:37:35Z net=k8s-pod-network pod=default/load-node-c-38 uid=c2076631-eeba-488d-b32f-64f96337a648
      cid=load-node-c-38-134 if=eth0 node=node-c
    - 4 allocated k8s-pod-network.load-node-c-40-143 1799087858655562035 type=workload
      since=2027-01-04T18:37:38Z net=k8s-pod-network pod=default/load-node-c-40 uid=6b8b37af-a820-4bf2-ad3b-559b5650773d
      cid=load-node-c-40-143 if=eth0 node=node-c
    - 5 allocated k8s-pod-network.load-node-c-35-126 1799087853327578910 type=workload
      since=2027-01-04T18:37:33Z net=k8s-pod-network pod=default/load-node-c-35 uid=7e4410e0-81c4-4877-9343-348599cd7da8
      cid=load-node-c-35-126 if=eth0 node=node-c
    - 6 allocated k8s-pod-network.load-node-c-34-121 1799087852424000315 type=workload
      since=2027-01-04T18:37:32Z net=k8s-pod-network pod=default/load-node-c-34 uid=9f4d6531-156c-4182-a6c9-55ca0eb4af88
      cid=load-node-c-34-121 if=eth0 node=node-c
    - 7 allocated k8s-pod-network.load-node-c-37-131 1799087854840832277 type=workload
      since=2027-01-04T18:37:34Z net=k8s-pod-network pod=default/load-node-c-37 uid=734fe801-8a98-478c-a477-4ab19b7b2065
      cid=load-node-c-37-131 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:36:59Z"
    generation: 44
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: cooling
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: 10-64-30-128-29
    resourceVersion: "1697"
    uid: 8628f21f-6d27-4242-8c72-8dceed45491b
  spec:
    affinity: host:node-b
    cidr: 10.64.30.128/29
    claimedAt: "2027-01-04T18:36:59.125877555Z"
    format: 1
    queue: ""
    sequence: 1799087857485475102
    slots:
    - 0 allocated k8s-pod-network.steady-node-b-2 1799087819212499799 type=workload
      since=2027-01-04T18:36:59Z net=k8s-pod-network pod=default/steady-node-b uid=cc3d8e8a-bf2f-4f63-8847-9a5d034f3e86
      cid=steady-node-b-2 if=eth0 node=node-b
    - 1 allocated vxlan-tunnel-addr-node-b 1799087821565685436 type=vxlanTunnelAddress
      since=2027-01-04T18:37:01Z if=allod-vxlan node=node-b nodeuid=ead3e48e-353a-4e09-b327-16a1d2ab301f
    - 2 cooling - 1799087844193261969 type=workload released=2027-01-04T18:37:41.089464537Z
      last=k8s-pod-network.load-node-b-28-100 net=k8s-pod-network pod=default/load-node-b-28
      uid=b7e9928a-aeae-4c10-b708-b57de80bdddf cid=load-node-b-28-100 if=eth0 node=node-b
    - 3 allocated k8s-pod-network.load-node-b-38-132 1799087855098654030 type=workload
      since=2027-01-04T18:37:35Z net=k8s-pod-network pod=default/load-node-b-38 uid=cc395e50-4ff2-452d-90e1-81cf93101bf4
      cid=load-node-b-38-132 if=eth0 node=node-b
    - 4 allocated k8s-pod-network.load-node-b-40-139 1799087857485475102 type=workload
      since=2027-01-04T18:37:37Z net=k8s-pod-network pod=default/load-node-b-40 uid=f928a4fd-65fa-4c5d-8e40-0d2e7f1116cb
      cid=load-node-b-40-139 if=eth0 node=node-b
    - 5 allocated k8s-pod-network.load-node-b-35-120 1799087852448609229 type=workload
      since=2027-01-04T18:37:32Z net=k8s-pod-network pod=default/load-node-b-35 uid=cd123ecf-e8a3-4e1b-84e2-b99a2f8e8a1e
      cid=load-node-b-35-120 if=eth0 node=node-b
    - 6 cooling - 1799087851143804996 type=workload released=2027-01-04T18:37:44.875149482Z
      last=k8s-pod-network.load-node-b-34-116 net=k8s-pod-network pod=default/load-node-b-34
      uid=a340f58e-24a8-4645-ab24-759f1f47a9fe cid=load-node-b-34-116 if=eth0 node=node-b
    - 7 allocated k8s-pod-network.load-node-b-37-128 1799087853948023341 type=workload
      since=2027-01-04T18:37:33Z net=k8s-pod-network pod=default/load-node-b-37 uid=8a07dc51-5988-4521-9ecd-fe2a07a5e2d9
      cid=load-node-b-37-128 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:04Z"
    generation: 16
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      vm.ipam.allod.io/m7f2rd3jgd6o6kv7mr7qrgd5nzjg7tmsclh6hocif5lvzk2i7qua: ""
      vm.ipam.allod.io/nhnnshbnoybrnotrcqdo3q43sr6dco44khw3eo6cewotp3lodwoq: ""
    name: 10-64-30-136-29
    resourceVersion: "1613"
    uid: 21e70472-2286-469b-85bd-c2c81c39d554
  spec:
    affinity: host:node-b
    cidr: 10.64.30.136/29
    claimedAt: "2027-01-04T18:37:04.449316165Z"
    format: 1
    queue: 7,2-5
    sequence: 1799087858733512761
    slots:
    - 0 allocated k8s-pod-network.default-stopped 1799087824785770178 type=vm since=2027-01-04T18:37:04Z
      net=k8s-pod-network pod=default/ if=eth0 vm=stopped vmi=4b9d13bc-26fe-4cee-9586-271af7e835ac
      vmuid=40b3a68c-9512-4343-86ee-f5eec1f0c8b3
    - 1 allocated k8s-pod-network.default-migrating 1799087825536726105 type=vm since=2027-01-04T18:37:05Z
      net=k8s-pod-network pod=default/virt-launcher-migrating-7lw4r uid=428e364f-fec7-4c66-bec9-43ea49794b86
      cid=virt-launcher-migrating-7lw4r-47 if=eth0 node=node-b vm=migrating vmi=90081921-224b-42fd-8400-d1e87e7a6adc
      vmuid=4c6e658e-f817-453a-8ee9-67d5f107f0c0 alt-net=k8s-pod-network alt-pod=default/virt-launcher-migrating-vf8gn
      alt-uid=fb9f7fd6-9ebb-4109-a29a-9987e739c80e alt-cid=virt-launcher-migrating-vf8gn-49
      alt-if=eth0 alt-node=node-a alt-vm=migrating alt-vmi=90081921-224b-42fd-8400-d1e87e7a6adc
      alt-vmuid=4c6e658e-f817-453a-8ee9-67d5f107f0c0 alt-migration=b095ca6d-0c38-4bda-b9ff-24d68cc4040b
    - 6 allocated k8s-pod-network.load-node-b-41-142 1799087858733512761 type=workload
      since=2027-01-04T18:37:38Z net=k8s-pod-network pod=default/load-node-b-41 uid=2d491fbd-c333-472f-8868-73b4e52c3dd5
      cid=load-node-b-41-142 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:00Z"
    generation: 79
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: scarce
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: 10-65-0-0-27
    resourceVersion: "1694"
    uid: 138a3720-d7a2-49fc-b2c2-f912ff055a11
  spec:
    affinity: host:node-a
    cidr: 10.65.0.0/27
    claimedAt: "2027-01-04T18:37:00.388826267Z"
    format: 1
    queue: 1,31,13,15,18,17,16,19-30,2,0,3,4
    sequence: 1799087864017822551
    slots:
    - 5 allocated k8s-pod-network.load-node-a-33-123 1799087852565265131 type=workload
      since=2027-01-04T18:37:32Z net=k8s-pod-network pod=default/load-node-a-33 uid=47a2e341-7191-4296-bcbe-4d00a184edbe
      cid=load-node-a-33-123 if=eth0 node=node-a
    - 6 cooling - 1799087851204940913 type=workload released=2027-01-04T18:37:44.746640047Z
      last=k8s-pod-network.load-node-c-33-117 net=k8s-pod-network pod=default/load-node-c-33
      uid=88afe4cb-2409-41bc-9d9b-03b9feefe900 cid=load-node-c-33-117 if=eth0 node=node-c
    - 7 allocated k8s-pod-network.load-node-b-36-125 1799087853382331563 type=workload
      since=2027-01-04T18:37:33Z net=k8s-pod-network pod=default/load-node-b-36 uid=177f6d1d-6a3d-4f98-b90f-96a3f48588e5
      cid=load-node-b-36-125 if=eth0 node=node-b
    - 8 allocated k8s-pod-network.load-node-c-36-129 1799087854197178594 type=workload
      since=2027-01-04T18:37:34Z net=k8s-pod-network pod=default/load-node-c-36 uid=b156de07-dba7-477d-9ac2-f10f2daca026
      cid=load-node-c-36-129 if=eth0 node=node-c
    - 9 allocated k8s-pod-network.load-node-a-36-133 1799087855542856144 type=workload
      since=2027-01-04T18:37:35Z net=k8s-pod-network pod=default/load-node-a-36 uid=2dfc5eec-4bd5-4d52-beb1-e058b702fed3
      cid=load-node-a-36-133 if=eth0 node=node-a
    - 10 allocated k8s-pod-network.load-node-c-39-138 1799087857655606279 type=workload
      since=2027-01-04T18:37:37Z net=k8s-pod-network pod=default/load-node-c-39 uid=dfd12c37-da68-4ca2-b204-7163e3a9c927
      cid=load-node-c-39-138 if=eth0 node=node-c
    - 11 allocated k8s-pod-network.load-node-a-39-144 1799087859098656606 type=workload
      since=2027-01-04T18:37:39Z net=k8s-pod-network pod=default/load-node-a-39 uid=edd146cf-c68b-4851-bc25-f7fd2a116385
      cid=load-node-a-39-144 if=eth0 node=node-a
    - 12 allocated k8s-pod-network.load-node-b-39-135 1799087856224996405 type=workload
      since=2027-01-04T18:37:36Z net=k8s-pod-network pod=default/load-node-b-39 uid=fc7c0c6c-bdd6-4ac9-8782-fc7cf9b44fd4
      cid=load-node-b-39-135 if=eth0 node=node-b
    - 14 allocated k8s-pod-network.load-node-b-42-148 1799087864017822551 type=workload
      since=2027-01-04T18:37:44Z net=k8s-pod-network pod=default/load-node-b-42 uid=495448a7-e3c4-430e-821b-b52e9185a009
      cid=load-node-b-42-148 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:06Z"
    generation: 3
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: services
      ipam.allod.io/space: free
    name: 10-70-0-0-28
    resourceVersion: "770"
    uid: 9e7b9adb-a856-49f4-807b-295e59a25075
  spec:
    affinity: virtual:load-balancer
    cidr: 10.70.0.0/28
    claimedAt: "2027-01-04T18:37:06.281531638Z"
    format: 1
    queue: 2-15
    sequence: 1799087826613177858
    slots:
    - 0 allocated lb-7d7264e0dd9f31a40ef8c0ff9e469e5e2ddd3934a6f41eec94e7a4d0e8184d1e
      1799087826312375989 type=loadBalancer since=2027-01-04T18:37:06Z pod=default/
      svc=web svcuid=f24685ef-5822-4845-8a1c-dd5909962f4a
    - 1 allocated lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
      1799087826613177858 type=loadBalancer since=2027-01-04T18:37:06Z pod=default/
      sharing=dns
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:16Z"
    generation: 3
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: lan
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-72-0-0-26
    resourceVersion: "1615"
    uid: 9d32dea2-e2ef-4e1a-ae39-a828e6def38f
  spec:
    affinity: host:node-c
    cidr: 10.72.0.0/26
    claimedAt: "2027-01-04T18:37:16.31452966Z"
    format: 1
    queue: 0-19,21-62
    sequence: 1799087858707773029
    slots:
    - 20 allocated db.guest-1-74 1799087836539954604 type=workload since=2027-01-04T18:37:16Z
      net=db pod=default/guest-1 uid=0e6dc87b-aee5-4d7f-98a5-aa299bc00d09 cid=guest-1-74
      if=net1 node=node-c
    - 63 allocated dra.claim-of-trainer.5902817f-c6b2-4bbe-9158-2f0083b17366 1799087858707773029
      type=dra since=2027-01-04T18:37:38Z net=allod.io/lan pod=default/trainer uid=5902817f-c6b2-4bbe-9158-2f0083b17366
      if=0000:8a:00.0 node=node-c claim=trainer
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:39Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: lan
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-72-0-64-26
    resourceVersion: "1628"
    uid: 916408fd-0216-4b71-99e9-48f2d929ca09
  spec:
    affinity: host:node-c
    cidr: 10.72.0.64/26
    claimedAt: "2027-01-04T18:37:39.050599075Z"
    format: 1
    queue: 1-63
    sequence: 1799087859164301321
    slots:
    - 0 allocated dra.claim-of-leaver.ea3c3009-0411-4854-a1c5-e7277ddf0644 1799087859164301321
      type=dra since=2027-01-04T18:37:39Z net=allod.io/lan pod=default/leaver uid=ea3c3009-0411-4854-a1c5-e7277ddf0644
      if=0000:8a:00.0 node=node-c claim=leaver
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:19Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: widened
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-75-0-0-26
    resourceVersion: "1086"
    uid: 608e1faa-e19e-4b42-9033-81cee8fdd2c4
  spec:
    affinity: host:node-c
    cidr: 10.75.0.0/26
    claimedAt: "2027-01-04T18:37:19.424024774Z"
    format: 1
    queue: 1-63
    sequence: 1799087839485344285
    slots:
    - 0 allocated widened.guest-4-87 1799087839485344285 type=workload since=2027-01-04T18:37:19Z
      net=widened pod=default/guest-4 uid=4042b5ad-5675-4ff2-b6aa-a70252994077 cid=guest-4-87
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:33Z"
    generation: 4
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: probed
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-76-0-0-28
    resourceVersion: "1483"
    uid: a96f9e69-d96c-46e7-8187-0e85bda7040a
  spec:
    affinity: host:node-c
    cidr: 10.76.0.0/28
    claimedAt: "2027-01-04T18:37:33.891355741Z"
    format: 1
    queue: 0,1,4-15
    sequence: 1799087854151342849
    slots:
    - 2 allocated foreign.10.76.0.2 1799087854105328951 type=foreign since=2027-01-04T18:37:34Z
      net=probed mac=02:00:00:00:00:01 seenfrom=node-c
    - 3 allocated probed.guest-7-124 1799087854151342849 type=workload since=2027-01-04T18:37:34Z
      net=probed pod=default/guest-7 uid=5e5e5aaa-bf3e-4aff-9819-84e348bc5226 cid=guest-7-124
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:32Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: shared
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-77-0-128-26
    resourceVersion: "1432"
    uid: de8dd07f-3c8a-4375-a0fa-72c60196ff95
  spec:
    affinity: host:node-c
    cidr: 10.77.0.128/26
    claimedAt: "2027-01-04T18:37:32.584617306Z"
    format: 1
    queue: 1-63
    sequence: 1799087852700384138
    slots:
    - 0 allocated shared.guest-6-122 1799087852700384138 type=workload since=2027-01-04T18:37:32Z
      net=shared pod=default/guest-6 uid=c093f13c-11e4-40d3-8da4-6ccea9c0308d cid=guest-6-122
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:32Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: subnets
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-78-0-128-26
    resourceVersion: "1412"
    uid: 44ba5327-e422-4138-9bdd-36bdc7723cb5
  spec:
    affinity: host:node-c
    cidr: 10.78.0.128/26
    claimedAt: "2027-01-04T18:37:32.064415155Z"
    format: 1
    queue: 1-63
    sequence: 1799087852166010448
    slots:
    - 0 allocated subnets.guest-5-119 1799087852166010448 type=workload since=2027-01-04T18:37:32Z
      net=subnets pod=default/guest-5 uid=4d3ff7f5-83b2-47f5-b54f-5cb55790617e cid=guest-5-119
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:37Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: office
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-79-0-128-26
    resourceVersion: "1574"
    uid: 52411978-4550-4a22-922a-e578d19e02ef
  spec:
    affinity: host:node-c
    cidr: 10.79.0.128/26
    claimedAt: "2027-01-04T18:37:37.483341065Z"
    format: 1
    queue: 1-63
    sequence: 1799087857560025018
    slots:
    - 0 allocated office.guest-8-137 1799087857560025018 type=workload since=2027-01-04T18:37:37Z
      net=office pod=default/guest-8 uid=6a61cca2-f3be-4f20-bcfd-bbd1c595168b cid=guest-8-137
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:36:59Z"
    generation: 54
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: fd00-64--1e80-125
    resourceVersion: "1686"
    uid: caca498f-5003-4be6-b446-ca243ec72125
  spec:
    affinity: host:node-b
    cidr: fd00:64::1e80/125
    claimedAt: "2027-01-04T18:36:59.233014606Z"
    format: 1
    queue: "3"
    sequence: 1799087864161782198
    slots:
    - 0 allocated k8s-pod-network.steady-node-b-2 1799087819243380188 type=workload
      since=2027-01-04T18:36:59Z net=k8s-pod-network pod=default/steady-node-b uid=cc3d8e8a-bf2f-4f63-8847-9a5d034f3e86
      cid=steady-node-b-2 if=eth0 node=node-b
    - 1 allocated k8s-pod-network.load-node-b-36-125 1799087853413609265 type=workload
      since=2027-01-04T18:37:33Z net=k8s-pod-network pod=default/load-node-b-36 uid=177f6d1d-6a3d-4f98-b90f-96a3f48588e5
      cid=load-node-b-36-125 if=eth0 node=node-b
    - 2 allocated vxlan-v6-tunnel-addr-node-b 1799087821586048189 type=vxlanV6TunnelAddress
      since=2027-01-04T18:37:01Z if=allod-vxlan node=node-b nodeuid=ead3e48e-353a-4e09-b327-16a1d2ab301f
    - 4 allocated k8s-pod-network.load-node-b-38-132 1799087855127701847 type=workload
      since=2027-01-04T18:37:35Z net=k8s-pod-network pod=default/load-node-b-38 uid=cc395e50-4ff2-452d-90e1-81cf93101bf4
      cid=load-node-b-38-132 if=eth0 node=node-b
    - 5 allocated k8s-pod-network.load-node-b-39-135 1799087856247872564 type=workload
      since=2027-01-04T18:37:36Z net=k8s-pod-network pod=default/load-node-b-39 uid=fc7c0c6c-bdd6-4ac9-8782-fc7cf9b44fd4
      cid=load-node-b-39-135 if=eth0 node=node-b
    - 6 allocated k8s-pod-network.load-node-b-40-139 1799087857523552919 type=workload
      since=2027-01-04T18:37:37Z net=k8s-pod-network pod=default/load-node-b-40 uid=f928a4fd-65fa-4c5d-8e40-0d2e7f1116cb
      cid=load-node-b-40-139 if=eth0 node=node-b
    - 7 allocated k8s-pod-network.load-node-b-42-148 1799087864161782198 type=workload
      since=2027-01-04T18:37:44Z net=k8s-pod-network pod=default/load-node-b-42 uid=495448a7-e3c4-430e-821b-b52e9185a009
      cid=load-node-b-42-148 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:02Z"
    generation: 34
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      vm.ipam.allod.io/m7f2rd3jgd6o6kv7mr7qrgd5nzjg7tmsclh6hocif5lvzk2i7qua: ""
      vm.ipam.allod.io/nhnnshbnoybrnotrcqdo3q43sr6dco44khw3eo6cewotp3lodwoq: ""
    name: fd00-64--1e88-125
    resourceVersion: "1700"
    uid: 126c3d54-b963-4623-b2f3-838ab460a084
  spec:
    affinity: host:node-b
    cidr: fd00:64::1e88/125
    claimedAt: "2027-01-04T18:37:02.81149873Z"
    format: 1
    queue: 6,7
    sequence: 1799087858794309622
    slots:
    - 0 allocated k8s-pod-network.load-node-b-35-120 1799087852503655302 type=workload
      since=2027-01-04T18:37:32Z net=k8s-pod-network pod=default/load-node-b-35 uid=cd123ecf-e8a3-4e1b-84e2-b99a2f8e8a1e
      cid=load-node-b-35-120 if=eth0 node=node-b
    - 1 cooling - 1799087851185917939 type=workload released=2027-01-04T18:37:44.916007245Z
      last=k8s-pod-network.load-node-b-34-116 net=k8s-pod-network pod=default/load-node-b-34
      uid=a340f58e-24a8-4645-ab24-759f1f47a9fe cid=load-node-b-34-116 if=eth0 node=node-b
    - 2 allocated k8s-pod-network.load-node-b-37-128 1799087853993652679 type=workload
      since=2027-01-04T18:37:33Z net=k8s-pod-network pod=default/load-node-b-37 uid=8a07dc51-5988-4521-9ecd-fe2a07a5e2d9
      cid=load-node-b-37-128 if=eth0 node=node-b
    - 3 allocated k8s-pod-network.default-stopped 1799087824803205509 type=vm since=2027-01-04T18:37:04Z
      net=k8s-pod-network pod=default/ if=eth0 vm=stopped vmi=4b9d13bc-26fe-4cee-9586-271af7e835ac
      vmuid=40b3a68c-9512-4343-86ee-f5eec1f0c8b3
    - 4 allocated k8s-pod-network.default-migrating 1799087825517137893 type=vm since=2027-01-04T18:37:05Z
      net=k8s-pod-network pod=default/virt-launcher-migrating-7lw4r uid=428e364f-fec7-4c66-bec9-43ea49794b86
      cid=virt-launcher-migrating-7lw4r-47 if=eth0 node=node-b vm=migrating vmi=90081921-224b-42fd-8400-d1e87e7a6adc
      vmuid=4c6e658e-f817-453a-8ee9-67d5f107f0c0 alt-net=k8s-pod-network alt-pod=default/virt-launcher-migrating-vf8gn
      alt-uid=fb9f7fd6-9ebb-4109-a29a-9987e739c80e alt-cid=virt-launcher-migrating-vf8gn-49
      alt-if=eth0 alt-node=node-a alt-vm=migrating alt-vmi=90081921-224b-42fd-8400-d1e87e7a6adc
      alt-vmuid=4c6e658e-f817-453a-8ee9-67d5f107f0c0 alt-migration=b095ca6d-0c38-4bda-b9ff-24d68cc4040b
    - 5 allocated k8s-pod-network.load-node-b-41-142 1799087858794309622 type=workload
      since=2027-01-04T18:37:38Z net=k8s-pod-network pod=default/load-node-b-41 uid=2d491fbd-c333-472f-8868-73b4e52c3dd5
      cid=load-node-b-41-142 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:36:58Z"
    generation: 47
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: cooling
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      pod.ipam.allod.io/oihukwhxgv7pgz4wafvact23kmovhp54qcqtzjr7wkaibx2e26wa: ""
    name: fd00-64--9f78-125
    resourceVersion: "1702"
    uid: 512b396c-7be5-40d4-bd82-aae28df841fd
  spec:
    affinity: host:node-a
    cidr: fd00:64::9f78/125
    claimedAt: "2027-01-04T18:36:58.242085464Z"
    format: 1
    queue: ""
    sequence: 1799087859893076042
    slots:
    - 0 allocated k8s-pod-network.steady-node-a-1 1799087818253042192 type=workload
      since=2027-01-04T18:36:58Z net=k8s-pod-network pod=default/steady-node-a uid=c2eba8d1-f674-448d-b040-26a529d44470
      cid=steady-node-a-1 if=eth0 node=node-a
    - 1 allocated claim/default/camera 1799087823690351390 type=sticky since=2027-01-04T18:37:03Z
      net=k8s-pod-network pod=default/runs uid=20f15ff8-9c2c-4c31-a2f4-13628fd9a443
      cid=runs-35 if=eth0 node=node-a keeper=IPAMClaim.k8s.cni.cncf.io/camera
    - 2 cooling - 1799087846566557778 type=workload released=2027-01-04T18:37:43.346537285Z
      last=k8s-pod-network.load-node-a-28-104 net=k8s-pod-network pod=default/load-node-a-28
      uid=8a77ab22-e7cd-41e6-a377-cdb057abaf97 cid=load-node-a-28-104 if=eth0 node=node-a
    - 3 allocated vxlan-v6-tunnel-addr-node-a 1799087821602822962 type=vxlanV6TunnelAddress
      since=2027-01-04T18:37:01Z if=allod-vxlan node=node-a nodeuid=8c1f6cfb-5f40-4d86-a72f-01bef620d320
    - 4 allocated k8s-pod-network.load-node-a-38-140 1799087857972736952 type=workload
      since=2027-01-04T18:37:37Z net=k8s-pod-network pod=default/load-node-a-38 uid=f8d0fc68-2931-4ab0-b09f-af28ecd73b43
      cid=load-node-a-38-140 if=eth0 node=node-a
    - 5 cooling - 1799087859893076042 type=workload released=2027-01-04T18:37:43.346539248Z
      last=k8s-pod-network.bait-1-146 net=k8s-pod-network pod=default/bait-1 uid=8f50827f-f96a-4851-a306-a7018f2c5bb6
      cid=bait-1-146 if=eth0 node=node-a
    - 6 cooling - 1799087851275620617 type=workload released=2027-01-04T18:37:44.936024355Z
      last=k8s-pod-network.load-node-a-32-118 net=k8s-pod-network pod=default/load-node-a-32
      uid=ed7a9015-f774-4a3f-8960-d85cdae56919 cid=load-node-a-32-118 if=eth0 node=node-a
    - 7 allocated k8s-pod-network.load-node-a-39-144 1799087859186909914 type=workload
      since=2027-01-04T18:37:39Z net=k8s-pod-network pod=default/load-node-a-39 uid=edd146cf-c68b-4851-bc25-f7fd2a116385
      cid=load-node-a-39-144 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:02Z"
    generation: 37
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: full
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      pod.ipam.allod.io/vv76lw7c3s3zieddj2xmn6n2k4dknypchnn7gcg4djyxs4mzjvva: ""
      pod.ipam.allod.io/xcfs7zypaxxfdv6pvokxalnn35wnkrjff4b2qijg73lg7sgdbo4a: ""
      pod.ipam.allod.io/yfcc2fenwngdgaor7ujirvotdcpprjctykon2yc6xbomzdqjywaq: ""
    name: fd00-64--9f80-125
    resourceVersion: "1549"
    uid: 846a0b84-8709-493c-8f4f-294bc3053578
  spec:
    affinity: host:node-a
    cidr: fd00:64::9f80/125
    claimedAt: "2027-01-04T18:37:02.53495104Z"
    format: 1
    queue: ""
    sequence: 1799087856632620551
    slots:
    - 0 allocated default.db-0 1799087823007235680 type=sticky since=2027-01-04T18:37:02Z
      net=k8s-pod-network pod=default/db-0 uid=3461a103-5c5f-41e0-907f-cd802b49a5cd
      cid=db-0-28 if=eth0 node=node-b keeper=StatefulSet.apps/db retention=Retain
    - 1 allocated k8s-pod-network.load-node-a-35-130 1799087854424213748 type=workload
      since=2027-01-04T18:37:34Z net=k8s-pod-network pod=default/load-node-a-35 uid=6203e931-7e72-40c2-a566-164f8db4091d
      cid=load-node-a-35-130 if=eth0 node=node-a
    - 2 allocated k8s-pod-network.load-node-a-33-123 1799087852631203431 type=workload
      since=2027-01-04T18:37:32Z net=k8s-pod-network pod=default/load-node-a-33 uid=47a2e341-7191-4296-bcbe-4d00a184edbe
      cid=load-node-a-33-123 if=eth0 node=node-a
    - 3 allocated k8s-pod-network.load-node-a-36-133 1799087855605814734 type=workload
      since=2027-01-04T18:37:35Z net=k8s-pod-network pod=default/load-node-a-36 uid=2dfc5eec-4bd5-4d52-beb1-e058b702fed3
      cid=load-node-a-36-133 if=eth0 node=node-a
    - 4 allocated default.db-1 1799087823483491522 type=sticky since=2027-01-04T18:37:03Z
      net=k8s-pod-network pod=default/db-1 uid=eb7f447e-bbb3-4638-a576-354590d590ba
      if=eth0 keeper=StatefulSet.apps/db retention=Retain
    - 5 allocated k8s-pod-network.load-node-a-37-136 1799087856632620551 type=workload
      since=2027-01-04T18:37:36Z net=k8s-pod-network pod=default/load-node-a-37 uid=548fad81-d561-47ff-9326-1c11d5f76600
      cid=load-node-a-37-136 if=eth0 node=node-a
    - 6 allocated claim/default/printer 1799087824167232306 type=sticky since=2027-01-04T18:37:03Z
      net=k8s-pod-network pod=default/ends uid=3c2ec9b2-9889-45e2-bc7e-c3ab22b0112f
      if=eth0 keeper=IPAMClaim.k8s.cni.cncf.io/printer
    - 7 allocated k8s-pod-network.load-node-a-34-127 1799087853479047574 type=workload
      since=2027-01-04T18:37:33Z net=k8s-pod-network pod=default/load-node-a-34 uid=9ec09ac4-f3c1-4c0a-a675-77f5883176dc
      cid=load-node-a-34-127 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:44Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
    name: fd00-64--9f88-125
    resourceVersion: "1688"
    uid: 27454b31-81ee-4e99-a0ad-3669984e35c1
  spec:
    affinity: host:node-a
    cidr: fd00:64::9f88/125
    claimedAt: "2027-01-04T18:37:44.163695176Z"
    format: 1
    queue: 1-7
    sequence: 1799087864293119143
    slots:
    - 0 allocated k8s-pod-network.load-node-a-40-147 1799087864293119143 type=workload
      since=2027-01-04T18:37:44Z net=k8s-pod-network pod=default/load-node-a-40 uid=ba132e3a-3d1b-43e2-b438-23dd079f902b
      cid=load-node-a-40-147 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:00Z"
    generation: 53
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: full
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: fd00-64--d870-125
    resourceVersion: "1681"
    uid: 31e6b6c0-a93c-4edb-9f8c-1a6c404297ba
  spec:
    affinity: host:node-c
    cidr: fd00:64::d870/125
    claimedAt: "2027-01-04T18:37:00.130368315Z"
    format: 1
    queue: ""
    sequence: 1799087864009910013
    slots:
    - 0 allocated k8s-pod-network.steady-node-c-3 1799087820146653963 type=workload
      since=2027-01-04T18:37:00Z net=k8s-pod-network pod=default/steady-node-c uid=73a09968-ccfb-41e9-8f07-b2a32146cc07
      cid=steady-node-c-3 if=eth0 node=node-c
    - 1 allocated k8s-pod-network.load-node-c-36-129 1799087854253936061 type=workload
      since=2027-01-04T18:37:34Z net=k8s-pod-network pod=default/load-node-c-36 uid=b156de07-dba7-477d-9ac2-f10f2daca026
      cid=load-node-c-36-129 if=eth0 node=node-c
    - 2 allocated k8s-pod-network.load-node-c-41-149 1799087864009910013 type=workload
      since=2027-01-04T18:37:44Z net=k8s-pod-network pod=default/load-node-c-41 uid=153c7cd7-9a70-4251-a197-d823e8a70037
      cid=load-node-c-41-149 if=eth0 node=node-c
    - 3 allocated vxlan-v6-tunnel-addr-node-c 1799087821700071104 type=vxlanV6TunnelAddress
      since=2027-01-04T18:37:01Z if=allod-vxlan node=node-c nodeuid=245d41e5-dd2c-4d5f-92e9-fd90c07ca68f
    - 4 allocated k8s-pod-network.load-node-c-38-134 1799087856039557511 type=workload
      since=2027-01-04T18:37:36Z net=k8s-pod-network pod=default/load-node-c-38 uid=c2076631-eeba-488d-b32f-64f96337a648
      cid=load-node-c-38-134 if=eth0 node=node-c
    - 5 allocated k8s-pod-network.load-node-c-39-138 1799087857691065172 type=workload
      since=2027-01-04T18:37:37Z net=k8s-pod-network pod=default/load-node-c-39 uid=dfd12c37-da68-4ca2-b204-7163e3a9c927
      cid=load-node-c-39-138 if=eth0 node=node-c
    - 6 allocated k8s-pod-network.load-node-c-40-143 1799087858718734676 type=workload
      since=2027-01-04T18:37:38Z net=k8s-pod-network pod=default/load-node-c-40 uid=6b8b37af-a820-4bf2-ad3b-559b5650773d
      cid=load-node-c-40-143 if=eth0 node=node-c
    - 7 allocated k8s-pod-network.load-node-c-34-121 1799087852476522121 type=workload
      since=2027-01-04T18:37:32Z net=k8s-pod-network pod=default/load-node-c-34 uid=9f4d6531-156c-4182-a6c9-55ca0eb4af88
      cid=load-node-c-34-121 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-04T18:37:02Z"
    generation: 27
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: fd00-64--d878-125
    resourceVersion: "1696"
    uid: 4a6b341b-dc07-447c-9536-faf6b434defc
  spec:
    affinity: host:node-c
    cidr: fd00:64::d878/125
    claimedAt: "2027-01-04T18:37:02.605094435Z"
    format: 1
    queue: 6,7,0,2
    sequence: 1799087854922580003
    slots:
    - 1 allocated k8s-pod-network.load-node-c-35-126 1799087853375866887 type=workload
      since=2027-01-04T18:37:33Z net=k8s-pod-network pod=default/load-node-c-35 uid=7e4410e0-81c4-4877-9343-348599cd7da8
      cid=load-node-c-35-126 if=eth0 node=node-c
    - 3 cooling - 1799087849928190895 type=workload released=2027-01-04T18:37:39.628220202Z
      last=k8s-pod-network.load-node-c-32-113 net=k8s-pod-network pod=default/load-node-c-32
      uid=2898c847-5a39-4474-a5e9-0f33e4718189 cid=load-node-c-32-113 if=eth0 node=node-c
    - 4 cooling - 1799087851316796189 type=workload released=2027-01-04T18:37:44.769255218Z
      last=k8s-pod-network.load-node-c-33-117 net=k8s-pod-network pod=default/load-node-c-33
      uid=88afe4cb-2409-41bc-9d9b-03b9feefe900 cid=load-node-c-33-117 if=eth0 node=node-c
    - 5 allocated k8s-pod-network.load-node-c-37-131 1799087854922580003 type=workload
      since=2027-01-04T18:37:34Z net=k8s-pod-network pod=default/load-node-c-37 uid=734fe801-8a98-478c-a477-4ab19b7b2065
      cid=load-node-c-37-131 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMConfiguration
  metadata:
    creationTimestamp: "2027-01-04T18:36:57Z"
    generation: 2
    name: default
    resourceVersion: "415"
    uid: 7e9283cc-52d0-43fe-9091-fceff70c802d
  spec:
    autoAllocateBlocks: true
    kubeVirtVMAddressPersistence: Enabled
    leakGracePeriod: 1ms
    nodeNetwork: Enabled
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2027-01-04T18:37:05Z"
    generation: 1
    name: k8s-pod-network.default-migrating
    resourceVersion: "695"
    uid: 6a196fee-f612-4f13-a43f-046b7ec2f48c
  spec:
    addresses:
    - 10.64.30.137
    - fd00:64::1e8c
    handle: k8s-pod-network.default-migrating
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2027-01-04T18:37:04Z"
    generation: 1
    name: k8s-pod-network.default-stopped
    resourceVersion: "649"
    uid: b6997626-b9f1-4cc1-954d-6e00e5e9cef3
  spec:
    addresses:
    - 10.64.30.136
    - fd00:64::1e8b
    handle: k8s-pod-network.default-stopped
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2027-01-04T18:37:06Z"
    generation: 1
    name: lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
    resourceVersion: "766"
    uid: f7cfd478-25b9-43ff-978f-3adf2e1809ca
  spec:
    addresses:
    - 10.70.0.1
    handle: lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2027-01-04T18:37:06Z"
    generation: 1
    name: lb-7d7264e0dd9f31a40ef8c0ff9e469e5e2ddd3934a6f41eec94e7a4d0e8184d1e
    resourceVersion: "749"
    uid: f2c9c16a-63e8-4bf0-b31e-4779c4caceb3
  spec:
    addresses:
    - 10.70.0.0
    handle: lb-7d7264e0dd9f31a40ef8c0ff9e469e5e2ddd3934a6f41eec94e7a4d0e8184d1e
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-04T18:37:07Z"
    finalizers:
    - ipam.allod.io/address-space-pool
    generation: 1
    name: blue
    resourceVersion: "881"
    uid: 17d4e300-439e-4052-a418-a99f1eb39540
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
    - lastTransitionTime: "2027-01-04T18:37:09Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-04T18:37:11Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-04T18:37:11Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-04T18:37:11Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 17d4e300-439e-4052-a418-a99f1eb39540
    requiredFeatures:
    - AddressSpaces
    reserved: "17"
    state: OK
    tunnel: none
    used: 0/239
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-04T18:36:57Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: default-v4
    resourceVersion: "564"
    uid: c5a7255c-2323-4459-9f65-6ff3af0747a4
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
    allocated: "5"
    available: "65530"
    capacity: "65536"
    conditions:
    - lastTransitionTime: "2027-01-04T18:36:57Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-04T18:36:58Z"
      message: the pool has free IP addresses
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-04T18:36:58Z"
      message: the pool overlaps no other pool
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-04T18:36:58Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "yes"
    observedUID: c5a7255c-2323-4459-9f65-6ff3af0747a4
    reserved: "1"
    state: OK
    tunnel: VXLAN
    used: 5/65535
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-04T18:36:57Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: default-v6
    resourceVersion: "572"
    uid: 0f4aee02-66b8-4cfb-a506-9c522465b5d7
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
    allocated: "8"
    available: "65527"
    capacity: "65536"
    conditions:
    - lastTransitionTime: "2027-01-04T18:36:57Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-04T18:36:58Z"
      message: the pool has free IP addresses
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-04T18:36:58Z"
      message: the pool overlaps no other pool
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-04T18:36:58Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "yes"
    observedUID: 0f4aee02-66b8-4cfb-a506-9c522465b5d7
    reserved: "1"
    state: OK
    tunnel: VXLAN
    used: 8/65535
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-04T18:37:07Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: lan
    resourceVersion: "885"
    uid: 3a523d23-94d0-4402-b707-117e3b12a875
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
    - lastTransitionTime: "2027-01-04T18:37:09Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-04T18:37:11Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-04T18:37:11Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-04T18:37:11Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 3a523d23-94d0-4402-b707-117e3b12a875
    requiredFeatures:
    - Ranges
    reserved: "251"
    state: OK
    tunnel: none
    used: 0/5
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-04T18:37:34Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: office
    resourceVersion: "1583"
    uid: 6b2816f3-9156-44cf-bd61-a9ac5a279cd2
  spec:
    assignmentMode: Manual
    cidr: 10.79.0.0/24
    gateway: 10.79.0.1
    ranges:
    - addresses:
      - 10.79.0.100-10.79.0.199
    rangesOnly: true
  status:
    activeCIDR: 10.79.0.0/24
    activeGeneration: 1
    activeSpec: '{"cidr":"10.79.0.0/24","blockSize":26,"gateway":"10.79.0.1","allowedUses":["Workload","Tunnel"],"assignmentMode":"Manual","ipipMode":"Never","vxlanMode":"Never","ranges":[{"addresses":["10.79.0.100-10.79.0.199"],"assignmentMode":"Automatic"}],"rangesOnly":true}'
    allocated: "0"
    available: "100"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2027-01-04T18:37:36Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-04T18:37:37Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-04T18:37:37Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-04T18:37:37Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 6b2816f3-9156-44cf-bd61-a9ac5a279cd2
    requiredFeatures:
    - Ranges
    - RangesOnly
    reserved: "156"
    state: OK
    tunnel: none
    used: 0/100
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-04T18:37:07Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: probed
    resourceVersion: "889"
    uid: e592bf64-7791-4099-ab8e-5c08e9c2e459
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
    - lastTransitionTime: "2027-01-04T18:37:09Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-04T18:37:11Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-04T18:37:11Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-04T18:37:11Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: e592bf64-7791-4099-ab8e-5c08e9c2e459
    reserved: "1"
    state: OK
    tunnel: none
    used: 0/15
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-04T18:37:08Z"
    finalizers:
    - ipam.allod.io/address-space-pool
    generation: 1
    name: red
    resourceVersion: "894"
    uid: 7e57703b-a376-4566-b90f-795e52a08ace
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
    - lastTransitionTime: "2027-01-04T18:37:10Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-04T18:37:11Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-04T18:37:11Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-04T18:37:11Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 7e57703b-a376-4566-b90f-795e52a08ace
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
      ipam.allod.io/fence: "1661"
    creationTimestamp: "2027-01-04T18:37:07Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: refused
    resourceVersion: "1674"
    uid: 281dae72-a68b-431e-8141-4b2af6d98d7d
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
    - lastTransitionTime: "2027-01-04T18:37:12Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-04T18:37:12Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-04T18:37:12Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    - lastTransitionTime: "2027-01-04T18:37:09Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-04T18:37:22Z"
      message: 10.98.0.0/15 would overlap pool spare (10.99.0.0/24); retire that pool,
        or set spec.cidr back to 10.98.0.0/24
      observedGeneration: 2
      reason: CIDROverlap
      status: "True"
      type: EditPending
    cooling: "0"
    nat: "no"
    observedUID: 281dae72-a68b-431e-8141-4b2af6d98d7d
    reserved: "1"
    state: EditPending
    tunnel: none
    used: 0/255
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-04T18:36:57Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: scarce
    resourceVersion: "345"
    uid: 2afd4b00-df45-4587-b4bf-7ee0c5f9ded1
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
    - lastTransitionTime: "2027-01-04T18:36:57Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-04T18:36:58Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-04T18:36:58Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-04T18:36:58Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 2afd4b00-df45-4587-b4bf-7ee0c5f9ded1
    reserved: "1"
    state: OK
    tunnel: none
    used: 0/31
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-04T18:37:00Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: services
    resourceVersion: "577"
    uid: bc716dfd-ae84-469f-b920-82b4c4aebdfb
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
    - lastTransitionTime: "2027-01-04T18:37:01Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-04T18:37:03Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-04T18:37:03Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-04T18:37:03Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: bc716dfd-ae84-469f-b920-82b4c4aebdfb
    reserved: "0"
    state: OK
    tunnel: none
    used: 0/16
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-04T18:37:24Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: shared
    resourceVersion: "1405"
    uid: 7ce3c53d-b9fa-498d-8420-fdfadd69d531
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
    - lastTransitionTime: "2027-01-04T18:37:26Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-04T18:37:27Z"
      message: the pool has free IP addresses
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-04T18:37:27Z"
      message: the pool overlaps no other pool
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-04T18:37:27Z"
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
    observedUID: 7ce3c53d-b9fa-498d-8420-fdfadd69d531
    requiredFeatures:
    - Ranges
    reserved: "1"
    state: OK
    tunnel: none
    used: 0/255
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-04T18:36:57Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 5
    name: spare
    resourceVersion: "1707"
    uid: 1d0bdd45-58d9-4f6c-b59d-5b1d41751c30
  spec:
    allowedUses:
    - Workload
    - Tunnel
    assignmentMode: Manual
    blockSize: 26
    cidr: 10.99.0.0/24
    gateway: 10.99.0.1
    ipipMode: Never
    nodeSelector: n=4
    vxlanMode: Never
  status:
    activeCIDR: 10.99.0.0/24
    activeGeneration: 5
    activeSpec: '{"cidr":"10.99.0.0/24","blockSize":26,"gateway":"10.99.0.1","nodeSelector":"n=4","allowedUses":["Workload","Tunnel"],"assignmentMode":"Manual","ipipMode":"Never","vxlanMode":"Never"}'
    allocated: "0"
    available: "255"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2027-01-04T18:36:57Z"
      message: the pool hands out addresses
      observedGeneration: 5
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-04T18:36:58Z"
      message: the pool has free IP addresses
      observedGeneration: 5
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-04T18:36:58Z"
      message: the pool overlaps no other pool
      observedGeneration: 5
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-04T18:36:58Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 5
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 1d0bdd45-58d9-4f6c-b59d-5b1d41751c30
    reserved: "1"
    state: OK
    tunnel: none
    used: 0/255
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-04T18:37:24Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: subnets
    resourceVersion: "1308"
    uid: 18cdde22-4d97-4370-8ecc-7745f09918de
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
    - lastTransitionTime: "2027-01-04T18:37:26Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-04T18:37:27Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-04T18:37:27Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-04T18:37:27Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 18cdde22-4d97-4370-8ecc-7745f09918de
    requiredFeatures:
    - NodeSubnets
    reserved: "1"
    state: OK
    tunnel: none
    used: 0/255
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-04T18:37:07Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: widened
    resourceVersion: "1189"
    uid: e388f9bc-86a5-44b3-86e8-e2cea66203c9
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
    - lastTransitionTime: "2027-01-04T18:37:10Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-04T18:37:12Z"
      message: the pool has free IP addresses
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-04T18:37:12Z"
      message: the pool overlaps no other pool
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-04T18:37:12Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    formerCIDRs:
    - 10.75.0.0/25
    nat: "no"
    observedUID: e388f9bc-86a5-44b3-86e8-e2cea66203c9
    reserved: "2"
    state: OK
    tunnel: none
    used: 1/254
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2027-01-04T18:37:09Z"
    generation: 1
    name: allod-ranges-blue
    resourceVersion: "843"
    uid: 758b36d8-8bbd-46a5-9f28-576c2c499a32
  spec:
    reservedCIDRs:
    - 10.73.0.0/24
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2027-01-04T18:37:09Z"
    generation: 1
    name: allod-ranges-lan
    resourceVersion: "829"
    uid: d9aff91c-cfdc-477c-8ea5-da263fe97b36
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
    creationTimestamp: "2027-01-04T18:37:36Z"
    generation: 1
    name: allod-ranges-office
    resourceVersion: "1552"
    uid: e7152f15-d03f-47fa-8804-76f639ec1752
  spec:
    reservedCIDRs:
    - 10.79.0.0/26
    - 10.79.0.64/27
    - 10.79.0.96/30
    - 10.79.0.200/29
    - 10.79.0.208/28
    - 10.79.0.224/27
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2027-01-04T18:37:10Z"
    generation: 1
    name: allod-ranges-red
    resourceVersion: "849"
    uid: eea47821-9fc2-43b2-979a-4bf0a1d3c736
  spec:
    reservedCIDRs:
    - 10.73.0.0/24
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2027-01-04T18:37:30Z"
    generation: 1
    name: allod-ranges-shared
    resourceVersion: "1374"
    uid: 3c0eaf52-bba9-40bb-bcb9-be65b4b6850f
  spec:
    reservedCIDRs:
    - 10.77.0.0/25
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2027-01-04T18:37:07Z"
    generation: 1
    name: in-blue
    resourceVersion: "799"
    uid: c3f41e7f-7a9f-4c19-85c9-deeda1768bf9
  spec:
    addressSpace: blue
    reservedCIDRs:
    - 10.73.0.240/28
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2027-01-04T18:37:38Z"
    generation: 1
    name: vms
    resourceVersion: "1606"
    uid: 142611ca-c94b-4d87-878c-9e9fcfe66a94
  spec:
    hosts:
    - addresses:
      - 10.79.0.199
      mac: "02:00:00:00:10:21"
      name: db
- apiVersion: ipam.allod.io/v1alpha1
  kind: NodeReport
  metadata:
    creationTimestamp: "2027-01-04T18:36:58Z"
    generation: 2
    name: node-a
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-a
      uid: 8c1f6cfb-5f40-4d86-a72f-01bef620d320
    resourceVersion: "451"
    uid: 53a52879-f722-49ba-b88e-fb35d3165e17
  status:
    cni:
      config: '{"name":"k8s-pod-network","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"datastore":{"kubeconfig":"/run/allod-test/2317-78198/node-a/allod.d/kubeconfig","type":"kubernetes"},"families":["IPv4","IPv6"],"readyFile":"/run/allod-test/2317-78198/node-a/ready","type":"allod"}},{"type":"portmap"}]}'
      file: /run/allod-test/2317-78198/node-a/10-allod.conflist
      multus: Absent
    conditions:
    - lastTransitionTime: "2027-01-04T18:36:58Z"
      message: ""
      reason: OK
      status: "True"
      type: AgentHealthy
    - lastTransitionTime: "2027-01-04T18:36:58Z"
      message: The agent has checked only the files, because no container runtime
        has answered.
      reason: OK
      status: "True"
      type: CNIConfigured
    - lastTransitionTime: "2027-01-04T18:36:58Z"
      message: ""
      reason: OK
      status: "True"
      type: SettingsValid
    - lastTransitionTime: "2027-01-04T18:36:58Z"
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
    - RangesOnly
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
    version: d36cc775
- apiVersion: ipam.allod.io/v1alpha1
  kind: NodeReport
  metadata:
    creationTimestamp: "2027-01-04T18:36:59Z"
    generation: 2
    name: node-b
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-b
      uid: ead3e48e-353a-4e09-b327-16a1d2ab301f
    resourceVersion: "507"
    uid: a140a0d3-c613-4658-af4d-ed1ec7a2f325
  status:
    cni:
      config: '{"name":"k8s-pod-network","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"datastore":{"kubeconfig":"/run/allod-test/2317-78198/node-b/allod.d/kubeconfig","type":"kubernetes"},"families":["IPv4","IPv6"],"readyFile":"/run/allod-test/2317-78198/node-b/ready","type":"allod"}},{"type":"portmap"}]}'
      file: /run/allod-test/2317-78198/node-b/10-allod.conflist
      multus: Absent
    conditions:
    - lastTransitionTime: "2027-01-04T18:36:59Z"
      message: ""
      reason: OK
      status: "True"
      type: AgentHealthy
    - lastTransitionTime: "2027-01-04T18:36:59Z"
      message: The agent has checked only the files, because no container runtime
        has answered.
      reason: OK
      status: "True"
      type: CNIConfigured
    - lastTransitionTime: "2027-01-04T18:36:59Z"
      message: ""
      reason: OK
      status: "True"
      type: SettingsValid
    - lastTransitionTime: "2027-01-04T18:36:59Z"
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
    - RangesOnly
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
    version: d36cc775
- apiVersion: ipam.allod.io/v1alpha1
  kind: NodeReport
  metadata:
    creationTimestamp: "2027-01-04T18:37:00Z"
    generation: 5
    name: node-c
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-c
      uid: 245d41e5-dd2c-4d5f-92e9-fd90c07ca68f
    resourceVersion: "1663"
    uid: 6b966eb9-4ad3-4c46-868d-613875adfe54
  status:
    cni:
      config: '{"name":"k8s-pod-network","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"datastore":{"kubeconfig":"/run/allod-test/2317-78198/node-c/allod.d/kubeconfig","type":"kubernetes"},"families":["IPv4","IPv6"],"readyFile":"/run/allod-test/2317-78198/node-c/ready","type":"allod"}},{"type":"portmap"}]}'
      file: /run/allod-test/2317-78198/node-c/10-allod.conflist
      multus: Absent
    conditions:
    - lastTransitionTime: "2027-01-04T18:37:00Z"
      message: ""
      reason: OK
      status: "True"
      type: AgentHealthy
    - lastTransitionTime: "2027-01-04T18:37:00Z"
      message: The agent has checked only the files, because no container runtime
        has answered.
      reason: OK
      status: "True"
      type: CNIConfigured
    - lastTransitionTime: "2027-01-04T18:37:00Z"
      message: ""
      reason: OK
      status: "True"
      type: SettingsValid
    - lastTransitionTime: "2027-01-04T18:37:00Z"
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
    - RangesOnly
    - Probes
    networks:
    - name: blue
      plugin: ptp
      pools:
      - blue
    - name: db
      plugin: ptp
      pools:
      - lan
    - name: office
      plugin: ptp
      pools:
      - office
    - link: eth2
      linkAddresses:
      - 203.0.113.15/24
      - 2001:db8:3::15/64
      linkState: LinkUp
      name: probed
      plugin: macvlan
      pools:
      - probed
      segment: true
    - name: red
      plugin: ptp
      pools:
      - red
    - link: eth2
      linkAddresses:
      - 203.0.113.15/24
      - 2001:db8:3::15/64
      linkState: LinkUp
      name: red-link
      plugin: macvlan
      pools:
      - red
      routers:
      - 10.73.0.254
      segment: true
    - name: shared
      plugin: ptp
      pools:
      - shared
    - name: subnets
      plugin: ptp
      pools:
      - subnets
    - name: widened
      plugin: ptp
      pools:
      - widened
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
    version: d36cc775
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    annotations:
      ipam.allod.io/mtu-follows-path: "true"
    creationTimestamp: "2027-01-04T18:37:01Z"
    generation: 2
    name: node-a
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-a
      uid: 8c1f6cfb-5f40-4d86-a72f-01bef620d320
    resourceVersion: "431"
    uid: 52e85c8d-143e-4503-b3fc-57666ba5333a
  spec:
    mtu: 1450
    nodeUID: 8c1f6cfb-5f40-4d86-a72f-01bef620d320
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
    - lastTransitionTime: "2027-01-04T18:37:01Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    annotations:
      ipam.allod.io/mtu-follows-path: "true"
    creationTimestamp: "2027-01-04T18:37:01Z"
    generation: 3
    name: node-b
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-b
      uid: ead3e48e-353a-4e09-b327-16a1d2ab301f
    resourceVersion: "534"
    uid: 621fdd5e-f5e2-47d2-a162-af7c4c5fbbb2
  spec:
    hostRoutes:
    - addr: 10.64.159.126
      sequence: "1799087823030719166"
    - addr: fd00:64::9f80
      sequence: "1799087823007235680"
    mtu: 1450
    nodeUID: ead3e48e-353a-4e09-b327-16a1d2ab301f
    tunnels:
    - vxlan
    - vxlan-v6
    underlayAddress: 192.0.2.12
    underlayNetwork: 192.0.2.0/24
    underlayV6Address: 2001:db8:1::12
    underlayV6Network: 2001:db8:1::/64
    vtepMAC: 66:76:b5:9d:90:b1
    vxlanTunnelAddress: 10.64.30.129
    vxlanV6TunnelAddress: fd00:64::1e82
  status:
    conditions:
    - lastTransitionTime: "2027-01-04T18:37:01Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    annotations:
      ipam.allod.io/mtu-follows-path: "true"
    creationTimestamp: "2027-01-04T18:37:01Z"
    generation: 2
    name: node-c
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-c
      uid: 245d41e5-dd2c-4d5f-92e9-fd90c07ca68f
    resourceVersion: "432"
    uid: 7786bc97-e544-4c34-8194-799c4e33b0a7
  spec:
    mtu: 1450
    nodeUID: 245d41e5-dd2c-4d5f-92e9-fd90c07ca68f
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
    - lastTransitionTime: "2027-01-04T18:37:01Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
kind: List
metadata:
  resourceVersion: ""
