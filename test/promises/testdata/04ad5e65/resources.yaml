apiVersion: v1
items:
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:22Z"
    generation: 2
    labels:
      ipam.allod.io/address-space: blue
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: blue
    name: blue.node-c.10-73-0-0-24
    resourceVersion: "1062"
    uid: 4b26707f-9a90-4871-ae9a-99e08dc96ede
  spec:
    blockSequence: "1799415682194112741"
    cidr: 10.73.0.0/24
    name: node-c
    pool: blue
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:23Z"
    generation: 2
    labels:
      ipam.allod.io/address-space: red
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: red
    name: red.node-c.10-73-0-0-24
    resourceVersion: "1107"
    uid: f53f60e0-af5d-4138-aee9-d4eb3e2d6c86
  spec:
    blockSequence: "1799415683191332303"
    cidr: 10.73.0.0/24
    name: node-c
    pool: red
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:22Z"
    generation: 4
    labels:
      ipam.allod.io/address-space: blue
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: blue
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
      vm.ipam.allod.io/it4o5gtbksrrv66qlxneirqi3x2i3yvtbqo7s4vrxvybpoft2ldq: ""
    name: blue.10-73-0-0-24
    resourceVersion: "1131"
    uid: ee86ecec-2bcb-4545-b6c6-e3ef2b851d68
  spec:
    affinity: host:node-c
    cidr: 10.73.0.0/24
    claimedAt: "2027-01-08T13:41:22.194107251Z"
    format: 1
    queue: 1,3-255
    sequence: 1799415683645507402
    slots:
    - 0 allocated blue.guest-2-80 1799415682398455547 type=workload since=2027-01-08T13:41:22Z
      net=blue pod=default/guest-2 uid=6ffdcda9-c8a1-4308-88be-d065a71337a1 cid=guest-2-80
      if=net1 node=node-c
    - 2 allocated blue.default-tenant 1799415683645507402 type=vm since=2027-01-08T13:41:23Z
      net=blue pod=default/virt-launcher-tenant-cfch6 uid=5fe375db-9e0f-4d2d-9a19-bbff0f562df4
      cid=virt-launcher-tenant-cfch6-90 if=eth0 node=node-c vm=tenant vmi=f3d9f0cc-8e9e-4d72-95a4-c9ae0a6cef6b
      vmuid=5c118e50-2261-49fa-bcf1-fb97e824340e
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:23Z"
    generation: 4
    labels:
      ipam.allod.io/address-space: red
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: red
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
      vm.ipam.allod.io/4kwjzz3xuuakvtbildkxhd4ibht7jdb6krr3kobwja6ydca4lfua: ""
    name: red.10-73-0-0-24
    resourceVersion: "1804"
    uid: 13c09751-432e-4003-9340-2b5d6a199150
  spec:
    affinity: host:node-c
    cidr: 10.73.0.0/24
    claimedAt: "2027-01-08T13:41:23.191326933Z"
    format: 1
    queue: 1,3-255
    sequence: 1799415695888164704
    slots:
    - 0 allocated red.guest-3-87 1799415683323039020 type=workload since=2027-01-08T13:41:23Z
      net=red pod=default/guest-3 uid=18546bc3-31c7-44cc-9ad6-36c008eb1b9d cid=guest-3-87
      if=net1 node=node-c
    - 2 allocated red-link.default-on-link 1799415695888164704 type=vm since=2027-01-08T13:41:35Z
      net=red-link pod=default/virt-launcher-on-link-qnxmq uid=5619f0dc-d185-4551-b317-38a65937fd14
      cid=virt-launcher-on-link-qnxmq-162 if=net1 node=node-c vm=on-link vmi=7fdd0d7e-4508-44d5-9452-31c970296a59
      vmuid=d198b31e-43ac-4cca-96c7-6fbc7090336d
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceHandle
  metadata:
    creationTimestamp: "2027-01-08T13:41:23Z"
    generation: 1
    labels:
      ipam.allod.io/address-space: blue
    name: blue.blue.default-tenant
    resourceVersion: "1127"
    uid: 6ec21d74-7931-4f40-aec6-ba5ab22f7949
  spec:
    addresses:
    - 10.73.0.2
    handle: blue.default-tenant
