apiVersion: v1
items:
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:17:05Z"
    generation: 2
    labels:
      ipam.allod.io/owner: pwtomr3dij34vo6uqgt2i7mcfekasc7h7ir5aiqh3dd3s75ly3yq
      ipam.allod.io/pool: services
    name: load-balancer-10-70-0-0-28-gipeunwdpqurukrft6guc6n263ndgjl2qycncrqtoe37pk43fgyq
    resourceVersion: "796"
    uid: 9d2df3fa-1f8f-4e0a-a582-b930cdce7908
  spec:
    blockSequence: "1798287425573979665"
    cidr: 10.70.0.0/28
    name: load-balancer
    pool: services
    state: confirmed
    type: virtual
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:16:36Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v4
    name: node-a.10-64-159-120-29
    resourceVersion: "328"
    uid: ec3ae8c9-4ac5-4263-ba6b-3aa1a0fe5050
  spec:
    blockSequence: "1798287396538116214"
    cidr: 10.64.159.120/29
    name: node-a
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:16:52Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v4
    name: node-a.10-64-159-128-29
    resourceVersion: "533"
    uid: d7434ef3-821c-4c29-8a2e-f6f161bb4be6
  spec:
    blockSequence: "1798287412554322965"
    cidr: 10.64.159.128/29
    name: node-a
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:16:36Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v6
    name: node-a.fd00-64--9f78-125
    resourceVersion: "332"
    uid: e69316f7-e395-4680-ae76-b6d0100c10cf
  spec:
    blockSequence: "1798287396726374848"
    cidr: fd00:64::9f78/125
    name: node-a
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:16:50Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v6
    name: node-a.fd00-64--9f80-125
    resourceVersion: "492"
    uid: 89ccac6c-9a03-41e1-a123-21aa01d650b3
  spec:
    blockSequence: "1798287411036066978"
    cidr: fd00:64::9f80/125
    name: node-a
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:16:40Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v4
    name: node-b.10-64-30-128-29
    resourceVersion: "342"
    uid: d249e8d1-7ee6-444a-980f-c65fe4a929ff
  spec:
    blockSequence: "1798287400112659617"
    cidr: 10.64.30.128/29
    name: node-b
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:16:57Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v4
    name: node-b.10-64-30-136-29
    resourceVersion: "664"
    uid: 99ad4ab5-c6c7-4ae8-b715-ce4b2b98d9c5
  spec:
    blockSequence: "1798287418189229325"
    cidr: 10.64.30.136/29
    name: node-b
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:16:44Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: scarce
    name: node-b.10-65-0-0-27
    resourceVersion: "386"
    uid: 1305f1a1-9697-4b03-bdf4-4e96ee0eabaf
  spec:
    blockSequence: "1798287404120674828"
    cidr: 10.65.0.0/27
    name: node-b
    pool: scarce
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:16:40Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v6
    name: node-b.fd00-64--1e80-125
    resourceVersion: "346"
    uid: 67c9f26b-5f16-46d8-9c7e-f99f894082d7
  spec:
    blockSequence: "1798287400284780323"
    cidr: fd00:64::1e80/125
    name: node-b
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:16:51Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v6
    name: node-b.fd00-64--1e88-125
    resourceVersion: "504"
    uid: ff91ede0-1fb7-4a2a-b120-44a9a50e1137
  spec:
    blockSequence: "1798287411325236078"
    cidr: fd00:64::1e88/125
    name: node-b
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:16:42Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v4
    name: node-c.10-64-216-112-29
    resourceVersion: "354"
    uid: dc40f0e9-9fc5-4951-a1d2-c4d2dfb93cb8
  spec:
    blockSequence: "1798287402326881216"
    cidr: 10.64.216.112/29
    name: node-c
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:16:42Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v6
    name: node-c.fd00-64--d870-125
    resourceVersion: "358"
    uid: f5e0d4d5-3a6a-4e72-aaf4-6a38cb2d1e1a
  spec:
    blockSequence: "1798287402477267539"
    cidr: fd00:64::d870/125
    name: node-c
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:16:51Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v6
    name: node-c.fd00-64--d878-125
    resourceVersion: "498"
    uid: 02109749-2367-4f0e-a08f-73ad5f72b8c8
  spec:
    blockSequence: "1798287411180404134"
    cidr: fd00:64::d878/125
    name: node-c
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:16:36Z"
    generation: 20
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      pod.ipam.allod.io/oihukwhxgv7pgz4wafvact23kmovhp54qcqtzjr7wkaibx2e26wa: ""
    name: 10-64-159-120-29
    resourceVersion: "873"
    uid: fa56e4d2-03a3-4340-be53-2aaab218e1d8
  spec:
    affinity: host:node-a
    cidr: 10.64.159.120/29
    claimedAt: "2026-12-26T12:16:36.538113293Z"
    format: 1
    queue: "7"
    sequence: 1798287435043876796
    slots:
    - 0 allocated k8s-pod-network.steady-node-a-1 1798287396629342142 type=workload
      since=2026-12-26T12:16:36Z net=k8s-pod-network pod=default/steady-node-a uid=45f868e4-e1aa-4dee-b729-29c6c854c0d1
      cid=steady-node-a-1 if=eth0 node=node-a
    - 1 allocated claim/default/camera 1798287414797081385 type=sticky since=2026-12-26T12:16:54Z
      net=k8s-pod-network pod=default/runs uid=1ca62f26-d327-4514-92de-7595063451a0
      cid=runs-39 if=eth0 node=node-a keeper=IPAMClaim.k8s.cni.cncf.io/camera
    - 2 allocated k8s-pod-network.load-node-a-11-44 1798287416606780038 type=workload
      since=2026-12-26T12:16:56Z net=k8s-pod-network pod=default/load-node-a-11 uid=d4974382-78d7-4dc8-8891-aa206a61db8b
      cid=load-node-a-11-44 if=eth0 node=node-a
    - 3 allocated k8s-pod-network.load-node-a-13-51 1798287420876748916 type=workload
      since=2026-12-26T12:17:00Z net=k8s-pod-network pod=default/load-node-a-13 uid=b36738bc-cca0-4dcb-91d6-9de7c5f1eed8
      cid=load-node-a-13-51 if=eth0 node=node-a
    - 4 allocated vxlan-tunnel-addr-node-a 1798287409708975987 type=vxlanTunnelAddress
      since=2026-12-26T12:16:49Z if=allod-vxlan node=node-a nodeuid=442f8c09-af0c-4229-8117-e2f0281a4e00
    - 5 allocated k8s-pod-network.load-node-a-14-56 1798287422995627783 type=workload
      since=2026-12-26T12:17:02Z net=k8s-pod-network pod=default/load-node-a-14 uid=a89a7e5d-3008-415b-80b1-e29ad1bd96bd
      cid=load-node-a-14-56 if=eth0 node=node-a
    - 6 allocated k8s-pod-network.load-node-a-17-67 1798287435043876796 type=workload
      since=2026-12-26T12:17:15Z net=k8s-pod-network pod=default/load-node-a-17 uid=e3b992ce-83b6-4db8-81c4-fa99d0064cbc
      cid=load-node-a-17-67 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:16:52Z"
    generation: 10
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      pod.ipam.allod.io/vv76lw7c3s3zieddj2xmn6n2k4dknypchnn7gcg4djyxs4mzjvva: ""
      pod.ipam.allod.io/xcfs7zypaxxfdv6pvokxalnn35wnkrjff4b2qijg73lg7sgdbo4a: ""
      pod.ipam.allod.io/yfcc2fenwngdgaor7ujirvotdcpprjctykon2yc6xbomzdqjywaq: ""
    name: 10-64-159-128-29
    resourceVersion: "844"
    uid: 2c510bab-8b36-468c-8fc2-e40227c0e285
  spec:
    affinity: host:node-a
    cidr: 10.64.159.128/29
    claimedAt: "2026-12-26T12:16:52.554320959Z"
    format: 1
    queue: 6,7,4
    sequence: 1798287432033897867
    slots:
    - 0 allocated default.db-0 1798287412672057263 type=sticky since=2026-12-26T12:16:52Z
      net=k8s-pod-network pod=default/db-0 uid=f50a43e1-3f1a-48f2-83b5-cc833f4327e9
      cid=db-0-33 if=eth0 node=node-a keeper=StatefulSet.apps/db retention=Retain
    - 1 allocated default.db-1 1798287414058242046 type=sticky since=2026-12-26T12:16:53Z
      net=k8s-pod-network pod=default/db-1 uid=d63f7ae5-594e-4fe0-8a55-7cafb50db28d
      if=eth0 keeper=StatefulSet.apps/db retention=Retain
    - 2 allocated k8s-pod-network.load-node-a-10-40 1798287415117056072 type=workload
      since=2026-12-26T12:16:55Z net=k8s-pod-network pod=default/load-node-a-10 uid=008d7b6e-c8fa-44c3-a20c-e2818929e2ad
      cid=load-node-a-10-40 if=eth0 node=node-a
    - 3 allocated claim/default/printer 1798287416541685175 type=sticky since=2026-12-26T12:16:55Z
      net=k8s-pod-network pod=default/ends uid=fde57254-822b-47fe-a3e6-15de57ab7541
      if=eth0 keeper=IPAMClaim.k8s.cni.cncf.io/printer
    - 5 allocated k8s-pod-network.load-node-a-16-64 1798287432033897867 type=workload
      since=2026-12-26T12:17:12Z net=k8s-pod-network pod=default/load-node-a-16 uid=6a35783b-dab4-4f41-911a-a4d0c26aef90
      cid=load-node-a-16-64 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:16:42Z"
    generation: 23
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: full
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-64-216-112-29
    resourceVersion: "872"
    uid: 3e264b9b-fb16-447c-9fdf-0adaeaf07487
  spec:
    affinity: host:node-c
    cidr: 10.64.216.112/29
    claimedAt: "2026-12-26T12:16:42.326878007Z"
    format: 1
    queue: ""
    sequence: 1798287434938806533
    slots:
    - 0 allocated k8s-pod-network.steady-node-c-3 1798287402401219098 type=workload
      since=2026-12-26T12:16:42Z net=k8s-pod-network pod=default/steady-node-c uid=bd8f3557-77bd-4cd8-8fc5-c1b2f763b442
      cid=steady-node-c-3 if=eth0 node=node-c
    - 1 allocated k8s-pod-network.load-node-c-10-42 1798287415534249163 type=workload
      since=2026-12-26T12:16:55Z net=k8s-pod-network pod=default/load-node-c-10 uid=4f00f47d-8ab8-42ca-b517-406b7eeb68db
      cid=load-node-c-10-42 if=eth0 node=node-c
    - 2 allocated k8s-pod-network.load-node-c-11-46 1798287416865688432 type=workload
      since=2026-12-26T12:16:56Z net=k8s-pod-network pod=default/load-node-c-11 uid=038c4824-bbd6-4403-af48-ff8ce440761e
      cid=load-node-c-11-46 if=eth0 node=node-c
    - 3 allocated k8s-pod-network.load-node-c-17-66 1798287434938806533 type=workload
      since=2026-12-26T12:17:14Z net=k8s-pod-network pod=default/load-node-c-17 uid=fb9a3911-8322-48ec-89c3-e7437eabb196
      cid=load-node-c-17-66 if=eth0 node=node-c
    - 4 allocated k8s-pod-network.load-node-c-13-53 1798287421312279757 type=workload
      since=2026-12-26T12:17:01Z net=k8s-pod-network pod=default/load-node-c-13 uid=a8ff8aa6-2aaf-4d84-b39a-9946bb5d6d42
      cid=load-node-c-13-53 if=eth0 node=node-c
    - 5 allocated vxlan-tunnel-addr-node-c 1798287409636048930 type=vxlanTunnelAddress
      since=2026-12-26T12:16:49Z if=allod-vxlan node=node-c nodeuid=0f45ffc6-6d2e-4d20-abd3-a9a77c352619
    - 6 allocated k8s-pod-network.load-node-c-14-57 1798287423281765228 type=workload
      since=2026-12-26T12:17:03Z net=k8s-pod-network pod=default/load-node-c-14 uid=da9e41d2-870a-4d98-a614-dc7c4e79e75c
      cid=load-node-c-14-57 if=eth0 node=node-c
    - 7 allocated k8s-pod-network.load-node-c-16-62 1798287431962585512 type=workload
      since=2026-12-26T12:17:11Z net=k8s-pod-network pod=default/load-node-c-16 uid=38a5180b-07cb-48e6-9238-6ca1eb2e9886
      cid=load-node-c-16-62 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:16:40Z"
    generation: 22
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: cooling
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: 10-64-30-128-29
    resourceVersion: "879"
    uid: 3e3f232a-8163-4aa9-909f-b7bfd8a12898
  spec:
    affinity: host:node-b
    cidr: 10.64.30.128/29
    claimedAt: "2026-12-26T12:16:40.112657055Z"
    format: 1
    queue: ""
    sequence: 1798287424016026049
    slots:
    - 0 allocated k8s-pod-network.steady-node-b-2 1798287400221214344 type=workload
      since=2026-12-26T12:16:40Z net=k8s-pod-network pod=default/steady-node-b uid=fe25f800-2bc1-46fb-b0ea-1d5fee46f4ff
      cid=steady-node-b-2 if=eth0 node=node-b
    - 1 allocated k8s-pod-network.load-node-b-10-41 1798287415338930683 type=workload
      since=2026-12-26T12:16:55Z net=k8s-pod-network pod=default/load-node-b-10 uid=21ba2d05-82ed-4d7c-9aae-04724c0698bc
      cid=load-node-b-10-41 if=eth0 node=node-b
    - 2 allocated k8s-pod-network.load-node-b-11-45 1798287416847247813 type=workload
      since=2026-12-26T12:16:56Z net=k8s-pod-network pod=default/load-node-b-11 uid=231e0fec-0f6e-4ae9-8c12-3480253a4b57
      cid=load-node-b-11-45 if=eth0 node=node-b
    - 3 cooling - 1798287412450670787 type=workload released=2026-12-26T12:17:15.600695417Z
      last=k8s-pod-network.load-node-b-8-34 net=k8s-pod-network pod=default/load-node-b-8
      uid=5c6ada71-e0da-49c8-b0ba-ee4dc7b43950 cid=load-node-b-8-34 if=eth0 node=node-b
    - 4 allocated vxlan-tunnel-addr-node-b 1798287409665858231 type=vxlanTunnelAddress
      since=2026-12-26T12:16:49Z if=allod-vxlan node=node-b nodeuid=b9fa2027-5ee6-4984-b1b4-4e2a74828e2c
    - 5 allocated k8s-pod-network.default-migrating 1798287423572450468 type=vm since=2026-12-26T12:17:01Z
      net=k8s-pod-network pod=default/virt-launcher-migrating-bsndm uid=d6206759-7cd6-4f2a-b545-a75f039f9408
      cid=virt-launcher-migrating-bsndm-52 if=eth0 node=node-b vm=migrating vmi=e97e9448-bcae-4206-8a6e-318e3bb97ff5
      vmuid=2dac86a4-f1df-4a54-b80c-1f8cb9c664ad alt-net=k8s-pod-network alt-pod=default/virt-launcher-migrating-qmnst
      alt-uid=8b8a716c-ec8c-4ea9-b1f8-bbdc377a400c alt-cid=virt-launcher-migrating-qmnst-55
      alt-if=eth0 alt-node=node-a alt-vm=migrating alt-vmi=e97e9448-bcae-4206-8a6e-318e3bb97ff5
      alt-vmuid=2dac86a4-f1df-4a54-b80c-1f8cb9c664ad alt-migration=fe9a322b-a65c-4e6d-98da-89823bd7e01a
    - 6 allocated k8s-pod-network.load-node-b-14-58 1798287424016026049 type=workload
      since=2026-12-26T12:17:04Z net=k8s-pod-network pod=default/load-node-b-14 uid=efb6fd50-9ac8-47e4-94af-35222a1d543f
      cid=load-node-b-14-58 if=eth0 node=node-b
    - 7 allocated k8s-pod-network.load-node-b-7-30 1798287411814117964 type=workload
      since=2026-12-26T12:16:51Z net=k8s-pod-network pod=default/load-node-b-7 uid=fd97d4ec-d0f7-4c47-bafc-80122ccee6c7
      cid=load-node-b-7-30 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:16:58Z"
    generation: 6
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: 10-64-30-136-29
    resourceVersion: "862"
    uid: 82127737-3e43-4a37-9551-22f5d1ddef2c
  spec:
    affinity: host:node-b
    cidr: 10.64.30.136/29
    claimedAt: "2026-12-26T12:16:58.189225767Z"
    format: 1
    queue: 3-7
    sequence: 1798287434110476726
    slots:
    - 0 allocated k8s-pod-network.default-stopped 1798287419932679826 type=vm since=2026-12-26T12:16:58Z
      net=k8s-pod-network pod=default/ if=eth0 vm=stopped vmi=ad8a9080-0749-42aa-8cbb-33a93c75d617
      vmuid=2354ae40-934b-40d0-98e6-ab14eca73af1
    - 1 allocated k8s-pod-network.load-node-b-13-54 1798287421790682230 type=workload
      since=2026-12-26T12:17:01Z net=k8s-pod-network pod=default/load-node-b-13 uid=a242bd7c-1e19-4dc9-944c-d5130fbfe974
      cid=load-node-b-13-54 if=eth0 node=node-b
    - 2 allocated k8s-pod-network.load-node-b-16-65 1798287434110476726 type=workload
      since=2026-12-26T12:17:14Z net=k8s-pod-network pod=default/load-node-b-16 uid=9952bc2e-448a-44f7-be68-890d6ffb47b3
      cid=load-node-b-16-65 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:16:44Z"
    generation: 30
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: scarce
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: 10-65-0-0-27
    resourceVersion: "887"
    uid: 8be4e397-7ac4-4131-a6ad-0e34fec24109
  spec:
    affinity: host:node-b
    cidr: 10.65.0.0/27
    claimedAt: "2026-12-26T12:16:44.120671084Z"
    format: 1
    queue: 1,19-31,2,0,3,6,4,5,7-9
    sequence: 1798287431799074723
    slots:
    - 10 cooling - 1798287413672193771 type=workload released=2026-12-26T12:17:15.97974163Z
      last=k8s-pod-network.load-node-a-9-36 net=k8s-pod-network pod=default/load-node-a-9
      uid=40ec54a3-84b6-460a-8eba-3cf5ffb17a78 cid=load-node-a-9-36 if=eth0 node=node-a
    - 11 allocated k8s-pod-network.load-node-b-9-37 1798287414000597904 type=workload
      since=2026-12-26T12:16:54Z net=k8s-pod-network pod=default/load-node-b-9 uid=aabf0ff0-e520-44e4-944a-2e64d0109364
      cid=load-node-b-9-37 if=eth0 node=node-b
    - 12 cooling - 1798287414121709280 type=workload released=2026-12-26T12:17:16.066085603Z
      last=k8s-pod-network.load-node-c-9-38 net=k8s-pod-network pod=default/load-node-c-9
      uid=7339d9f5-1b52-4543-92c5-a585932a5ff5 cid=load-node-c-9-38 if=eth0 node=node-c
    - 13 allocated k8s-pod-network.load-node-a-12-48 1798287418838075633 type=workload
      since=2026-12-26T12:16:58Z net=k8s-pod-network pod=default/load-node-a-12 uid=1dcc9bdc-82a3-4ee3-b230-8db81cb8d518
      cid=load-node-a-12-48 if=eth0 node=node-a
    - 14 allocated k8s-pod-network.load-node-c-12-49 1798287419094489801 type=workload
      since=2026-12-26T12:16:59Z net=k8s-pod-network pod=default/load-node-c-12 uid=e39ec21e-5f7f-431c-a3fa-55f0181e8c04
      cid=load-node-c-12-49 if=eth0 node=node-c
    - 15 allocated k8s-pod-network.load-node-b-12-50 1798287419326706441 type=workload
      since=2026-12-26T12:16:59Z net=k8s-pod-network pod=default/load-node-b-12 uid=5a93edc0-f1f4-4218-90fe-5ba812df2d3c
      cid=load-node-b-12-50 if=eth0 node=node-b
    - 16 allocated k8s-pod-network.load-node-a-15-59 1798287425493087228 type=workload
      since=2026-12-26T12:17:05Z net=k8s-pod-network pod=default/load-node-a-15 uid=79260b3a-a1f3-42b2-9e3a-db75a6c0c443
      cid=load-node-a-15-59 if=eth0 node=node-a
    - 17 allocated k8s-pod-network.load-node-c-15-60 1798287425701661810 type=workload
      since=2026-12-26T12:17:05Z net=k8s-pod-network pod=default/load-node-c-15 uid=db083730-3df5-4422-982c-9bfca9b44a1b
      cid=load-node-c-15-60 if=eth0 node=node-c
    - 18 allocated k8s-pod-network.load-node-b-15-63 1798287431799074723 type=workload
      since=2026-12-26T12:17:11Z net=k8s-pod-network pod=default/load-node-b-15 uid=ac78dff7-1805-41ec-a0ac-8dd4512956cc
      cid=load-node-b-15-63 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:17:05Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: services
      ipam.allod.io/space: free
    name: 10-70-0-0-28
    resourceVersion: "798"
    uid: f2ee977e-4e8b-41dd-869f-4810b72718fa
  spec:
    affinity: virtual:load-balancer
    cidr: 10.70.0.0/28
    claimedAt: "2026-12-26T12:17:05.573976504Z"
    format: 1
    queue: 2-15
    sequence: 1798287425787611597
    slots:
    - 0 allocated lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
      1798287425787603857 type=loadBalancer since=2026-12-26T12:17:05Z pod=default/
      sharing=dns
    - 1 allocated lb-db190f693b42f6f227fa051cdc42befae317f1131390fb139952455589411ab3
      1798287425787611597 type=loadBalancer since=2026-12-26T12:17:05Z pod=default/
      svc=web svcuid=f00b7fcf-b4fa-4326-8983-08f922c64e5f
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:16:40Z"
    generation: 23
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: full
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: fd00-64--1e80-125
    resourceVersion: "771"
    uid: be184712-0f36-4a90-849a-6d5ff0792bb2
  spec:
    affinity: host:node-b
    cidr: fd00:64::1e80/125
    claimedAt: "2026-12-26T12:16:40.284777197Z"
    format: 1
    queue: ""
    sequence: 1798287424292743047
    slots:
    - 0 allocated k8s-pod-network.steady-node-b-2 1798287400336058539 type=workload
      since=2026-12-26T12:16:40Z net=k8s-pod-network pod=default/steady-node-b uid=fe25f800-2bc1-46fb-b0ea-1d5fee46f4ff
      cid=steady-node-b-2 if=eth0 node=node-b
    - 1 allocated k8s-pod-network.load-node-b-9-37 1798287414034718648 type=workload
      since=2026-12-26T12:16:54Z net=k8s-pod-network pod=default/load-node-b-9 uid=aabf0ff0-e520-44e4-944a-2e64d0109364
      cid=load-node-b-9-37 if=eth0 node=node-b
    - 2 allocated k8s-pod-network.load-node-b-10-41 1798287415465172584 type=workload
      since=2026-12-26T12:16:55Z net=k8s-pod-network pod=default/load-node-b-10 uid=21ba2d05-82ed-4d7c-9aae-04724c0698bc
      cid=load-node-b-10-41 if=eth0 node=node-b
    - 3 allocated k8s-pod-network.load-node-b-11-45 1798287416948958284 type=workload
      since=2026-12-26T12:16:56Z net=k8s-pod-network pod=default/load-node-b-11 uid=231e0fec-0f6e-4ae9-8c12-3480253a4b57
      cid=load-node-b-11-45 if=eth0 node=node-b
    - 4 allocated k8s-pod-network.load-node-b-12-50 1798287419409136351 type=workload
      since=2026-12-26T12:16:59Z net=k8s-pod-network pod=default/load-node-b-12 uid=5a93edc0-f1f4-4218-90fe-5ba812df2d3c
      cid=load-node-b-12-50 if=eth0 node=node-b
    - 5 allocated vxlan-v6-tunnel-addr-node-b 1798287409720817311 type=vxlanV6TunnelAddress
      since=2026-12-26T12:16:49Z if=allod-vxlan node=node-b nodeuid=b9fa2027-5ee6-4984-b1b4-4e2a74828e2c
    - 6 allocated k8s-pod-network.default-migrating 1798287423440726579 type=vm since=2026-12-26T12:17:01Z
      net=k8s-pod-network pod=default/virt-launcher-migrating-bsndm uid=d6206759-7cd6-4f2a-b545-a75f039f9408
      cid=virt-launcher-migrating-bsndm-52 if=eth0 node=node-b vm=migrating vmi=e97e9448-bcae-4206-8a6e-318e3bb97ff5
      vmuid=2dac86a4-f1df-4a54-b80c-1f8cb9c664ad alt-net=k8s-pod-network alt-pod=default/virt-launcher-migrating-qmnst
      alt-uid=8b8a716c-ec8c-4ea9-b1f8-bbdc377a400c alt-cid=virt-launcher-migrating-qmnst-55
      alt-if=eth0 alt-node=node-a alt-vm=migrating alt-vmi=e97e9448-bcae-4206-8a6e-318e3bb97ff5
      alt-vmuid=2dac86a4-f1df-4a54-b80c-1f8cb9c664ad alt-migration=fe9a322b-a65c-4e6d-98da-89823bd7e01a
    - 7 allocated k8s-pod-network.load-node-b-14-58 1798287424292743047 type=workload
      since=2026-12-26T12:17:04Z net=k8s-pod-network pod=default/load-node-b-14 uid=efb6fd50-9ac8-47e4-94af-35222a1d543f
      cid=load-node-b-14-58 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:16:51Z"
    generation: 12
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: fd00-64--1e88-125
    resourceVersion: "880"
    uid: bcadba6c-410a-4ecc-b013-f87760373d37
  spec:
    affinity: host:node-b
    cidr: fd00:64::1e88/125
    claimedAt: "2026-12-26T12:16:51.325234522Z"
    format: 1
    queue: 7,0
    sequence: 1798287434354172202
    slots:
    - 1 allocated k8s-pod-network.load-node-b-7-30 1798287411914899568 type=workload
      since=2026-12-26T12:16:51Z net=k8s-pod-network pod=default/load-node-b-7 uid=fd97d4ec-d0f7-4c47-bafc-80122ccee6c7
      cid=load-node-b-7-30 if=eth0 node=node-b
    - 2 cooling - 1798287412529320811 type=workload released=2026-12-26T12:17:15.667625305Z
      last=k8s-pod-network.load-node-b-8-34 net=k8s-pod-network pod=default/load-node-b-8
      uid=5c6ada71-e0da-49c8-b0ba-ee4dc7b43950 cid=load-node-b-8-34 if=eth0 node=node-b
    - 3 allocated k8s-pod-network.default-stopped 1798287420083265333 type=vm since=2026-12-26T12:16:58Z
      net=k8s-pod-network pod=default/ if=eth0 vm=stopped vmi=ad8a9080-0749-42aa-8cbb-33a93c75d617
      vmuid=2354ae40-934b-40d0-98e6-ab14eca73af1
    - 4 allocated k8s-pod-network.load-node-b-13-54 1798287421862584350 type=workload
      since=2026-12-26T12:17:01Z net=k8s-pod-network pod=default/load-node-b-13 uid=a242bd7c-1e19-4dc9-944c-d5130fbfe974
      cid=load-node-b-13-54 if=eth0 node=node-b
    - 5 allocated k8s-pod-network.load-node-b-15-63 1798287431988104804 type=workload
      since=2026-12-26T12:17:11Z net=k8s-pod-network pod=default/load-node-b-15 uid=ac78dff7-1805-41ec-a0ac-8dd4512956cc
      cid=load-node-b-15-63 if=eth0 node=node-b
    - 6 allocated k8s-pod-network.load-node-b-16-65 1798287434354172202 type=workload
      since=2026-12-26T12:17:14Z net=k8s-pod-network pod=default/load-node-b-16 uid=9952bc2e-448a-44f7-be68-890d6ffb47b3
      cid=load-node-b-16-65 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:16:36Z"
    generation: 22
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: full
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      pod.ipam.allod.io/oihukwhxgv7pgz4wafvact23kmovhp54qcqtzjr7wkaibx2e26wa: ""
      pod.ipam.allod.io/vv76lw7c3s3zieddj2xmn6n2k4dknypchnn7gcg4djyxs4mzjvva: ""
    name: fd00-64--9f78-125
    resourceVersion: "754"
    uid: ff1244ef-95df-47ab-88c5-159cc12451db
  spec:
    affinity: host:node-a
    cidr: fd00:64::9f78/125
    claimedAt: "2026-12-26T12:16:36.726372248Z"
    format: 1
    queue: ""
    sequence: 1798287423123764135
    slots:
    - 0 allocated k8s-pod-network.steady-node-a-1 1798287396760624278 type=workload
      since=2026-12-26T12:16:36Z net=k8s-pod-network pod=default/steady-node-a uid=45f868e4-e1aa-4dee-b729-29c6c854c0d1
      cid=steady-node-a-1 if=eth0 node=node-a
    - 1 allocated default.db-1 1798287414154886796 type=sticky since=2026-12-26T12:16:53Z
      net=k8s-pod-network pod=default/db-1 uid=d63f7ae5-594e-4fe0-8a55-7cafb50db28d
      if=eth0 keeper=StatefulSet.apps/db retention=Retain
    - 2 allocated claim/default/camera 1798287414855289096 type=sticky since=2026-12-26T12:16:54Z
      net=k8s-pod-network pod=default/runs uid=1ca62f26-d327-4514-92de-7595063451a0
      cid=runs-39 if=eth0 node=node-a keeper=IPAMClaim.k8s.cni.cncf.io/camera
    - 3 allocated k8s-pod-network.load-node-a-11-44 1798287416657087757 type=workload
      since=2026-12-26T12:16:56Z net=k8s-pod-network pod=default/load-node-a-11 uid=d4974382-78d7-4dc8-8891-aa206a61db8b
      cid=load-node-a-11-44 if=eth0 node=node-a
    - 4 allocated k8s-pod-network.load-node-a-12-48 1798287418908677343 type=workload
      since=2026-12-26T12:16:58Z net=k8s-pod-network pod=default/load-node-a-12 uid=1dcc9bdc-82a3-4ee3-b230-8db81cb8d518
      cid=load-node-a-12-48 if=eth0 node=node-a
    - 5 allocated k8s-pod-network.load-node-a-13-51 1798287420951303323 type=workload
      since=2026-12-26T12:17:00Z net=k8s-pod-network pod=default/load-node-a-13 uid=b36738bc-cca0-4dcb-91d6-9de7c5f1eed8
      cid=load-node-a-13-51 if=eth0 node=node-a
    - 6 allocated vxlan-v6-tunnel-addr-node-a 1798287409754167672 type=vxlanV6TunnelAddress
      since=2026-12-26T12:16:49Z if=allod-vxlan node=node-a nodeuid=442f8c09-af0c-4229-8117-e2f0281a4e00
    - 7 allocated k8s-pod-network.load-node-a-14-56 1798287423123764135 type=workload
      since=2026-12-26T12:17:03Z net=k8s-pod-network pod=default/load-node-a-14 uid=a89a7e5d-3008-415b-80b1-e29ad1bd96bd
      cid=load-node-a-14-56 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:16:51Z"
    generation: 17
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      pod.ipam.allod.io/xcfs7zypaxxfdv6pvokxalnn35wnkrjff4b2qijg73lg7sgdbo4a: ""
      pod.ipam.allod.io/yfcc2fenwngdgaor7ujirvotdcpprjctykon2yc6xbomzdqjywaq: ""
    name: fd00-64--9f80-125
    resourceVersion: "886"
    uid: ebaa58b0-795d-4e56-80ad-90e724bd56ef
  spec:
    affinity: host:node-a
    cidr: fd00:64::9f80/125
    claimedAt: "2026-12-26T12:16:51.036065012Z"
    format: 1
    queue: "2"
    sequence: 1798287435123763619
    slots:
    - 0 allocated k8s-pod-network.load-node-a-17-67 1798287435123763619 type=workload
      since=2026-12-26T12:17:15Z net=k8s-pod-network pod=default/load-node-a-17 uid=e3b992ce-83b6-4db8-81c4-fa99d0064cbc
      cid=load-node-a-17-67 if=eth0 node=node-a
    - 1 allocated k8s-pod-network.load-node-a-16-64 1798287432416833844 type=workload
      since=2026-12-26T12:17:12Z net=k8s-pod-network pod=default/load-node-a-16 uid=6a35783b-dab4-4f41-911a-a4d0c26aef90
      cid=load-node-a-16-64 if=eth0 node=node-a
    - 3 allocated default.db-0 1798287412727397035 type=sticky since=2026-12-26T12:16:52Z
      net=k8s-pod-network pod=default/db-0 uid=f50a43e1-3f1a-48f2-83b5-cc833f4327e9
      cid=db-0-33 if=eth0 node=node-a keeper=StatefulSet.apps/db retention=Retain
    - 4 cooling - 1798287413720438831 type=workload released=2026-12-26T12:17:16.028100746Z
      last=k8s-pod-network.load-node-a-9-36 net=k8s-pod-network pod=default/load-node-a-9
      uid=40ec54a3-84b6-460a-8eba-3cf5ffb17a78 cid=load-node-a-9-36 if=eth0 node=node-a
    - 5 allocated k8s-pod-network.load-node-a-10-40 1798287415232852779 type=workload
      since=2026-12-26T12:16:55Z net=k8s-pod-network pod=default/load-node-a-10 uid=008d7b6e-c8fa-44c3-a20c-e2818929e2ad
      cid=load-node-a-10-40 if=eth0 node=node-a
    - 6 allocated claim/default/printer 1798287416668050351 type=sticky since=2026-12-26T12:16:55Z
      net=k8s-pod-network pod=default/ends uid=fde57254-822b-47fe-a3e6-15de57ab7541
      if=eth0 keeper=IPAMClaim.k8s.cni.cncf.io/printer
    - 7 allocated k8s-pod-network.load-node-a-15-59 1798287425631915184 type=workload
      since=2026-12-26T12:17:05Z net=k8s-pod-network pod=default/load-node-a-15 uid=79260b3a-a1f3-42b2-9e3a-db75a6c0c443
      cid=load-node-a-15-59 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:16:42Z"
    generation: 22
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: cooling
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: fd00-64--d870-125
    resourceVersion: "888"
    uid: 19c04c40-cf1f-4b4e-a00a-d8686be476cb
  spec:
    affinity: host:node-c
    cidr: fd00:64::d870/125
    claimedAt: "2026-12-26T12:16:42.477265533Z"
    format: 1
    queue: ""
    sequence: 1798287423385987885
    slots:
    - 0 allocated k8s-pod-network.steady-node-c-3 1798287402514341542 type=workload
      since=2026-12-26T12:16:42Z net=k8s-pod-network pod=default/steady-node-c uid=bd8f3557-77bd-4cd8-8fc5-c1b2f763b442
      cid=steady-node-c-3 if=eth0 node=node-c
    - 1 cooling - 1798287414203678217 type=workload released=2026-12-26T12:17:16.118957225Z
      last=k8s-pod-network.load-node-c-9-38 net=k8s-pod-network pod=default/load-node-c-9
      uid=7339d9f5-1b52-4543-92c5-a585932a5ff5 cid=load-node-c-9-38 if=eth0 node=node-c
    - 2 allocated k8s-pod-network.load-node-c-10-42 1798287415625454218 type=workload
      since=2026-12-26T12:16:55Z net=k8s-pod-network pod=default/load-node-c-10 uid=4f00f47d-8ab8-42ca-b517-406b7eeb68db
      cid=load-node-c-10-42 if=eth0 node=node-c
    - 3 allocated k8s-pod-network.load-node-c-11-46 1798287416934835477 type=workload
      since=2026-12-26T12:16:56Z net=k8s-pod-network pod=default/load-node-c-11 uid=038c4824-bbd6-4403-af48-ff8ce440761e
      cid=load-node-c-11-46 if=eth0 node=node-c
    - 4 allocated k8s-pod-network.load-node-c-12-49 1798287419177530690 type=workload
      since=2026-12-26T12:16:59Z net=k8s-pod-network pod=default/load-node-c-12 uid=e39ec21e-5f7f-431c-a3fa-55f0181e8c04
      cid=load-node-c-12-49 if=eth0 node=node-c
    - 5 allocated k8s-pod-network.load-node-c-13-53 1798287421465805829 type=workload
      since=2026-12-26T12:17:01Z net=k8s-pod-network pod=default/load-node-c-13 uid=a8ff8aa6-2aaf-4d84-b39a-9946bb5d6d42
      cid=load-node-c-13-53 if=eth0 node=node-c
    - 6 allocated vxlan-v6-tunnel-addr-node-c 1798287409736993615 type=vxlanV6TunnelAddress
      since=2026-12-26T12:16:49Z if=allod-vxlan node=node-c nodeuid=0f45ffc6-6d2e-4d20-abd3-a9a77c352619
    - 7 allocated k8s-pod-network.load-node-c-14-57 1798287423385987885 type=workload
      since=2026-12-26T12:17:03Z net=k8s-pod-network pod=default/load-node-c-14 uid=da9e41d2-870a-4d98-a614-dc7c4e79e75c
      cid=load-node-c-14-57 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:16:51Z"
    generation: 10
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: fd00-64--d878-125
    resourceVersion: "874"
    uid: 8566ad38-60e0-46ac-a685-42533129d167
  spec:
    affinity: host:node-c
    cidr: fd00:64::d878/125
    claimedAt: "2026-12-26T12:16:51.180402496Z"
    format: 1
    queue: 6,7,0-2
    sequence: 1798287435110244041
    slots:
    - 3 allocated k8s-pod-network.load-node-c-15-60 1798287425837941134 type=workload
      since=2026-12-26T12:17:05Z net=k8s-pod-network pod=default/load-node-c-15 uid=db083730-3df5-4422-982c-9bfca9b44a1b
      cid=load-node-c-15-60 if=eth0 node=node-c
    - 4 allocated k8s-pod-network.load-node-c-16-62 1798287432205886391 type=workload
      since=2026-12-26T12:17:12Z net=k8s-pod-network pod=default/load-node-c-16 uid=38a5180b-07cb-48e6-9238-6ca1eb2e9886
      cid=load-node-c-16-62 if=eth0 node=node-c
    - 5 allocated k8s-pod-network.load-node-c-17-66 1798287435110244041 type=workload
      since=2026-12-26T12:17:15Z net=k8s-pod-network pod=default/load-node-c-17 uid=fb9a3911-8322-48ec-89c3-e7437eabb196
      cid=load-node-c-17-66 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMConfiguration
  metadata:
    creationTimestamp: "2026-12-26T12:16:33Z"
    generation: 2
    name: default
    resourceVersion: "452"
    uid: 0029cc14-fa30-4220-a33a-12681ad9f3f4
  spec:
    autoAllocateBlocks: true
    kubeVirtVMAddressPersistence: Enabled
    leakGracePeriod: 1ms
    nodeNetwork: Enabled
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2026-12-26T12:17:01Z"
    generation: 1
    name: k8s-pod-network.default-migrating
    resourceVersion: "730"
    uid: 5226bc2d-e775-4a5f-860d-b6962816c6ca
  spec:
    addresses:
    - 10.64.30.133
    - fd00:64::1e86
    handle: k8s-pod-network.default-migrating
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2026-12-26T12:16:58Z"
    generation: 1
    name: k8s-pod-network.default-stopped
    resourceVersion: "674"
    uid: 986e9259-d015-4d0a-be3f-8c6c5625ac82
  spec:
    addresses:
    - 10.64.30.136
    - fd00:64::1e8b
    handle: k8s-pod-network.default-stopped
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2026-12-26T12:17:05Z"
    generation: 1
    name: lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
    resourceVersion: "787"
    uid: c3f8dbcc-30a4-4e9c-aa36-03b312a0a7a9
  spec:
    addresses:
    - 10.70.0.0
    handle: lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2026-12-26T12:17:05Z"
    generation: 1
    name: lb-db190f693b42f6f227fa051cdc42befae317f1131390fb139952455589411ab3
    resourceVersion: "786"
    uid: cabed2ad-cf15-43e7-8d48-45c8beb28b62
  spec:
    addresses:
    - 10.70.0.1
    handle: lb-db190f693b42f6f227fa051cdc42befae317f1131390fb139952455589411ab3
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-26T12:16:33Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: default-v4
    resourceVersion: "424"
    uid: 18947106-2d30-418f-b4e1-608411dc04c4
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
    allocated: "7"
    available: "65527"
    capacity: "65536"
    conditions:
    - lastTransitionTime: "2026-12-26T12:16:33Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-26T12:16:34Z"
      message: addresses are left
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-26T12:16:34Z"
      message: no other pool has addresses of this one
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-26T12:16:34Z"
      message: it hands out no address of a node or a Service
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    reserved: "2"
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-26T12:16:33Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: default-v6
    resourceVersion: "499"
    uid: 82f1e5fb-5fab-461e-933f-8cf02e30ca43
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
    allocated: "15"
    available: "65520"
    capacity: "65536"
    conditions:
    - lastTransitionTime: "2026-12-26T12:16:33Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-26T12:16:34Z"
      message: addresses are left
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-26T12:16:34Z"
      message: no other pool has addresses of this one
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-26T12:16:34Z"
      message: it hands out no address of a node or a Service
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    reserved: "1"
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-26T12:16:33Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: scarce
    resourceVersion: "321"
    uid: f0bd7164-3cc4-45af-bdcf-1283767107b2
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
    allocated: "0"
    available: "31"
    capacity: "32"
    conditions:
    - lastTransitionTime: "2026-12-26T12:16:34Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-26T12:16:34Z"
      message: addresses are left
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-26T12:16:34Z"
      message: no other pool has addresses of this one
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-26T12:16:34Z"
      message: it hands out no address of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    reserved: "1"
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-26T12:16:43Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: services
    resourceVersion: "430"
    uid: 7a5c9b76-e05e-4768-ad17-cd4c4783805d
  spec:
    allowedUses:
    - LoadBalancer
    cidr: 10.70.0.0/28
  status:
    allocated: "0"
    available: "16"
    capacity: "16"
    conditions:
    - lastTransitionTime: "2026-12-26T12:16:45Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-26T12:16:47Z"
      message: addresses are left
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-26T12:16:47Z"
      message: no other pool has addresses of this one
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-26T12:16:47Z"
      message: it hands out no address of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    reserved: "0"
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-26T12:16:33Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 5
    name: spare
    resourceVersion: "847"
    uid: cdb7c0ba-7ed5-45ed-9ac7-b026fafaf4a6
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
    allocated: "0"
    available: "255"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2026-12-26T12:16:34Z"
      message: the pool hands out addresses
      observedGeneration: 5
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-26T12:16:34Z"
      message: addresses are left
      observedGeneration: 5
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-26T12:16:34Z"
      message: no other pool has addresses of this one
      observedGeneration: 5
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-26T12:16:34Z"
      message: it hands out no address of a node or a Service
      observedGeneration: 5
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    cooling: "0"
    reserved: "1"
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2026-12-26T12:16:43Z"
    generation: 1
    name: broadcast
    resourceVersion: "381"
    uid: 6a89d57b-fcb4-495e-a974-ab8b5b977ddb
  spec:
    reservedCIDRs:
    - 10.64.255.255/32
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    creationTimestamp: "2026-12-26T12:16:49Z"
    generation: 1
    name: node-a
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-a
      uid: 442f8c09-af0c-4229-8117-e2f0281a4e00
    resourceVersion: "466"
    uid: b2d16470-6ede-4366-8c46-5482d2129df0
  spec:
    mtu: 1450
    nodeUID: 442f8c09-af0c-4229-8117-e2f0281a4e00
    tunnels:
    - vxlan
    - vxlan-v6
    underlayAddress: 192.0.2.11
    underlayNetwork: 192.0.2.0/24
    underlayV6Address: 2001:db8:1::11
    underlayV6Network: 2001:db8:1::/64
    vtepMAC: 66:05:3c:73:e5:7c
    vxlanTunnelAddress: 10.64.159.124
    vxlanV6TunnelAddress: fd00:64::9f7e
  status:
    conditions:
    - lastTransitionTime: "2026-12-26T12:16:49Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    creationTimestamp: "2026-12-26T12:16:50Z"
    generation: 1
    name: node-b
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-b
      uid: b9fa2027-5ee6-4984-b1b4-4e2a74828e2c
    resourceVersion: "467"
    uid: 622397ed-6d61-45bb-b25f-34ee6e075343
  spec:
    mtu: 1450
    nodeUID: b9fa2027-5ee6-4984-b1b4-4e2a74828e2c
    tunnels:
    - vxlan
    - vxlan-v6
    underlayAddress: 192.0.2.12
    underlayNetwork: 192.0.2.0/24
    underlayV6Address: 2001:db8:1::12
    underlayV6Network: 2001:db8:1::/64
    vtepMAC: 66:76:b5:9d:90:b1
    vxlanTunnelAddress: 10.64.30.132
    vxlanV6TunnelAddress: fd00:64::1e85
  status:
    conditions:
    - lastTransitionTime: "2026-12-26T12:16:49Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    creationTimestamp: "2026-12-26T12:16:49Z"
    generation: 1
    name: node-c
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-c
      uid: 0f45ffc6-6d2e-4d20-abd3-a9a77c352619
    resourceVersion: "468"
    uid: ab56efc1-0bae-440c-9204-dd30663c52fe
  spec:
    mtu: 1450
    nodeUID: 0f45ffc6-6d2e-4d20-abd3-a9a77c352619
    tunnels:
    - vxlan
    - vxlan-v6
    underlayAddress: 192.0.2.13
    underlayNetwork: 192.0.2.0/24
    underlayV6Address: 2001:db8:1::13
    underlayV6Network: 2001:db8:1::/64
    vtepMAC: 66:81:f4:f9:52:ee
    vxlanTunnelAddress: 10.64.216.117
    vxlanV6TunnelAddress: fd00:64::d876
  status:
    conditions:
    - lastTransitionTime: "2026-12-26T12:16:49Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
kind: List
metadata:
  resourceVersion: ""