- apiVersion: ipam.allod.io/v1alpha1
  kind: AddressSpaceHandle
  metadata:
    creationTimestamp: "2027-01-08T13:41:35Z"
    generation: 1
    labels:
      ipam.allod.io/address-space: red
    name: red.red-link.default-on-link
    resourceVersion: "1803"
    uid: 0019749e-ed2e-4cea-9c71-ac142e268051
  spec:
    addresses:
    - 10.73.0.2
    handle: red-link.default-on-link
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:16Z"
    generation: 2
    labels:
      ipam.allod.io/owner: pwtomr3dij34vo6uqgt2i7mcfekasc7h7ir5aiqh3dd3s75ly3yq
      ipam.allod.io/pool: services
    name: load-balancer-10-70-0-0-28-gipeunwdpqurukrft6guc6n263ndgjl2qycncrqtoe37pk43fgyq
    resourceVersion: "756"
    uid: 2ee6e2ca-22b9-4bc2-b26e-f4f117ed007b
  spec:
    blockSequence: "1799415676069037147"
    cidr: 10.70.0.0/28
    name: load-balancer
    pool: services
    state: confirmed
    type: virtual
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:07Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v4
    name: node-a.10-64-159-120-29
    resourceVersion: "335"
    uid: 25a2bae2-87aa-42aa-86b6-5f0f49582c81
  spec:
    blockSequence: "1799415667128356616"
    cidr: 10.64.159.120/29
    name: node-a
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:13Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v4
    name: node-a.10-64-159-128-29
    resourceVersion: "555"
    uid: 2b277b52-8ec6-403e-a94a-98f3ae801e8f
  spec:
    blockSequence: "1799415673354757623"
    cidr: 10.64.159.128/29
    name: node-a
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:07Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v6
    name: node-a.fd00-64--9f78-125
    resourceVersion: "339"
    uid: d03377f1-67f7-4777-ba09-47ed381bf8bb
  spec:
    blockSequence: "1799415667240532706"
    cidr: fd00:64::9f78/125
    name: node-a
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:12Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v6
    name: node-a.fd00-64--9f80-125
    resourceVersion: "509"
    uid: 13b5cae8-9fbb-4006-801d-c133707ce4b0
  spec:
    blockSequence: "1799415672812539467"
    cidr: fd00:64::9f80/125
    name: node-a
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:22Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v6
    name: node-a.fd00-64--9f88-125
    resourceVersion: "1087"
    uid: f543ab70-1de0-4fe2-8225-d20b808af135
  spec:
    blockSequence: "1799415682741744576"
    cidr: fd00:64::9f88/125
    name: node-a
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:08Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v4
    name: node-b.10-64-30-128-29
    resourceVersion: "352"
    uid: 6179d674-eda3-4568-8802-29e2f42229ed
  spec:
    blockSequence: "1799415668129734455"
    cidr: 10.64.30.128/29
    name: node-b
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:14Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v4
    name: node-b.10-64-30-136-29
    resourceVersion: "635"
    uid: a432102c-e170-44b7-aafe-4fa3afebfc16
  spec:
    blockSequence: "1799415674398308475"
    cidr: 10.64.30.136/29
    name: node-b
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:08Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v6
    name: node-b.fd00-64--1e80-125
    resourceVersion: "356"
    uid: 6593ddce-ecb4-4875-8d6d-a0acf5cbe05d
  spec:
    blockSequence: "1799415668238031414"
    cidr: fd00:64::1e80/125
    name: node-b
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:12Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v6
    name: node-b.fd00-64--1e88-125
    resourceVersion: "526"
    uid: 9e606132-ebc3-42fb-a984-87260e82fe36
  spec:
    blockSequence: "1799415672959397729"
    cidr: fd00:64::1e88/125
    name: node-b
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:09Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v4
    name: node-c.10-64-216-112-29
    resourceVersion: "364"
    uid: 5525f7ef-3d1a-47fc-a333-72a69c7c505c
  spec:
    blockSequence: "1799415669019860124"
    cidr: 10.64.216.112/29
    name: node-c
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:17Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v4
    name: node-c.10-64-216-120-29
    resourceVersion: "844"
    uid: d3d13e84-4ba4-4504-a66e-fc5e4cec1e15
  spec:
    blockSequence: "1799415677697313281"
    cidr: 10.64.216.120/29
    name: node-c
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:09Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: scarce
    name: node-c.10-65-0-0-27
    resourceVersion: "393"
    uid: 404e582a-cd88-419d-bce1-109c89a4bc4f
  spec:
    blockSequence: "1799415669591521472"
    cidr: 10.65.0.0/27
    name: node-c
    pool: scarce
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:21Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: lan
    name: node-c.10-72-0-0-26
    resourceVersion: "1032"
    uid: 1fd9b1da-39e1-418d-8834-695f305bab03
  spec:
    blockSequence: "1799415681619009171"
    cidr: 10.72.0.0/26
    name: node-c
    pool: lan
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:36Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: lan
    name: node-c.10-72-0-64-26
    resourceVersion: "1827"
    uid: 52630fc6-9551-4e48-80e4-3bd536e56178
  spec:
    blockSequence: "1799415696099856360"
    cidr: 10.72.0.64/26
    name: node-c
    pool: lan
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:23Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: widened
    name: node-c.10-75-0-0-26
    resourceVersion: "1147"
    uid: d61a1228-46d6-4682-a2ba-c970be65c8b0
  spec:
    blockSequence: "1799415683813650590"
    cidr: 10.75.0.0/26
    name: node-c
    pool: widened
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:32Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: probed
    name: node-c.10-76-0-0-28
    resourceVersion: "1573"
    uid: 0febf39c-f613-4f02-aaf5-446490072f4d
  spec:
    blockSequence: "1799415692701997454"
    cidr: 10.76.0.0/28
    name: node-c
    pool: probed
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:31Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: shared
    name: node-c.10-77-0-128-26
    resourceVersion: "1526"
    uid: 6e518dcd-c9f5-4277-9992-5449ffc98212
  spec:
    blockSequence: "1799415691941750204"
    cidr: 10.77.0.128/26
    name: node-c
    pool: shared
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:31Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: subnets
    name: node-c.10-78-0-128-26
    resourceVersion: "1509"
    uid: e848a699-b3fe-418e-802e-5b95e822dc77
  spec:
    blockSequence: "1799415691687983507"
    cidr: 10.78.0.128/26
    name: node-c
    pool: subnets
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:35Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: office
    name: node-c.10-79-0-128-26
    resourceVersion: "1774"
    uid: 39e1643d-f512-4d88-8db0-a0aa138cf3cb
  spec:
    blockSequence: "1799415695589400071"
    cidr: 10.79.0.128/26
    name: node-c
    pool: office
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:09Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v6
    name: node-c.fd00-64--d870-125
    resourceVersion: "368"
    uid: 92466dbb-39db-4df7-9923-1cea9621d985
  spec:
    blockSequence: "1799415669125361109"
    cidr: fd00:64::d870/125
    name: node-c
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2027-01-08T13:41:12Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v6
    name: node-c.fd00-64--d878-125
    resourceVersion: "512"
    uid: 80834770-f1fb-469a-b604-9669372a81cd
  spec:
    blockSequence: "1799415672852837776"
    cidr: fd00:64::d878/125
    name: node-c
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:07Z"
    generation: 46
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      pod.ipam.allod.io/vv76lw7c3s3zieddj2xmn6n2k4dknypchnn7gcg4djyxs4mzjvva: ""
      pod.ipam.allod.io/yfcc2fenwngdgaor7ujirvotdcpprjctykon2yc6xbomzdqjywaq: ""
    name: 10-64-159-120-29
    resourceVersion: "1907"
    uid: 4e68ca43-b53c-4d55-bfac-ce9ae641533b
  spec:
    affinity: host:node-a
    cidr: 10.64.159.120/29
    claimedAt: "2027-01-08T13:41:07.128355173Z"
    format: 1
    queue: "1"
    sequence: 1799415696440065790
    slots:
    - 0 allocated k8s-pod-network.steady-node-a-1 1799415667217216012 type=workload
      since=2027-01-08T13:41:07Z net=k8s-pod-network pod=default/steady-node-a uid=b056a07e-1a1a-43c1-a16a-a68e6ef2b684
      cid=steady-node-a-1 if=eth0 node=node-a
    - 2 allocated default.db-1 1799415673382134076 type=sticky since=2027-01-08T13:41:13Z
      net=k8s-pod-network pod=default/db-1 uid=4c47b1aa-ab29-407d-babc-fbc1847c5fc6
      if=eth0 keeper=StatefulSet.apps/db retention=Retain
    - 3 allocated vxlan-tunnel-addr-node-a 1799415671079914353 type=vxlanTunnelAddress
      since=2027-01-08T13:41:11Z if=allod-vxlan node=node-a nodeuid=acbe2459-a61d-4254-b5f2-e47c4c2d2d82
    - 4 allocated k8s-pod-network.load-node-a-47-169 1799415696440065790 type=workload
      since=2027-01-08T13:41:36Z net=k8s-pod-network pod=default/load-node-a-47 uid=e1271f71-6296-45cf-ac1a-1c447ab82131
      cid=load-node-a-47-169 if=eth0 node=node-a
    - 5 cooling - 1799415693589602904 type=workload released=2027-01-08T13:41:40.012010797Z
      last=k8s-pod-network.load-node-a-40-145 net=k8s-pod-network pod=default/load-node-a-40
      uid=71085175-5616-4995-a119-3ea226727c6f cid=load-node-a-40-145 if=eth0 node=node-a
    - 6 allocated default.db-0 1799415672970481586 type=sticky since=2027-01-08T13:41:12Z
      net=k8s-pod-network pod=default/db-0 uid=c512ba35-0924-4c50-8cbf-fcff507019e4
      cid=db-0-25 if=eth0 node=node-b keeper=StatefulSet.apps/db retention=Retain
    - 7 allocated k8s-pod-network.load-node-a-46-165 1799415695884549463 type=workload
      since=2027-01-08T13:41:35Z net=k8s-pod-network pod=default/load-node-a-46 uid=e81df0c4-d0bf-447f-811c-141fcfaa5a12
      cid=load-node-a-46-165 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:13Z"
    generation: 28
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      pod.ipam.allod.io/oihukwhxgv7pgz4wafvact23kmovhp54qcqtzjr7wkaibx2e26wa: ""
      pod.ipam.allod.io/xcfs7zypaxxfdv6pvokxalnn35wnkrjff4b2qijg73lg7sgdbo4a: ""
    name: 10-64-159-128-29
    resourceVersion: "1881"
    uid: c78cc741-31c8-4e8f-aba3-d7ec8156df34
  spec:
    affinity: host:node-a
    cidr: 10.64.159.128/29
    claimedAt: "2027-01-08T13:41:13.354755238Z"
    format: 1
    queue: "5"
    sequence: 1799415696653234647
    slots:
    - 0 allocated k8s-pod-network.load-node-a-41-148 1799415693945682929 type=workload
      since=2027-01-08T13:41:33Z net=k8s-pod-network pod=default/load-node-a-41 uid=9e5728e0-3545-4a85-9cca-ecdb8ae4513d
      cid=load-node-a-41-148 if=eth0 node=node-a
    - 1 allocated k8s-pod-network.load-node-a-44-157 1799415694990468314 type=workload
      since=2027-01-08T13:41:34Z net=k8s-pod-network pod=default/load-node-a-44 uid=8c170c7a-00c8-4e13-b8ce-32b30ec769b2
      cid=load-node-a-44-157 if=eth0 node=node-a
    - 2 allocated claim/default/camera 1799415673643610544 type=sticky since=2027-01-08T13:41:13Z
      net=k8s-pod-network pod=default/runs uid=922447a3-28fd-4f71-a5b2-3185fe510d7f
      cid=runs-34 if=eth0 node=node-a keeper=IPAMClaim.k8s.cni.cncf.io/camera
    - 3 allocated claim/default/printer 1799415674089165058 type=sticky since=2027-01-08T13:41:13Z
      net=k8s-pod-network pod=default/ends uid=a6d115a0-68d4-42bb-ae04-5e5ddc79db66
      if=eth0 keeper=IPAMClaim.k8s.cni.cncf.io/printer
    - 4 cooling - 1799415696653234647 type=workload released=2027-01-08T13:41:39.061246429Z
      last=k8s-pod-network.bait-1-170 net=k8s-pod-network pod=default/bait-1 uid=c55f1787-b1cf-491a-b3ef-5e905c6453ea
      cid=bait-1-170 if=eth0 node=node-a
    - 6 cooling - 1799415690786961208 type=workload released=2027-01-08T13:41:39.061244165Z
      last=k8s-pod-network.load-node-a-35-126 net=k8s-pod-network pod=default/load-node-a-35
      uid=ab6a0ef1-3b09-4a06-bc56-2949d0431558 cid=load-node-a-35-126 if=eth0 node=node-a
    - 7 allocated k8s-pod-network.load-node-a-43-154 1799415694748741894 type=workload
      since=2027-01-08T13:41:34Z net=k8s-pod-network pod=default/load-node-a-43 uid=34227a6e-ee72-48fd-96bc-cd1f18d5a747
      cid=load-node-a-43-154 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:09Z"
    generation: 54
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-64-216-112-29
    resourceVersion: "1894"
    uid: e055f6a4-3d00-4150-88f1-ae0d8c6b397c
  spec:
    affinity: host:node-c
    cidr: 10.64.216.112/29
    claimedAt: "2027-01-08T13:41:09.01985823Z"
    format: 1
    queue: "2"
    sequence: 1799415699690234159
    slots:
    - 0 allocated k8s-pod-network.steady-node-c-3 1799415669102366147 type=workload
      since=2027-01-08T13:41:09Z net=k8s-pod-network pod=default/steady-node-c uid=2e9347c9-ae43-4d38-b4fa-441792aa2158
      cid=steady-node-c-3 if=eth0 node=node-c
    - 1 allocated k8s-pod-network.load-node-c-44-149 1799415694098288141 type=workload
      since=2027-01-08T13:41:34Z net=k8s-pod-network pod=default/load-node-c-44 uid=455091a6-9869-461f-af1e-d7d4bdfffe2a
      cid=load-node-c-44-149 if=eth0 node=node-c
    - 3 allocated vxlan-tunnel-addr-node-c 1799415671174798857 type=vxlanTunnelAddress
      since=2027-01-08T13:41:11Z if=allod-vxlan node=node-c nodeuid=770f8130-658c-495c-aa99-4cb0cdd98303
    - 4 allocated k8s-pod-network.load-node-c-47-158 1799415695381381434 type=workload
      since=2027-01-08T13:41:35Z net=k8s-pod-network pod=default/load-node-c-47 uid=ba9218eb-f2bf-47f1-be85-460bf681d84c
      cid=load-node-c-47-158 if=eth0 node=node-c
    - 5 allocated k8s-pod-network.load-node-c-49-166 1799415696112802492 type=workload
      since=2027-01-08T13:41:36Z net=k8s-pod-network pod=default/load-node-c-49 uid=7ef8d650-219a-414b-b092-6dc98558ff25
      cid=load-node-c-49-166 if=eth0 node=node-c
    - 6 allocated k8s-pod-network.load-node-c-43-146 1799415693773346500 type=workload
      since=2027-01-08T13:41:33Z net=k8s-pod-network pod=default/load-node-c-43 uid=66dedca9-f885-4017-b5bb-7c0cd3a166df
      cid=load-node-c-43-146 if=eth0 node=node-c
    - 7 allocated k8s-pod-network.load-node-c-50-171 1799415699690234159 type=workload
      since=2027-01-08T13:41:39Z net=k8s-pod-network pod=default/load-node-c-50 uid=59574b8f-e9ec-43fb-b02f-9187fd84ca3a
      cid=load-node-c-50-171 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:17Z"
    generation: 14
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-64-216-120-29
    resourceVersion: "1733"
    uid: 42b91737-ade2-472e-a891-02ca07a325aa
  spec:
    affinity: host:node-c
    cidr: 10.64.216.120/29
    claimedAt: "2027-01-08T13:41:17.697310906Z"
    format: 1
    queue: 7,0-5
    sequence: 1799415694977126609
    slots:
    - 6 allocated k8s-pod-network.load-node-c-46-156 1799415694977126609 type=workload
      since=2027-01-08T13:41:34Z net=k8s-pod-network pod=default/load-node-c-46 uid=3cb1b3ac-aa48-4e51-b17c-99be830184d1
      cid=load-node-c-46-156 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:08Z"
    generation: 52
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: 10-64-30-128-29
    resourceVersion: "1903"
    uid: 1ae11b80-7380-4f96-939e-649c0ce97388
  spec:
    affinity: host:node-b
    cidr: 10.64.30.128/29
    claimedAt: "2027-01-08T13:41:08.129732622Z"
    format: 1
    queue: 1,2
    sequence: 1799415699680877083
    slots:
    - 0 allocated k8s-pod-network.steady-node-b-2 1799415668213946111 type=workload
      since=2027-01-08T13:41:08Z net=k8s-pod-network pod=default/steady-node-b uid=6887ec2c-9b8f-4f23-8f22-0bb0d98c8a4d
      cid=steady-node-b-2 if=eth0 node=node-b
    - 3 allocated vxlan-tunnel-addr-node-b 1799415671062159535 type=vxlanTunnelAddress
      since=2027-01-08T13:41:11Z if=allod-vxlan node=node-b nodeuid=dc9b9389-a9e3-4e81-b9b2-1d655df8cd9f
    - 4 allocated k8s-pod-network.load-node-b-47-164 1799415695822229811 type=workload
      since=2027-01-08T13:41:35Z net=k8s-pod-network pod=default/load-node-b-47 uid=c8e97f0f-eeab-4f6f-9d05-f940e0b96ea7
      cid=load-node-b-47-164 if=eth0 node=node-b
    - 5 allocated k8s-pod-network.load-node-b-49-173 1799415699680877083 type=workload
      since=2027-01-08T13:41:39Z net=k8s-pod-network pod=default/load-node-b-49 uid=f642ad41-a002-4e09-b41d-5a99624e0ecf
      cid=load-node-b-49-173 if=eth0 node=node-b
    - 6 allocated k8s-pod-network.load-node-b-43-150 1799415694240652586 type=workload
      since=2027-01-08T13:41:34Z net=k8s-pod-network pod=default/load-node-b-43 uid=db15c9b0-7fe4-43f0-a92a-8a083dd5c39b
      cid=load-node-b-43-150 if=eth0 node=node-b
    - 7 cooling - 1799415693557867258 type=workload released=2027-01-08T13:41:39.953621322Z
      last=k8s-pod-network.load-node-b-41-144 net=k8s-pod-network pod=default/load-node-b-41
      uid=689168a8-0359-43b5-aadd-7073834503b6 cid=load-node-b-41-144 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:14Z"
    generation: 21
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      vm.ipam.allod.io/m7f2rd3jgd6o6kv7mr7qrgd5nzjg7tmsclh6hocif5lvzk2i7qua: ""
      vm.ipam.allod.io/nhnnshbnoybrnotrcqdo3q43sr6dco44khw3eo6cewotp3lodwoq: ""
    name: 10-64-30-136-29
    resourceVersion: "1763"
    uid: 4d29d5cb-46f2-4512-bbf7-750d58bf1ad7
  spec:
    affinity: host:node-b
    cidr: 10.64.30.136/29
    claimedAt: "2027-01-08T13:41:14.398303946Z"
    format: 1
    queue: 4-7
    sequence: 1799415695422452333
    slots:
    - 0 allocated k8s-pod-network.default-stopped 1799415674752339214 type=vm since=2027-01-08T13:41:14Z
      net=k8s-pod-network pod=default/ if=eth0 vm=stopped vmi=78ad9cc3-748f-4f9b-8238-98722dd47e63
      vmuid=6f0381a6-d70f-4e11-81bf-0a1f17ec18ff
    - 1 allocated k8s-pod-network.default-migrating 1799415675624014498 type=vm since=2027-01-08T13:41:15Z
      net=k8s-pod-network pod=default/virt-launcher-migrating-zrnjf uid=e8f5bb3e-6c3b-46d7-a2a8-85c03402f13b
      cid=virt-launcher-migrating-zrnjf-44 if=eth0 node=node-b vm=migrating vmi=95709c2d-ebeb-4f65-8bbc-7394b0897593
      vmuid=e4c545f1-f84d-477a-9e22-cf58e007f2d4 alt-net=k8s-pod-network alt-pod=default/virt-launcher-migrating-rqm4s
      alt-uid=75a6617b-119a-48fb-8987-64d58bea202b alt-cid=virt-launcher-migrating-rqm4s-48
      alt-if=eth0 alt-node=node-a alt-vm=migrating alt-vmi=95709c2d-ebeb-4f65-8bbc-7394b0897593
      alt-vmuid=e4c545f1-f84d-477a-9e22-cf58e007f2d4 alt-migration=f8294fd0-d81c-49d8-89d8-8279f6089343
    - 2 allocated k8s-pod-network.load-node-b-44-152 1799415694564217711 type=workload
      since=2027-01-08T13:41:34Z net=k8s-pod-network pod=default/load-node-b-44 uid=002afa10-7579-4ba7-a684-7d75f9793ed3
      cid=load-node-b-44-152 if=eth0 node=node-b
    - 3 allocated k8s-pod-network.load-node-b-46-159 1799415695422452333 type=workload
      since=2027-01-08T13:41:35Z net=k8s-pod-network pod=default/load-node-b-46 uid=64bad715-bb4c-48d3-85f3-4d9ce25dc670
      cid=load-node-b-46-159 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:09Z"
    generation: 95
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: scarce
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: 10-65-0-0-27
    resourceVersion: "1905"
    uid: b821c4ea-48ab-4d48-b42f-ff36d81627b5
  spec:
    affinity: host:node-c
    cidr: 10.65.0.0/27
    claimedAt: "2027-01-08T13:41:09.591519588Z"
    format: 1
    queue: 1,31,22-30,0,3,2,4,6,5,7-10,12,11
    sequence: 1799415699672293259
    slots:
    - 13 cooling - 1799415693378430903 type=workload released=2027-01-08T13:41:40.000333585Z
      last=k8s-pod-network.load-node-c-42-143 net=k8s-pod-network pod=default/load-node-c-42
      uid=e8620d1c-a4eb-455f-969d-b12f3a404aaa cid=load-node-c-42-143 if=eth0 node=node-c
    - 14 allocated k8s-pod-network.load-node-a-42-151 1799415694327146307 type=workload
      since=2027-01-08T13:41:34Z net=k8s-pod-network pod=default/load-node-a-42 uid=5210541d-beef-487b-a865-6268c79bd977
      cid=load-node-a-42-151 if=eth0 node=node-a
    - 15 allocated k8s-pod-network.load-node-b-42-147 1799415693883872030 type=workload
      since=2027-01-08T13:41:33Z net=k8s-pod-network pod=default/load-node-b-42 uid=6445afd5-4481-4785-beed-8d7f3a6b0054
      cid=load-node-b-42-147 if=eth0 node=node-b
    - 16 allocated k8s-pod-network.load-node-c-45-153 1799415694563477466 type=workload
      since=2027-01-08T13:41:34Z net=k8s-pod-network pod=default/load-node-c-45 uid=9c848c15-d2e6-442f-9c57-91f10cb2ebac
      cid=load-node-c-45-153 if=eth0 node=node-c
    - 17 allocated k8s-pod-network.load-node-b-45-155 1799415694981333974 type=workload
      since=2027-01-08T13:41:34Z net=k8s-pod-network pod=default/load-node-b-45 uid=76dc1051-f9bb-4ddc-8ac5-1e3a3279e105
      cid=load-node-b-45-155 if=eth0 node=node-b
    - 18 allocated k8s-pod-network.load-node-a-45-160 1799415695480534092 type=workload
      since=2027-01-08T13:41:35Z net=k8s-pod-network pod=default/load-node-a-45 uid=17619e45-8c65-4381-926a-84ee8008d958
      cid=load-node-a-45-160 if=eth0 node=node-a
    - 19 allocated k8s-pod-network.load-node-c-48-163 1799415695764108718 type=workload
      since=2027-01-08T13:41:35Z net=k8s-pod-network pod=default/load-node-c-48 uid=57eff518-2e7e-4976-b8ae-d7b874e797cd
      cid=load-node-c-48-163 if=eth0 node=node-c
    - 20 allocated k8s-pod-network.load-node-b-48-168 1799415696415308507 type=workload
      since=2027-01-08T13:41:36Z net=k8s-pod-network pod=default/load-node-b-48 uid=06eb6aa6-e5b4-47b6-8d19-b89d5c76c2b5
      cid=load-node-b-48-168 if=eth0 node=node-b
    - 21 allocated k8s-pod-network.load-node-a-48-172 1799415699672293259 type=workload
      since=2027-01-08T13:41:39Z net=k8s-pod-network pod=default/load-node-a-48 uid=ff4be144-ccfb-40b1-8423-254855c882d0
      cid=load-node-a-48-172 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:16Z"
    generation: 3
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: services
      ipam.allod.io/space: free
    name: 10-70-0-0-28
    resourceVersion: "783"
    uid: fad9fcd5-a5f7-40a3-8681-ed48bf08af5e
  spec:
    affinity: virtual:load-balancer
    cidr: 10.70.0.0/28
    claimedAt: "2027-01-08T13:41:16.069035434Z"
    format: 1
    queue: 2-15
    sequence: 1799415676444510242
    slots:
    - 0 allocated lb-746d0ee6d2904d995a11913ef84f6368ae8c79738d451c0231c3244dc39ed392
      1799415676126742429 type=loadBalancer since=2027-01-08T13:41:16Z pod=default/
      svc=web svcuid=9966e3f4-499e-4326-9699-5d190e8863d2
    - 1 allocated lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
      1799415676444510242 type=loadBalancer since=2027-01-08T13:41:16Z pod=default/
      sharing=dns
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:21Z"
    generation: 3
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: lan
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-72-0-0-26
    resourceVersion: "1812"
    uid: 12f20458-4f91-471b-b717-5a8f6b273ff0
  spec:
    affinity: host:node-c
    cidr: 10.72.0.0/26
    claimedAt: "2027-01-08T13:41:21.619007458Z"
    format: 1
    queue: 0-19,21-62
    sequence: 1799415695971563609
    slots:
    - 20 allocated db.guest-1-79 1799415681666726627 type=workload since=2027-01-08T13:41:21Z
      net=db pod=default/guest-1 uid=e2ed86c8-877c-488a-ac9e-bc23e06a3bcb cid=guest-1-79
      if=net1 node=node-c
    - 63 allocated dra.claim-of-trainer.b17a1a6b-792a-48c3-8928-b407b4a7b846 1799415695971563609
      type=dra since=2027-01-08T13:41:35Z net=allod.io/lan pod=default/trainer uid=b17a1a6b-792a-48c3-8928-b407b4a7b846
      if=0000:8a:00.0 node=node-c claim=trainer
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:36Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: lan
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-72-0-64-26
    resourceVersion: "1828"
    uid: 8d1f47fc-562c-41ac-a1b8-d500dfbb4637
  spec:
    affinity: host:node-c
    cidr: 10.72.0.64/26
    claimedAt: "2027-01-08T13:41:36.099854957Z"
    format: 1
    queue: 1-63
    sequence: 1799415696167996363
    slots:
    - 0 allocated dra.claim-of-leaver.34c0fbde-14e8-4c87-b68d-c03f4dc8a517 1799415696167996363
      type=dra since=2027-01-08T13:41:36Z net=allod.io/lan pod=default/leaver uid=34c0fbde-14e8-4c87-b68d-c03f4dc8a517
      if=0000:8a:00.0 node=node-c claim=leaver
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:23Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: widened
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-75-0-0-26
    resourceVersion: "1149"
    uid: c9bb1f88-53a9-49be-a42a-de244a17fe16
  spec:
    affinity: host:node-c
    cidr: 10.75.0.0/26
    claimedAt: "2027-01-08T13:41:23.813648286Z"
    format: 1
    queue: 1-63
    sequence: 1799415683865347526
    slots:
    - 0 allocated widened.guest-4-92 1799415683865347526 type=workload since=2027-01-08T13:41:23Z
      net=widened pod=default/guest-4 uid=8e1b8c7f-b303-4aca-b230-da59af72bc4a cid=guest-4-92
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:32Z"
    generation: 4
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: probed
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-76-0-0-28
    resourceVersion: "1581"
    uid: 833c954b-3b27-4673-a13f-ab9a1f058575
  spec:
    affinity: host:node-c
    cidr: 10.76.0.0/28
    claimedAt: "2027-01-08T13:41:32.701995931Z"
    format: 1
    queue: 0,1,4-15
    sequence: 1799415692842805707
    slots:
    - 2 allocated foreign.10.76.0.2 1799415692821101742 type=foreign since=2027-01-08T13:41:32Z
      net=probed mac=02:00:00:00:00:01 seenfrom=node-c
    - 3 allocated probed.guest-7-136 1799415692842805707 type=workload since=2027-01-08T13:41:32Z
      net=probed pod=default/guest-7 uid=7e4a4b77-a497-4a4f-96b5-92a7e97dc6b8 cid=guest-7-136
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:31Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: shared
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-77-0-128-26
    resourceVersion: "1529"
    uid: 80e38c1e-3a04-48d5-b070-4c0947bd1d6a
  spec:
    affinity: host:node-c
    cidr: 10.77.0.128/26
    claimedAt: "2027-01-08T13:41:31.941748821Z"
    format: 1
    queue: 1-63
    sequence: 1799415692001745953
    slots:
    - 0 allocated shared.guest-6-132 1799415692001745953 type=workload since=2027-01-08T13:41:32Z
      net=shared pod=default/guest-6 uid=f416f301-0110-4db2-973e-a253c95d3ca0 cid=guest-6-132
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:31Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: subnets
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-78-0-128-26
    resourceVersion: "1510"
    uid: d84dd186-58a7-4ba8-9d87-d3cad397ebd1
  spec:
    affinity: host:node-c
    cidr: 10.78.0.128/26
    claimedAt: "2027-01-08T13:41:31.687979439Z"
    format: 1
    queue: 1-63
    sequence: 1799415691738640506
    slots:
    - 0 allocated subnets.guest-5-131 1799415691738640506 type=workload since=2027-01-08T13:41:31Z
      net=subnets pod=default/guest-5 uid=6c254cc2-33a1-4a78-acee-aa8724c72116 cid=guest-5-131
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:35Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: office
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-79-0-128-26
    resourceVersion: "1776"
    uid: ed1cf772-26c3-4f92-a040-a67359e54f97
  spec:
    affinity: host:node-c
    cidr: 10.79.0.128/26
    claimedAt: "2027-01-08T13:41:35.589398508Z"
    format: 1
    queue: 1-63
    sequence: 1799415695622037020
    slots:
    - 0 allocated office.guest-8-161 1799415695622037020 type=workload since=2027-01-08T13:41:35Z
      net=office pod=default/guest-8 uid=ed7f846b-a58a-462b-86d6-775f5da7fd55 cid=guest-8-161
      if=net1 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:08Z"
    generation: 61
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: fd00-64--1e80-125
    resourceVersion: "1904"
    uid: dfc26d84-d294-4901-9728-e4767d0dc978
  spec:
    affinity: host:node-b
    cidr: fd00:64::1e80/125
    claimedAt: "2027-01-08T13:41:08.238030482Z"
    format: 1
    queue: "2"
    sequence: 1799415699697682830
    slots:
    - 0 allocated k8s-pod-network.steady-node-b-2 1799415668246688157 type=workload
      since=2027-01-08T13:41:08Z net=k8s-pod-network pod=default/steady-node-b uid=6887ec2c-9b8f-4f23-8f22-0bb0d98c8a4d
      cid=steady-node-b-2 if=eth0 node=node-b
    - 1 allocated k8s-pod-network.load-node-b-45-155 1799415694990845307 type=workload
      since=2027-01-08T13:41:34Z net=k8s-pod-network pod=default/load-node-b-45 uid=76dc1051-f9bb-4ddc-8ac5-1e3a3279e105
      cid=load-node-b-45-155 if=eth0 node=node-b
    - 3 allocated vxlan-v6-tunnel-addr-node-b 1799415671839515499 type=vxlanV6TunnelAddress
      since=2027-01-08T13:41:11Z if=allod-vxlan node=node-b nodeuid=dc9b9389-a9e3-4e81-b9b2-1d655df8cd9f
    - 4 allocated k8s-pod-network.load-node-b-47-164 1799415695831745783 type=workload
      since=2027-01-08T13:41:35Z net=k8s-pod-network pod=default/load-node-b-47 uid=c8e97f0f-eeab-4f6f-9d05-f940e0b96ea7
      cid=load-node-b-47-164 if=eth0 node=node-b
    - 5 allocated k8s-pod-network.load-node-b-48-168 1799415696428213282 type=workload
      since=2027-01-08T13:41:36Z net=k8s-pod-network pod=default/load-node-b-48 uid=06eb6aa6-e5b4-47b6-8d19-b89d5c76c2b5
      cid=load-node-b-48-168 if=eth0 node=node-b
    - 6 allocated k8s-pod-network.load-node-b-49-173 1799415699697682830 type=workload
      since=2027-01-08T13:41:39Z net=k8s-pod-network pod=default/load-node-b-49 uid=f642ad41-a002-4e09-b41d-5a99624e0ecf
      cid=load-node-b-49-173 if=eth0 node=node-b
    - 7 cooling - 1799415693566444373 type=workload released=2027-01-08T13:41:39.966350207Z
      last=k8s-pod-network.load-node-b-41-144 net=k8s-pod-network pod=default/load-node-b-41
      uid=689168a8-0359-43b5-aadd-7073834503b6 cid=load-node-b-41-144 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:12Z"
    generation: 41
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      vm.ipam.allod.io/m7f2rd3jgd6o6kv7mr7qrgd5nzjg7tmsclh6hocif5lvzk2i7qua: ""
      vm.ipam.allod.io/nhnnshbnoybrnotrcqdo3q43sr6dco44khw3eo6cewotp3lodwoq: ""
    name: fd00-64--1e88-125
    resourceVersion: "1882"
    uid: 1adfa834-2cb3-4f2a-97d4-20dd9b762f2d
  spec:
    affinity: host:node-b
    cidr: fd00:64::1e88/125
    claimedAt: "2027-01-08T13:41:12.959396377Z"
    format: 1
    queue: "6"
    sequence: 1799415695443953559
    slots:
    - 0 allocated k8s-pod-network.load-node-b-44-152 1799415694577359580 type=workload
      since=2027-01-08T13:41:34Z net=k8s-pod-network pod=default/load-node-b-44 uid=002afa10-7579-4ba7-a684-7d75f9793ed3
      cid=load-node-b-44-152 if=eth0 node=node-b
    - 1 allocated k8s-pod-network.load-node-b-42-147 1799415693888897226 type=workload
      since=2027-01-08T13:41:33Z net=k8s-pod-network pod=default/load-node-b-42 uid=6445afd5-4481-4785-beed-8d7f3a6b0054
      cid=load-node-b-42-147 if=eth0 node=node-b
    - 2 allocated k8s-pod-network.load-node-b-46-159 1799415695443953559 type=workload
      since=2027-01-08T13:41:35Z net=k8s-pod-network pod=default/load-node-b-46 uid=64bad715-bb4c-48d3-85f3-4d9ce25dc670
      cid=load-node-b-46-159 if=eth0 node=node-b
    - 3 allocated k8s-pod-network.default-stopped 1799415674782400874 type=vm since=2027-01-08T13:41:14Z
      net=k8s-pod-network pod=default/ if=eth0 vm=stopped vmi=78ad9cc3-748f-4f9b-8238-98722dd47e63
      vmuid=6f0381a6-d70f-4e11-81bf-0a1f17ec18ff
    - 4 allocated k8s-pod-network.default-migrating 1799415675580897873 type=vm since=2027-01-08T13:41:15Z
      net=k8s-pod-network pod=default/virt-launcher-migrating-zrnjf uid=e8f5bb3e-6c3b-46d7-a2a8-85c03402f13b
      cid=virt-launcher-migrating-zrnjf-44 if=eth0 node=node-b vm=migrating vmi=95709c2d-ebeb-4f65-8bbc-7394b0897593
      vmuid=e4c545f1-f84d-477a-9e22-cf58e007f2d4 alt-net=k8s-pod-network alt-pod=default/virt-launcher-migrating-rqm4s
      alt-uid=75a6617b-119a-48fb-8987-64d58bea202b alt-cid=virt-launcher-migrating-rqm4s-48
      alt-if=eth0 alt-node=node-a alt-vm=migrating alt-vmi=95709c2d-ebeb-4f65-8bbc-7394b0897593
      alt-vmuid=e4c545f1-f84d-477a-9e22-cf58e007f2d4 alt-migration=f8294fd0-d81c-49d8-89d8-8279f6089343
    - 5 cooling - 1799415690269770263 type=workload released=2027-01-08T13:41:39.060956626Z
      last=k8s-pod-network.load-node-b-35-124 net=k8s-pod-network pod=default/load-node-b-35
      uid=7cfe23fc-8d65-4a8f-825b-256193bf7baf cid=load-node-b-35-124 if=eth0 node=node-b
    - 7 allocated k8s-pod-network.load-node-b-43-150 1799415694271110868 type=workload
      since=2027-01-08T13:41:34Z net=k8s-pod-network pod=default/load-node-b-43 uid=db15c9b0-7fe4-43f0-a92a-8a083dd5c39b
      cid=load-node-b-43-150 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:07Z"
    generation: 58
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      pod.ipam.allod.io/yfcc2fenwngdgaor7ujirvotdcpprjctykon2yc6xbomzdqjywaq: ""
    name: fd00-64--9f78-125
    resourceVersion: "1910"
    uid: f5686d56-a9fb-46ed-aa9d-b4163aa1684c
  spec:
    affinity: host:node-a
    cidr: fd00:64::9f78/125
    claimedAt: "2027-01-08T13:41:07.240531193Z"
    format: 1
    queue: "2"
    sequence: 1799415696657854695
    slots:
    - 0 allocated k8s-pod-network.steady-node-a-1 1799415667246850411 type=workload
      since=2027-01-08T13:41:07Z net=k8s-pod-network pod=default/steady-node-a uid=b056a07e-1a1a-43c1-a16a-a68e6ef2b684
      cid=steady-node-a-1 if=eth0 node=node-a
    - 1 allocated k8s-pod-network.load-node-a-45-160 1799415695498582625 type=workload
      since=2027-01-08T13:41:35Z net=k8s-pod-network pod=default/load-node-a-45 uid=17619e45-8c65-4381-926a-84ee8008d958
      cid=load-node-a-45-160 if=eth0 node=node-a
    - 3 allocated vxlan-v6-tunnel-addr-node-a 1799415671961103891 type=vxlanV6TunnelAddress
      since=2027-01-08T13:41:11Z if=allod-vxlan node=node-a nodeuid=acbe2459-a61d-4254-b5f2-e47c4c2d2d82
    - 4 allocated k8s-pod-network.load-node-a-47-169 1799415696447034815 type=workload
      since=2027-01-08T13:41:36Z net=k8s-pod-network pod=default/load-node-a-47 uid=e1271f71-6296-45cf-ac1a-1c447ab82131
      cid=load-node-a-47-169 if=eth0 node=node-a
    - 5 cooling - 1799415696657854695 type=workload released=2027-01-08T13:41:39.057583793Z
      last=k8s-pod-network.bait-1-170 net=k8s-pod-network pod=default/bait-1 uid=c55f1787-b1cf-491a-b3ef-5e905c6453ea
      cid=bait-1-170 if=eth0 node=node-a
    - 6 cooling - 1799415693597715539 type=workload released=2027-01-08T13:41:40.035462864Z
      last=k8s-pod-network.load-node-a-40-145 net=k8s-pod-network pod=default/load-node-a-40
      uid=71085175-5616-4995-a119-3ea226727c6f cid=load-node-a-40-145 if=eth0 node=node-a
    - 7 allocated default.db-0 1799415672945373168 type=sticky since=2027-01-08T13:41:12Z
      net=k8s-pod-network pod=default/db-0 uid=c512ba35-0924-4c50-8cbf-fcff507019e4
      cid=db-0-25 if=eth0 node=node-b keeper=StatefulSet.apps/db retention=Retain
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:12Z"
    generation: 40
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: cooling
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      pod.ipam.allod.io/oihukwhxgv7pgz4wafvact23kmovhp54qcqtzjr7wkaibx2e26wa: ""
      pod.ipam.allod.io/vv76lw7c3s3zieddj2xmn6n2k4dknypchnn7gcg4djyxs4mzjvva: ""
      pod.ipam.allod.io/xcfs7zypaxxfdv6pvokxalnn35wnkrjff4b2qijg73lg7sgdbo4a: ""
    name: fd00-64--9f80-125
    resourceVersion: "1883"
    uid: cb0e01e0-ee77-4941-a469-b8f096a0f072
  spec:
    affinity: host:node-a
    cidr: fd00:64::9f80/125
    claimedAt: "2027-01-08T13:41:12.812537874Z"
    format: 1
    queue: ""
    sequence: 1799415695895724490
    slots:
    - 0 allocated k8s-pod-network.load-node-a-42-151 1799415694361029900 type=workload
      since=2027-01-08T13:41:34Z net=k8s-pod-network pod=default/load-node-a-42 uid=5210541d-beef-487b-a865-6268c79bd977
      cid=load-node-a-42-151 if=eth0 node=node-a
    - 1 allocated k8s-pod-network.load-node-a-43-154 1799415694764766027 type=workload
      since=2027-01-08T13:41:34Z net=k8s-pod-network pod=default/load-node-a-43 uid=34227a6e-ee72-48fd-96bc-cd1f18d5a747
      cid=load-node-a-43-154 if=eth0 node=node-a
    - 2 allocated default.db-1 1799415673395540650 type=sticky since=2027-01-08T13:41:13Z
      net=k8s-pod-network pod=default/db-1 uid=4c47b1aa-ab29-407d-babc-fbc1847c5fc6
      if=eth0 keeper=StatefulSet.apps/db retention=Retain
    - 3 allocated k8s-pod-network.load-node-a-46-165 1799415695895724490 type=workload
      since=2027-01-08T13:41:35Z net=k8s-pod-network pod=default/load-node-a-46 uid=e81df0c4-d0bf-447f-811c-141fcfaa5a12
      cid=load-node-a-46-165 if=eth0 node=node-a
    - 4 cooling - 1799415690830918316 type=workload released=2027-01-08T13:41:39.061507277Z
      last=k8s-pod-network.load-node-a-35-126 net=k8s-pod-network pod=default/load-node-a-35
      uid=ab6a0ef1-3b09-4a06-bc56-2949d0431558 cid=load-node-a-35-126 if=eth0 node=node-a
    - 5 allocated claim/default/camera 1799415673662388392 type=sticky since=2027-01-08T13:41:13Z
      net=k8s-pod-network pod=default/runs uid=922447a3-28fd-4f71-a5b2-3185fe510d7f
      cid=runs-34 if=eth0 node=node-a keeper=IPAMClaim.k8s.cni.cncf.io/camera
    - 6 allocated claim/default/printer 1799415674096780512 type=sticky since=2027-01-08T13:41:13Z
      net=k8s-pod-network pod=default/ends uid=a6d115a0-68d4-42bb-ae04-5e5ddc79db66
      if=eth0 keeper=IPAMClaim.k8s.cni.cncf.io/printer
    - 7 allocated k8s-pod-network.load-node-a-41-148 1799415693960832275 type=workload
      since=2027-01-08T13:41:33Z net=k8s-pod-network pod=default/load-node-a-41 uid=9e5728e0-3545-4a85-9cca-ecdb8ae4513d
      cid=load-node-a-41-148 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:22Z"
    generation: 7
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
    name: fd00-64--9f88-125
    resourceVersion: "1893"
    uid: 3667c0ca-40ed-46c7-b88a-040bd68d5665
  spec:
    affinity: host:node-a
    cidr: fd00:64::9f88/125
    claimedAt: "2027-01-08T13:41:22.741742622Z"
    format: 1
    queue: 4-7,0,1
    sequence: 1799415699692959331
    slots:
    - 2 allocated k8s-pod-network.load-node-a-44-157 1799415695005918073 type=workload
      since=2027-01-08T13:41:35Z net=k8s-pod-network pod=default/load-node-a-44 uid=8c170c7a-00c8-4e13-b8ce-32b30ec769b2
      cid=load-node-a-44-157 if=eth0 node=node-a
    - 3 allocated k8s-pod-network.load-node-a-48-172 1799415699692959331 type=workload
      since=2027-01-08T13:41:39Z net=k8s-pod-network pod=default/load-node-a-48 uid=ff4be144-ccfb-40b1-8423-254855c882d0
      cid=load-node-a-48-172 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:09Z"
    generation: 64
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: cooling
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: fd00-64--d870-125
    resourceVersion: "1906"
    uid: 1ef49ca6-8372-4b25-8d78-c4b806a33933
  spec:
    affinity: host:node-c
    cidr: fd00:64::d870/125
    claimedAt: "2027-01-08T13:41:09.125355258Z"
    format: 1
    queue: ""
    sequence: 1799415699705726157
    slots:
    - 0 allocated k8s-pod-network.steady-node-c-3 1799415669139357347 type=workload
      since=2027-01-08T13:41:09Z net=k8s-pod-network pod=default/steady-node-c uid=2e9347c9-ae43-4d38-b4fa-441792aa2158
      cid=steady-node-c-3 if=eth0 node=node-c
    - 1 allocated k8s-pod-network.load-node-c-45-153 1799415694580869039 type=workload
      since=2027-01-08T13:41:34Z net=k8s-pod-network pod=default/load-node-c-45 uid=9c848c15-d2e6-442f-9c57-91f10cb2ebac
      cid=load-node-c-45-153 if=eth0 node=node-c
    - 2 cooling - 1799415693392407163 type=workload released=2027-01-08T13:41:40.012867937Z
      last=k8s-pod-network.load-node-c-42-143 net=k8s-pod-network pod=default/load-node-c-42
      uid=e8620d1c-a4eb-455f-969d-b12f3a404aaa cid=load-node-c-42-143 if=eth0 node=node-c
    - 3 allocated vxlan-v6-tunnel-addr-node-c 1799415671936715461 type=vxlanV6TunnelAddress
      since=2027-01-08T13:41:11Z if=allod-vxlan node=node-c nodeuid=770f8130-658c-495c-aa99-4cb0cdd98303
    - 4 allocated k8s-pod-network.load-node-c-47-158 1799415695397930831 type=workload
      since=2027-01-08T13:41:35Z net=k8s-pod-network pod=default/load-node-c-47 uid=ba9218eb-f2bf-47f1-be85-460bf681d84c
      cid=load-node-c-47-158 if=eth0 node=node-c
    - 5 allocated k8s-pod-network.load-node-c-48-163 1799415695771869985 type=workload
      since=2027-01-08T13:41:35Z net=k8s-pod-network pod=default/load-node-c-48 uid=57eff518-2e7e-4976-b8ae-d7b874e797cd
      cid=load-node-c-48-163 if=eth0 node=node-c
    - 6 allocated k8s-pod-network.load-node-c-49-166 1799415696135345328 type=workload
      since=2027-01-08T13:41:36Z net=k8s-pod-network pod=default/load-node-c-49 uid=7ef8d650-219a-414b-b092-6dc98558ff25
      cid=load-node-c-49-166 if=eth0 node=node-c
    - 7 allocated k8s-pod-network.load-node-c-50-171 1799415699705726157 type=workload
      since=2027-01-08T13:41:39Z net=k8s-pod-network pod=default/load-node-c-50 uid=59574b8f-e9ec-43fb-b02f-9187fd84ca3a
      cid=load-node-c-50-171 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2027-01-08T13:41:12Z"
    generation: 34
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: fd00-64--d878-125
    resourceVersion: "1873"
    uid: f2482b2d-40d1-4a0e-980c-87a49463624a
  spec:
    affinity: host:node-c
    cidr: fd00:64::d878/125
    claimedAt: "2027-01-08T13:41:12.852836354Z"
    format: 1
    queue: 3-5,7
    sequence: 1799415695000689581
    slots:
    - 0 allocated k8s-pod-network.load-node-c-44-149 1799415694109506349 type=workload
      since=2027-01-08T13:41:34Z net=k8s-pod-network pod=default/load-node-c-44 uid=455091a6-9869-461f-af1e-d7d4bdfffe2a
      cid=load-node-c-44-149 if=eth0 node=node-c
    - 1 allocated k8s-pod-network.load-node-c-43-146 1799415693784868136 type=workload
      since=2027-01-08T13:41:33Z net=k8s-pod-network pod=default/load-node-c-43 uid=66dedca9-f885-4017-b5bb-7c0cd3a166df
      cid=load-node-c-43-146 if=eth0 node=node-c
    - 2 allocated k8s-pod-network.load-node-c-46-156 1799415695000689581 type=workload
      since=2027-01-08T13:41:35Z net=k8s-pod-network pod=default/load-node-c-46 uid=3cb1b3ac-aa48-4e51-b17c-99be830184d1
      cid=load-node-c-46-156 if=eth0 node=node-c
    - 6 cooling - 1799415689574766086 type=workload released=2027-01-08T13:41:37.750476828Z
      last=k8s-pod-network.load-node-c-35-120 net=k8s-pod-network pod=default/load-node-c-35
      uid=da14e12c-23d6-4c2c-b3d4-a65a2488bf1f cid=load-node-c-35-120 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMConfiguration
  metadata:
    creationTimestamp: "2027-01-08T13:41:06Z"
    generation: 2
    name: default
    resourceVersion: "428"
    uid: fb8452a4-5d3a-404d-949f-d429c86016ca
  spec:
    autoAllocateBlocks: true
    kubeVirtVMAddressPersistence: Enabled
    leakGracePeriod: 1ms
    nodeNetwork: Enabled
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2027-01-08T13:41:15Z"
    generation: 1
    name: k8s-pod-network.default-migrating
    resourceVersion: "694"
    uid: af2828e3-326f-409e-983b-501b63a0c74b
  spec:
    addresses:
    - 10.64.30.137
    - fd00:64::1e8c
    handle: k8s-pod-network.default-migrating
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2027-01-08T13:41:14Z"
    generation: 1
    name: k8s-pod-network.default-stopped
    resourceVersion: "643"
    uid: 3b147a4b-b67b-4fd2-b8d2-051304a321be
  spec:
    addresses:
    - 10.64.30.136
    - fd00:64::1e8b
    handle: k8s-pod-network.default-stopped
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2027-01-08T13:41:16Z"
    generation: 1
    name: lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
    resourceVersion: "771"
    uid: 025ab64d-30f5-419f-8fad-4fbba6bb7460
  spec:
    addresses:
    - 10.70.0.1
    handle: lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2027-01-08T13:41:15Z"
    generation: 1
    name: lb-746d0ee6d2904d995a11913ef84f6368ae8c79738d451c0231c3244dc39ed392
    resourceVersion: "748"
    uid: 64ea3f8b-9e3d-4464-ae7d-3c02d8ee8687
  spec:
    addresses:
    - 10.70.0.0
    handle: lb-746d0ee6d2904d995a11913ef84f6368ae8c79738d451c0231c3244dc39ed392
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-08T13:41:17Z"
    finalizers:
    - ipam.allod.io/address-space-pool
    generation: 1
    name: blue
    resourceVersion: "993"
    uid: 7c6c160f-4c4e-4248-9573-56c7a7d4f7fe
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
    available: "238"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2027-01-08T13:41:18Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-08T13:41:20Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-08T13:41:20Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-08T13:41:20Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 7c6c160f-4c4e-4248-9573-56c7a7d4f7fe
    requiredFeatures:
    - AddressSpaces
    reserved: "18"
    state: OK
    tunnel: none
    used: 0/238
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-08T13:41:06Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: default-v4
    resourceVersion: "439"
    uid: ce15908a-5204-431b-bd6b-16adc5c19dc0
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
    allocated: "9"
    available: "65524"
    capacity: "65536"
    conditions:
    - lastTransitionTime: "2027-01-08T13:41:06Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-08T13:41:07Z"
      message: the pool has free IP addresses
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-08T13:41:07Z"
      message: the pool overlaps no other pool
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-08T13:41:07Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "yes"
    observedUID: ce15908a-5204-431b-bd6b-16adc5c19dc0
    reserved: "3"
    state: OK
    tunnel: VXLAN
    used: 9/65533
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-08T13:41:06Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: default-v6
    resourceVersion: "441"
    uid: 34c395c2-247b-4dc5-9623-2e35bb79d729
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
    available: "65525"
    capacity: "65536"
    conditions:
    - lastTransitionTime: "2027-01-08T13:41:06Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-08T13:41:07Z"
      message: the pool has free IP addresses
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-08T13:41:07Z"
      message: the pool overlaps no other pool
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-08T13:41:07Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "yes"
    observedUID: 34c395c2-247b-4dc5-9623-2e35bb79d729
    reserved: "2"
    state: OK
    tunnel: VXLAN
    used: 9/65534
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-08T13:41:17Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: lan
    resourceVersion: "995"
    uid: 3868f692-677e-4154-8d7b-b9fdd6354844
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
    - lastTransitionTime: "2027-01-08T13:41:18Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-08T13:41:20Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-08T13:41:20Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-08T13:41:20Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 3868f692-677e-4154-8d7b-b9fdd6354844
    requiredFeatures:
    - Ranges
    reserved: "251"
    state: OK
    tunnel: none
    used: 0/5
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-08T13:41:33Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: office
    resourceVersion: "1836"
    uid: 3bf14a69-f1cd-4c16-9fde-ae3d7c2499de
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
    - lastTransitionTime: "2027-01-08T13:41:35Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-08T13:41:36Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-08T13:41:36Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-08T13:41:36Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 3bf14a69-f1cd-4c16-9fde-ae3d7c2499de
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
    creationTimestamp: "2027-01-08T13:41:17Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: probed
    resourceVersion: "998"
    uid: 03698072-5e39-4f11-bc22-e9adda36b36f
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
    available: "13"
    capacity: "16"
    conditions:
    - lastTransitionTime: "2027-01-08T13:41:18Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-08T13:41:20Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-08T13:41:20Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-08T13:41:20Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 03698072-5e39-4f11-bc22-e9adda36b36f
    reserved: "3"
    state: OK
    tunnel: none
    used: 0/13
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-08T13:41:17Z"
    finalizers:
    - ipam.allod.io/address-space-pool
    generation: 1
    name: red
    resourceVersion: "999"
    uid: e4d9cf12-d938-488d-b132-81147b656557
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
    available: "253"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2027-01-08T13:41:19Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-08T13:41:20Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-08T13:41:20Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-08T13:41:20Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: e4d9cf12-d938-488d-b132-81147b656557
    requiredFeatures:
    - AddressSpaces
    reserved: "3"
    state: OK
    tunnel: none
    used: 0/253
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    annotations:
      ipam.allod.io/fence: "1885"
    creationTimestamp: "2027-01-08T13:41:17Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: refused
    resourceVersion: "1915"
    uid: 6116ca94-c239-4290-8e87-ed37b87138fa
  spec:
    assignmentMode: Manual
    cidr: 10.98.0.0/15
    gateway: 10.98.0.1
  status:
    activeCIDR: 10.98.0.0/24
    activeGeneration: 1
    activeSpec: '{"cidr":"10.98.0.0/24","blockSize":26,"gateway":"10.98.0.1","allowedUses":["Workload","Tunnel"],"assignmentMode":"Manual","ipipMode":"Never","vxlanMode":"Never"}'
    allocated: "0"
    available: "253"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2027-01-08T13:41:21Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-08T13:41:21Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-08T13:41:21Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    - lastTransitionTime: "2027-01-08T13:41:18Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-08T13:41:26Z"
      message: 10.98.0.0/15 would overlap pool spare (10.99.0.0/24); retire that pool,
        or set spec.cidr back to 10.98.0.0/24
      observedGeneration: 2
      reason: CIDROverlap
      status: "True"
      type: EditPending
    cooling: "0"
    nat: "no"
    observedUID: 6116ca94-c239-4290-8e87-ed37b87138fa
    reserved: "3"
    state: EditPending
    tunnel: none
    used: 0/253
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-08T13:41:06Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: scarce
    resourceVersion: "344"
    uid: b6cccaad-6204-45a7-82e2-4d13d3e567cb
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
    available: "29"
    capacity: "32"
    conditions:
    - lastTransitionTime: "2027-01-08T13:41:06Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-08T13:41:07Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-08T13:41:07Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-08T13:41:07Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: b6cccaad-6204-45a7-82e2-4d13d3e567cb
    reserved: "3"
    state: OK
    tunnel: none
    used: 0/29
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-08T13:41:09Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: services
    resourceVersion: "443"
    uid: 15607820-3fe1-497d-b920-06ef3276676a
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
    - lastTransitionTime: "2027-01-08T13:41:10Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-08T13:41:11Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-08T13:41:11Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-08T13:41:11Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: 15607820-3fe1-497d-b920-06ef3276676a
    reserved: "0"
    state: OK
    tunnel: none
    used: 0/16
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-08T13:41:27Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: shared
    resourceVersion: "1545"
    uid: c0f7d53d-9639-4bd3-8199-82256e79759d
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
    allocated: "1"
    available: "253"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2027-01-08T13:41:27Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-08T13:41:28Z"
      message: the pool has free IP addresses
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-08T13:41:28Z"
      message: the pool overlaps no other pool
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-08T13:41:28Z"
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
    observedUID: c0f7d53d-9639-4bd3-8199-82256e79759d
    requiredFeatures:
    - Ranges
    reserved: "2"
    state: OK
    tunnel: none
    used: 1/254
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-08T13:41:06Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 6
    name: spare
    resourceVersion: "1918"
    uid: df1f2429-fec2-4d4e-b370-ca2b3e219b4b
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
    available: "253"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2027-01-08T13:41:06Z"
      message: the pool hands out addresses
      observedGeneration: 6
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-08T13:41:07Z"
      message: the pool has free IP addresses
      observedGeneration: 6
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-08T13:41:07Z"
      message: the pool overlaps no other pool
      observedGeneration: 6
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-08T13:41:07Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 6
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: df1f2429-fec2-4d4e-b370-ca2b3e219b4b
    reserved: "3"
    state: OK
    tunnel: none
    used: 0/253
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-08T13:41:27Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: subnets
    resourceVersion: "1371"
    uid: ab8073fe-be35-4cef-b9e7-761c5fa510c9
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
    available: "253"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2027-01-08T13:41:27Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-08T13:41:28Z"
      message: the pool has free IP addresses
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-08T13:41:28Z"
      message: the pool overlaps no other pool
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-08T13:41:28Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    nat: "no"
    observedUID: ab8073fe-be35-4cef-b9e7-761c5fa510c9
    requiredFeatures:
    - NodeSubnets
    reserved: "3"
    state: OK
    tunnel: none
    used: 0/253
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2027-01-08T13:41:17Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: widened
    resourceVersion: "1321"
    uid: 4363cb4d-dd97-4c7c-b25c-b7b3dfffba5a
  spec:
    assignmentMode: Manual
    cidr: 10.75.0.0/24
    gateway: 10.75.0.1
  status:
    activeCIDR: 10.75.0.0/24
    activeGeneration: 2
    activeSpec: '{"cidr":"10.75.0.0/24","blockSize":26,"gateway":"10.75.0.1","allowedUses":["Workload","Tunnel"],"assignmentMode":"Manual","ipipMode":"Never","vxlanMode":"Never"}'
    allocated: "1"
    available: "252"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2027-01-08T13:41:18Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2027-01-08T13:41:21Z"
      message: the pool has free IP addresses
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2027-01-08T13:41:21Z"
      message: the pool overlaps no other pool
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2027-01-08T13:41:21Z"
      message: the pool cannot allocate the IP of a node or a Service
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    formerCIDRs:
    - 10.75.0.0/25
    nat: "no"
    observedUID: 4363cb4d-dd97-4c7c-b25c-b7b3dfffba5a
    reserved: "3"
    state: OK
    tunnel: none
    used: 1/253
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2027-01-08T13:41:18Z"
    generation: 1
    name: allod-ranges-blue
    resourceVersion: "900"
    uid: ad78b286-71b7-4589-9796-364983d4bed5
  spec:
    reservedCIDRs:
    - 10.73.0.0/24
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2027-01-08T13:41:18Z"
    generation: 1
    name: allod-ranges-lan
    resourceVersion: "881"
    uid: b130e1ac-ee9e-406f-b59e-599f0cc50ffe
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
    creationTimestamp: "2027-01-08T13:41:35Z"
    generation: 1
    name: allod-ranges-office
    resourceVersion: "1740"
    uid: 90f1bc69-6b90-4e3e-9b1b-9d1d4e5415de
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
    creationTimestamp: "2027-01-08T13:41:19Z"
    generation: 1
    name: allod-ranges-red
    resourceVersion: "909"
    uid: 74639a1f-3f11-45c6-bd3e-fc83114bd68d
  spec:
    reservedCIDRs:
    - 10.73.0.0/24
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2027-01-08T13:41:31Z"
    generation: 1
    name: allod-ranges-shared
    resourceVersion: "1488"
    uid: 3173f061-b1f2-4dd6-a743-0d9f3a7eb00d
  spec:
    reservedCIDRs:
    - 10.77.0.0/25
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2027-01-08T13:41:17Z"
    generation: 1
    name: in-blue
    resourceVersion: "817"
    uid: 98b3093e-d618-4e81-874e-1cfecab9f69a
  spec:
    addressSpace: blue
    reservedCIDRs:
    - 10.73.0.240/28
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2027-01-08T13:41:35Z"
    generation: 1
    name: vms
    resourceVersion: "1809"
    uid: a55acbcf-f696-4187-8aa1-2c43b1b734bb
  spec:
    hosts:
    - addresses:
      - 10.79.0.199
      mac: "02:00:00:00:10:21"
      name: db
- apiVersion: ipam.allod.io/v1alpha1
  kind: NodeReport
  metadata:
    creationTimestamp: "2027-01-08T13:41:07Z"
    generation: 4
    name: node-a
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-a
      uid: acbe2459-a61d-4254-b5f2-e47c4c2d2d82
    resourceVersion: "769"
    uid: 086d0d03-34f8-436d-bf57-4ef06687c61e
  status:
    cni:
      config: '{"name":"k8s-pod-network","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"datastore":{"kubeconfig":"/run/allod-test/9528-58268/node-a/allod.d/kubeconfig","type":"kubernetes"},"families":["IPv4","IPv6"],"readyFile":"/run/allod-test/9528-58268/node-a/ready","type":"allod"}},{"type":"portmap"}]}'
      file: /run/allod-test/9528-58268/node-a/10-allod.conflist
      multus: Absent
    conditions:
    - lastTransitionTime: "2027-01-08T13:41:07Z"
      message: ""
      reason: OK
      status: "True"
      type: AgentHealthy
    - lastTransitionTime: "2027-01-08T13:41:07Z"
      message: The agent has checked only the files, because no container runtime
        has answered.
      reason: OK
      status: "True"
      type: CNIConfigured
    - lastTransitionTime: "2027-01-08T13:41:07Z"
      message: ""
      reason: OK
      status: "True"
      type: SettingsValid
    - lastTransitionTime: "2027-01-08T13:41:13Z"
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
    - name: k8s-pod-network
      plugin: ptp
      pools:
      - default-v4
      - default-v6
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
    version: 04ad5e65
- apiVersion: ipam.allod.io/v1alpha1
  kind: NodeReport
  metadata:
    creationTimestamp: "2027-01-08T13:41:08Z"
    generation: 2
    name: node-b
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-b
      uid: dc9b9389-a9e3-4e81-b9b2-1d655df8cd9f
    resourceVersion: "465"
    uid: 07d3360c-e6c2-46f9-8dff-d482ffb54c94
  status:
    cni:
      config: '{"name":"k8s-pod-network","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"datastore":{"kubeconfig":"/run/allod-test/9528-58268/node-b/allod.d/kubeconfig","type":"kubernetes"},"families":["IPv4","IPv6"],"readyFile":"/run/allod-test/9528-58268/node-b/ready","type":"allod"}},{"type":"portmap"}]}'
      file: /run/allod-test/9528-58268/node-b/10-allod.conflist
      multus: Absent
    conditions:
    - lastTransitionTime: "2027-01-08T13:41:08Z"
      message: ""
      reason: OK
      status: "True"
      type: AgentHealthy
    - lastTransitionTime: "2027-01-08T13:41:08Z"
      message: The agent has checked only the files, because no container runtime
        has answered.
      reason: OK
      status: "True"
      type: CNIConfigured
    - lastTransitionTime: "2027-01-08T13:41:08Z"
      message: ""
      reason: OK
      status: "True"
      type: SettingsValid
    - lastTransitionTime: "2027-01-08T13:41:08Z"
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
    version: 04ad5e65
- apiVersion: ipam.allod.io/v1alpha1
  kind: NodeReport
  metadata:
    creationTimestamp: "2027-01-08T13:41:09Z"
    generation: 7
    name: node-c
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-c
      uid: 770f8130-658c-495c-aa99-4cb0cdd98303
    resourceVersion: "1872"
    uid: c0f7772b-23f0-42e4-9234-52e48327cc60
  status:
    cni:
      config: '{"name":"k8s-pod-network","cniVersion":"1.0.0","plugins":[{"type":"ptp","ipam":{"datastore":{"kubeconfig":"/run/allod-test/9528-58268/node-c/allod.d/kubeconfig","type":"kubernetes"},"families":["IPv4","IPv6"],"readyFile":"/run/allod-test/9528-58268/node-c/ready","type":"allod"}},{"type":"portmap"}]}'
      file: /run/allod-test/9528-58268/node-c/10-allod.conflist
      multus: Absent
    conditions:
    - lastTransitionTime: "2027-01-08T13:41:09Z"
      message: ""
      reason: OK
      status: "True"
      type: AgentHealthy
    - lastTransitionTime: "2027-01-08T13:41:09Z"
      message: The agent has checked only the files, because no container runtime
        has answered.
      reason: OK
      status: "True"
      type: CNIConfigured
    - lastTransitionTime: "2027-01-08T13:41:09Z"
      message: ""
      reason: OK
      status: "True"
      type: SettingsValid
    - lastTransitionTime: "2027-01-08T13:41:13Z"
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
    version: 04ad5e65
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    annotations:
      ipam.allod.io/mtu-follows-path: "true"
    creationTimestamp: "2027-01-08T13:41:11Z"
    generation: 2
    name: node-a
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-a
      uid: acbe2459-a61d-4254-b5f2-e47c4c2d2d82
    resourceVersion: "448"
    uid: 7a53016a-b0c9-419c-b975-ec1f1cbcdda9
  spec:
    mtu: 1450
    nodeUID: acbe2459-a61d-4254-b5f2-e47c4c2d2d82
    tunnels:
    - vxlan
    - vxlan-v6
    underlayAddress: 192.0.2.11
    underlayNetwork: 192.0.2.0/24
    underlayV6Address: 2001:db8:1::11
    underlayV6Network: 2001:db8:1::/64
    vtepMAC: 66:05:3c:73:e5:7c
    vxlanTunnelAddress: 10.64.159.123
    vxlanV6TunnelAddress: fd00:64::9f7b
  status:
    conditions:
    - lastTransitionTime: "2027-01-08T13:41:11Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    annotations:
      ipam.allod.io/mtu-follows-path: "true"
    creationTimestamp: "2027-01-08T13:41:11Z"
    generation: 3
    name: node-b
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-b
      uid: dc9b9389-a9e3-4e81-b9b2-1d655df8cd9f
    resourceVersion: "527"
    uid: c65802fc-5fc2-46bc-b4af-109503e48896
  spec:
    hostRoutes:
    - addr: 10.64.159.126
      sequence: "1799415672970481586"
    - addr: fd00:64::9f7f
      sequence: "1799415672945373168"
    mtu: 1450
    nodeUID: dc9b9389-a9e3-4e81-b9b2-1d655df8cd9f
    tunnels:
    - vxlan
    - vxlan-v6
    underlayAddress: 192.0.2.12
    underlayNetwork: 192.0.2.0/24
    underlayV6Address: 2001:db8:1::12
    underlayV6Network: 2001:db8:1::/64
    vtepMAC: 66:76:b5:9d:90:b1
    vxlanTunnelAddress: 10.64.30.131
    vxlanV6TunnelAddress: fd00:64::1e83
  status:
    conditions:
    - lastTransitionTime: "2027-01-08T13:41:11Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    annotations:
      ipam.allod.io/mtu-follows-path: "true"
    creationTimestamp: "2027-01-08T13:41:11Z"
    generation: 2
    name: node-c
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-c
      uid: 770f8130-658c-495c-aa99-4cb0cdd98303
    resourceVersion: "447"
    uid: 29f62ce3-3424-4720-b147-418d3e768301
  spec:
    mtu: 1450
    nodeUID: 770f8130-658c-495c-aa99-4cb0cdd98303
    tunnels:
    - vxlan
    - vxlan-v6
    underlayAddress: 192.0.2.13
    underlayNetwork: 192.0.2.0/24
    underlayV6Address: 2001:db8:1::13
    underlayV6Network: 2001:db8:1::/64
    vtepMAC: 66:81:f4:f9:52:ee
    vxlanTunnelAddress: 10.64.216.115
    vxlanV6TunnelAddress: fd00:64::d873
  status:
    conditions:
    - lastTransitionTime: "2027-01-08T13:41:11Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
kind: List
metadata:
  resourceVersion: ""
