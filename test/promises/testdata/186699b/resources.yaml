apiVersion: v1
items:
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:28:12Z"
    generation: 2
    labels:
      ipam.allod.io/owner: pwtomr3dij34vo6uqgt2i7mcfekasc7h7ir5aiqh3dd3s75ly3yq
      ipam.allod.io/pool: services
    name: load-balancer-10-70-0-0-28-gipeunwdpqurukrft6guc6n263ndgjl2qycncrqtoe37pk43fgyq
    resourceVersion: "823"
    uid: 80aa83f9-21b9-4646-9980-edb968cf1802
  spec:
    blockSequence: "1798288092201570680"
    cidr: 10.70.0.0/28
    name: load-balancer
    pool: services
    state: confirmed
    type: virtual
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:27:58Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v4
    name: node-a.10-64-159-120-29
    resourceVersion: "322"
    uid: b1f95b68-8d54-42b2-a333-e390b3d5c058
  spec:
    blockSequence: "1798288078213765849"
    cidr: 10.64.159.120/29
    name: node-a
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:28:05Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v4
    name: node-a.10-64-159-128-29
    resourceVersion: "527"
    uid: 942584b5-d806-4338-976f-a974d08734fc
  spec:
    blockSequence: "1798288085425914822"
    cidr: 10.64.159.128/29
    name: node-a
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:28:01Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: scarce
    name: node-a.10-65-0-0-27
    resourceVersion: "377"
    uid: 62faf886-9fb3-4d05-8ed3-e3d2cf1a64af
  spec:
    blockSequence: "1798288081087017477"
    cidr: 10.65.0.0/27
    name: node-a
    pool: scarce
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:27:58Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v6
    name: node-a.fd00-64--9f78-125
    resourceVersion: "326"
    uid: 7f33edde-e30c-4fc4-a0f8-1b29026fb26e
  spec:
    blockSequence: "1798288078329601522"
    cidr: fd00:64::9f78/125
    name: node-a
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:28:04Z"
    generation: 2
    labels:
      ipam.allod.io/owner: yac4jcjcskaylepwn6yab4n4bhbx67zi5ndv6ly3kbkb7afofpxq
      ipam.allod.io/pool: default-v6
    name: node-a.fd00-64--9f80-125
    resourceVersion: "483"
    uid: c048098c-de70-413d-b786-cd448b4db689
  spec:
    blockSequence: "1798288084412959742"
    cidr: fd00:64::9f80/125
    name: node-a
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:27:59Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v4
    name: node-b.10-64-30-128-29
    resourceVersion: "334"
    uid: 697d9f1c-e1ec-45ea-b574-1082e071dd49
  spec:
    blockSequence: "1798288079157319641"
    cidr: 10.64.30.128/29
    name: node-b
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:28:09Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v4
    name: node-b.10-64-30-136-29
    resourceVersion: "691"
    uid: c97fd8fb-45da-4231-9539-98e017aede3f
  spec:
    blockSequence: "1798288089400275112"
    cidr: 10.64.30.136/29
    name: node-b
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:27:59Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v6
    name: node-b.fd00-64--1e80-125
    resourceVersion: "338"
    uid: b037cb5b-f9f7-465b-8db9-aeb800d32034
  spec:
    blockSequence: "1798288079293222746"
    cidr: fd00:64::1e80/125
    name: node-b
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:28:04Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zf3fn7bowjj42kgm7qk5hachu4xoobirhwtrthgasyt4tye2rava
      ipam.allod.io/pool: default-v6
    name: node-b.fd00-64--1e88-125
    resourceVersion: "499"
    uid: 17704a29-f7b9-43c8-be45-23dab42cb715
  spec:
    blockSequence: "1798288084764864891"
    cidr: fd00:64::1e88/125
    name: node-b
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:28:00Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v4
    name: node-c.10-64-216-112-29
    resourceVersion: "345"
    uid: 28d54e7a-907e-4fc8-a412-7cad99075b04
  spec:
    blockSequence: "1798288080153286244"
    cidr: 10.64.216.112/29
    name: node-c
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:28:11Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v4
    name: node-c.10-64-216-120-29
    resourceVersion: "784"
    uid: 72d422fb-91ed-4e9d-b3be-4a95a6f17512
  spec:
    blockSequence: "1798288091396091220"
    cidr: 10.64.216.120/29
    name: node-c
    pool: default-v4
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:28:00Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v6
    name: node-c.fd00-64--d870-125
    resourceVersion: "349"
    uid: 4522e8b0-a752-46e0-851d-b71d299183a7
  spec:
    blockSequence: "1798288080209569980"
    cidr: fd00:64::d870/125
    name: node-c
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: BlockAffinity
  metadata:
    creationTimestamp: "2026-12-26T12:28:04Z"
    generation: 2
    labels:
      ipam.allod.io/owner: zts7kdvjfk3c5yrlqkiifrpb673aqli4rmu32tr3intjshzwhd7a
      ipam.allod.io/pool: default-v6
    name: node-c.fd00-64--d878-125
    resourceVersion: "468"
    uid: 43f72ee4-4d34-41a8-b64b-982764fe76ca
  spec:
    blockSequence: "1798288084070973174"
    cidr: fd00:64::d878/125
    name: node-c
    pool: default-v6
    state: confirmed
    type: host
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:27:58Z"
    generation: 23
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
    name: 10-64-159-120-29
    resourceVersion: "910"
    uid: ebcd5faf-85d3-429a-8d71-25c6b96ac1b6
  spec:
    affinity: host:node-a
    cidr: 10.64.159.120/29
    claimedAt: "2026-12-26T12:27:58.213763529Z"
    format: 1
    queue: "1"
    sequence: 1798288097404773286
    slots:
    - 0 allocated k8s-pod-network.steady-node-a-1 1798288078272315487 type=workload
      since=2026-12-26T12:27:58Z net=k8s-pod-network pod=default/steady-node-a uid=95bf098c-a3de-4887-89ea-e694be756577
      cid=steady-node-a-1 if=eth0 node=node-a
    - 2 cooling - 1798288087695667722 type=workload released=2026-12-26T12:28:17.684208275Z
      last=k8s-pod-network.load-node-a-11-43 net=k8s-pod-network pod=default/load-node-a-11
      uid=082e00f4-5a2f-434d-86c5-7234c06768bb cid=load-node-a-11-43 if=eth0 node=node-a
    - 3 allocated vxlan-tunnel-addr-node-a 1798288083519135922 type=vxlanTunnelAddress
      since=2026-12-26T12:28:03Z if=allod-vxlan node=node-a nodeuid=ed8ff8a9-977a-4494-ae28-ec7b3075dd05
    - 4 allocated k8s-pod-network.load-node-a-13-52 1798288089406612975 type=workload
      since=2026-12-26T12:28:09Z net=k8s-pod-network pod=default/load-node-a-13 uid=20a73b6c-c82a-42e7-8323-4e1de3fcb78c
      cid=load-node-a-13-52 if=eth0 node=node-a
    - 5 allocated k8s-pod-network.load-node-a-14-55 1798288090280791408 type=workload
      since=2026-12-26T12:28:10Z net=k8s-pod-network pod=default/load-node-a-14 uid=b9d46cca-bb7c-4bdb-bda9-3d1aebdfc97d
      cid=load-node-a-14-55 if=eth0 node=node-a
    - 6 allocated k8s-pod-network.load-node-a-19-70 1798288097404773286 type=workload
      since=2026-12-26T12:28:17Z net=k8s-pod-network pod=default/load-node-a-19 uid=a5cf4536-b369-461d-885c-ad9bfe79cdfb
      cid=load-node-a-19-70 if=eth0 node=node-a
    - 7 allocated k8s-pod-network.load-node-a-17-65 1798288092511056121 type=workload
      since=2026-12-26T12:28:12Z net=k8s-pod-network pod=default/load-node-a-17 uid=74f15568-0697-41d4-a579-aa8931ce5270
      cid=load-node-a-17-65 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:28:05Z"
    generation: 12
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      pod.ipam.allod.io/oihukwhxgv7pgz4wafvact23kmovhp54qcqtzjr7wkaibx2e26wa: ""
      pod.ipam.allod.io/vv76lw7c3s3zieddj2xmn6n2k4dknypchnn7gcg4djyxs4mzjvva: ""
      pod.ipam.allod.io/xcfs7zypaxxfdv6pvokxalnn35wnkrjff4b2qijg73lg7sgdbo4a: ""
      pod.ipam.allod.io/yfcc2fenwngdgaor7ujirvotdcpprjctykon2yc6xbomzdqjywaq: ""
    name: 10-64-159-128-29
    resourceVersion: "872"
    uid: d7094799-b9e4-4a8b-9f75-20e3b0fb5a2d
  spec:
    affinity: host:node-a
    cidr: 10.64.159.128/29
    claimedAt: "2026-12-26T12:28:05.425912628Z"
    format: 1
    queue: 6,7
    sequence: 1798288093276052093
    slots:
    - 0 allocated default.db-0 1798288086380607548 type=sticky since=2026-12-26T12:28:05Z
      net=k8s-pod-network pod=default/db-0 uid=85505c12-02d7-4370-98d8-eea7807afd67
      cid=db-0-38 if=eth0 node=node-b keeper=StatefulSet.apps/db retention=Retain
    - 1 allocated default.db-1 1798288087417755330 type=sticky since=2026-12-26T12:28:06Z
      net=k8s-pod-network pod=default/db-1 uid=320e7b91-e6d1-455b-ba55-ab81d6061895
      if=eth0 keeper=StatefulSet.apps/db retention=Retain
    - 2 allocated claim/default/camera 1798288088064242427 type=sticky since=2026-12-26T12:28:08Z
      net=k8s-pod-network pod=default/runs uid=fd7b3832-7303-4585-a0ea-a36821748f5e
      cid=runs-44 if=eth0 node=node-a keeper=IPAMClaim.k8s.cni.cncf.io/camera
    - 3 allocated claim/default/printer 1798288088854189584 type=sticky since=2026-12-26T12:28:08Z
      net=k8s-pod-network pod=default/ends uid=c7b5b951-3d22-4478-9c77-0d686f93d65c
      if=eth0 keeper=IPAMClaim.k8s.cni.cncf.io/printer
    - 4 allocated k8s-pod-network.load-node-a-16-62 1798288091620933918 type=workload
      since=2026-12-26T12:28:11Z net=k8s-pod-network pod=default/load-node-a-16 uid=fe70dfd5-4714-4ae8-a866-e7073cdd9ef7
      cid=load-node-a-16-62 if=eth0 node=node-a
    - 5 cooling - 1798288093276052093 type=workload released=2026-12-26T12:28:16.005260056Z
      last=k8s-pod-network.bait-1-66 net=k8s-pod-network pod=default/bait-1 uid=c52f4524-693b-4997-b26e-bbc6bcab1dc4
      cid=bait-1-66 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:28:00Z"
    generation: 21
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: cooling
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-64-216-112-29
    resourceVersion: "893"
    uid: 2aeff04d-be2a-47a8-adea-acceb367d4e1
  spec:
    affinity: host:node-c
    cidr: 10.64.216.112/29
    claimedAt: "2026-12-26T12:28:00.153283791Z"
    format: 1
    queue: ""
    sequence: 1798288092280675093
    slots:
    - 0 allocated k8s-pod-network.steady-node-c-3 1798288080174207329 type=workload
      since=2026-12-26T12:28:00Z net=k8s-pod-network pod=default/steady-node-c uid=3c477253-22ec-4909-8683-a11542a50762
      cid=steady-node-c-3 if=eth0 node=node-c
    - 1 cooling - 1798288086227446612 type=workload released=2026-12-26T12:28:17.25509999Z
      last=k8s-pod-network.load-node-c-10-37 net=k8s-pod-network pod=default/load-node-c-10
      uid=59d91559-5932-46f5-b241-891d1e7df938 cid=load-node-c-10-37 if=eth0 node=node-c
    - 2 allocated k8s-pod-network.load-node-c-11-42 1798288087289389428 type=workload
      since=2026-12-26T12:28:07Z net=k8s-pod-network pod=default/load-node-c-11 uid=86a3f5bf-a367-4a0f-990a-bfd07eccd4a2
      cid=load-node-c-11-42 if=eth0 node=node-c
    - 3 allocated k8s-pod-network.load-node-c-13-49 1798288089051378496 type=workload
      since=2026-12-26T12:28:09Z net=k8s-pod-network pod=default/load-node-c-13 uid=eb082e53-7b70-4fb5-b06f-0168fd69053d
      cid=load-node-c-13-49 if=eth0 node=node-c
    - 4 allocated vxlan-tunnel-addr-node-c 1798288083454254225 type=vxlanTunnelAddress
      since=2026-12-26T12:28:03Z if=allod-vxlan node=node-c nodeuid=7687d017-865f-42a4-97da-80d0b7981aea
    - 5 allocated k8s-pod-network.load-node-c-14-53 1798288089765892937 type=workload
      since=2026-12-26T12:28:09Z net=k8s-pod-network pod=default/load-node-c-14 uid=a119ed54-bf12-4f93-9dbe-551725a21fba
      cid=load-node-c-14-53 if=eth0 node=node-c
    - 6 cooling - 1798288084340693297 type=workload released=2026-12-26T12:28:14.540234063Z
      last=k8s-pod-network.load-node-c-7-26 net=k8s-pod-network pod=default/load-node-c-7
      uid=12c2b40e-b492-4dd1-b40f-a1d49bba7298 cid=load-node-c-7-26 if=eth0 node=node-c
    - 7 allocated k8s-pod-network.load-node-c-17-64 1798288092280675093 type=workload
      since=2026-12-26T12:28:12Z net=k8s-pod-network pod=default/load-node-c-17 uid=2f856654-8141-4b71-b56d-cc0478e2ec6e
      cid=load-node-c-17-64 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:28:11Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: 10-64-216-120-29
    resourceVersion: "786"
    uid: 5794ab8f-4cdb-4da4-b8ae-a8551e062db7
  spec:
    affinity: host:node-c
    cidr: 10.64.216.120/29
    claimedAt: "2026-12-26T12:28:11.396089474Z"
    format: 1
    queue: 1-7
    sequence: 1798288091425920753
    slots:
    - 0 allocated k8s-pod-network.load-node-c-16-61 1798288091425920753 type=workload
      since=2026-12-26T12:28:11Z net=k8s-pod-network pod=default/load-node-c-16 uid=ceb09209-cb66-46fd-b5fb-22f0d42a5d0d
      cid=load-node-c-16-61 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:27:59Z"
    generation: 19
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: cooling
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: 10-64-30-128-29
    resourceVersion: "894"
    uid: 9d9956e7-4ade-4332-ab11-2f81eb388253
  spec:
    affinity: host:node-b
    cidr: 10.64.30.128/29
    claimedAt: "2026-12-26T12:27:59.157315063Z"
    format: 1
    queue: ""
    sequence: 1798288090900901301
    slots:
    - 0 allocated k8s-pod-network.steady-node-b-2 1798288079188939408 type=workload
      since=2026-12-26T12:27:59Z net=k8s-pod-network pod=default/steady-node-b uid=d4fd521e-f0a5-4cfd-8e14-cb729a2ee917
      cid=steady-node-b-2 if=eth0 node=node-b
    - 1 allocated k8s-pod-network.load-node-b-10-41 1798288087348578529 type=workload
      since=2026-12-26T12:28:07Z net=k8s-pod-network pod=default/load-node-b-10 uid=0961c7f4-5dc0-4615-b13e-940414408b3f
      cid=load-node-b-10-41 if=eth0 node=node-b
    - 2 allocated k8s-pod-network.load-node-b-11-45 1798288088238477184 type=workload
      since=2026-12-26T12:28:08Z net=k8s-pod-network pod=default/load-node-b-11 uid=14387176-9db1-4650-b710-cb494fae9f50
      cid=load-node-b-11-45 if=eth0 node=node-b
    - 3 allocated vxlan-tunnel-addr-node-b 1798288083531199457 type=vxlanTunnelAddress
      since=2026-12-26T12:28:03Z if=allod-vxlan node=node-b nodeuid=018342ab-8c83-4071-9adc-c6045493ee2b
    - 4 allocated k8s-pod-network.load-node-b-13-54 1798288090118837944 type=workload
      since=2026-12-26T12:28:10Z net=k8s-pod-network pod=default/load-node-b-13 uid=ee17cacf-cda9-4f28-9492-18330d744f64
      cid=load-node-b-13-54 if=eth0 node=node-b
    - 5 allocated k8s-pod-network.load-node-b-14-58 1798288090900901301 type=workload
      since=2026-12-26T12:28:10Z net=k8s-pod-network pod=default/load-node-b-14 uid=6f53e8e5-428e-4758-bc95-fe4c6489854a
      cid=load-node-b-14-58 if=eth0 node=node-b
    - 6 cooling - 1798288085041479320 type=workload released=2026-12-26T12:28:14.540792998Z
      last=k8s-pod-network.load-node-b-7-31 net=k8s-pod-network pod=default/load-node-b-7
      uid=87bda778-af9f-49c3-aaa5-6fa948b27f7d cid=load-node-b-7-31 if=eth0 node=node-b
    - 7 cooling - 1798288085275313203 type=workload released=2026-12-26T12:28:17.270854523Z
      last=k8s-pod-network.load-node-b-8-32 net=k8s-pod-network pod=default/load-node-b-8
      uid=1101e667-32ad-45bc-bf4f-5fe4b22be07f cid=load-node-b-8-32 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:28:09Z"
    generation: 8
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v4
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: 10-64-30-136-29
    resourceVersion: "880"
    uid: 2d177f1e-f7d4-46d4-841b-f2f8df509e1e
  spec:
    affinity: host:node-b
    cidr: 10.64.30.136/29
    claimedAt: "2026-12-26T12:28:09.400272158Z"
    format: 1
    queue: 3-7
    sequence: 1798288096678675834
    slots:
    - 0 allocated k8s-pod-network.default-stopped 1798288089972893142 type=vm since=2026-12-26T12:28:09Z
      net=k8s-pod-network pod=default/ if=eth0 vm=stopped vmi=395299f6-decc-4858-a25b-ce033c5ece99
      vmuid=efec8987-d738-4c51-a258-d5a933ac3272
    - 1 allocated k8s-pod-network.default-migrating 1798288091367447411 type=vm since=2026-12-26T12:28:10Z
      net=k8s-pod-network pod=default/virt-launcher-migrating-pcpzc uid=96e1ee2b-f56d-4808-9cd4-893507e37c39
      cid=virt-launcher-migrating-pcpzc-56 if=eth0 node=node-b vm=migrating vmi=100ff64f-1e21-41ef-9ce6-88a0c93fbbec
      vmuid=8d023279-f505-48ab-8434-a153f806f96e alt-net=k8s-pod-network alt-pod=default/virt-launcher-migrating-95qn9
      alt-uid=f2dbb0f0-c240-476c-aab7-e5936aeb3821 alt-cid=virt-launcher-migrating-95qn9-59
      alt-if=eth0 alt-node=node-a alt-vm=migrating alt-vmi=100ff64f-1e21-41ef-9ce6-88a0c93fbbec
      alt-vmuid=8d023279-f505-48ab-8434-a153f806f96e alt-migration=b4e5897b-5495-45ea-9058-aea7057dfa19
    - 2 allocated k8s-pod-network.load-node-b-16-67 1798288096678675834 type=workload
      since=2026-12-26T12:28:16Z net=k8s-pod-network pod=default/load-node-b-16 uid=8771a351-62ae-4bfe-ab97-58775e932b4e
      cid=load-node-b-16-67 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:28:01Z"
    generation: 32
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: scarce
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: 10-65-0-0-27
    resourceVersion: "881"
    uid: 3002cc9c-1c6c-4208-a902-ad6d4043004d
  spec:
    affinity: host:node-a
    cidr: 10.65.0.0/27
    claimedAt: "2026-12-26T12:28:01.087015484Z"
    format: 1
    queue: 1,21-31,2,0,3-11
    sequence: 1798288096738700133
    slots:
    - 12 allocated k8s-pod-network.load-node-b-9-36 1798288086248828597 type=workload
      since=2026-12-26T12:28:06Z net=k8s-pod-network pod=default/load-node-b-9 uid=e0d86275-69f6-4dc0-8e5e-5a334a4d04f5
      cid=load-node-b-9-36 if=eth0 node=node-b
    - 13 allocated k8s-pod-network.load-node-c-12-46 1798288088291749014 type=workload
      since=2026-12-26T12:28:08Z net=k8s-pod-network pod=default/load-node-c-12 uid=64451079-bc7a-4d7c-8ed5-9ccf4f162a38
      cid=load-node-c-12-46 if=eth0 node=node-c
    - 14 allocated k8s-pod-network.load-node-a-12-48 1798288088584428216 type=workload
      since=2026-12-26T12:28:08Z net=k8s-pod-network pod=default/load-node-a-12 uid=dee58dbb-981a-4867-bb84-6ffd57483b98
      cid=load-node-a-12-48 if=eth0 node=node-a
    - 15 allocated k8s-pod-network.load-node-b-12-50 1798288089218109149 type=workload
      since=2026-12-26T12:28:09Z net=k8s-pod-network pod=default/load-node-b-12 uid=f2b29fbf-b228-4669-8e8b-17dfddefb879
      cid=load-node-b-12-50 if=eth0 node=node-b
    - 16 allocated k8s-pod-network.load-node-c-15-57 1798288090697706816 type=workload
      since=2026-12-26T12:28:10Z net=k8s-pod-network pod=default/load-node-c-15 uid=d9dfc0d1-609d-4ea4-abbb-92d479ee9167
      cid=load-node-c-15-57 if=eth0 node=node-c
    - 17 allocated k8s-pod-network.load-node-a-15-60 1798288091121064928 type=workload
      since=2026-12-26T12:28:11Z net=k8s-pod-network pod=default/load-node-a-15 uid=059fe1f3-cecd-4caa-8b2d-1f6ea241e641
      cid=load-node-a-15-60 if=eth0 node=node-a
    - 18 allocated k8s-pod-network.load-node-b-15-63 1798288091917659733 type=workload
      since=2026-12-26T12:28:11Z net=k8s-pod-network pod=default/load-node-b-15 uid=e7ec314a-0a3a-4fa8-978f-8327bab72b4a
      cid=load-node-b-15-63 if=eth0 node=node-b
    - 19 allocated k8s-pod-network.load-node-a-18-68 1798288096684099227 type=workload
      since=2026-12-26T12:28:16Z net=k8s-pod-network pod=default/load-node-a-18 uid=b507c95b-c7d0-4e81-a99e-e392a06e58d9
      cid=load-node-a-18-68 if=eth0 node=node-a
    - 20 allocated k8s-pod-network.load-node-c-18-69 1798288096738700133 type=workload
      since=2026-12-26T12:28:16Z net=k8s-pod-network pod=default/load-node-c-18 uid=801bb269-a0a2-4e06-8d21-03b5fdb54c7b
      cid=load-node-c-18-69 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:28:12Z"
    generation: 2
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: services
      ipam.allod.io/space: free
    name: 10-70-0-0-28
    resourceVersion: "824"
    uid: 79a65bc4-f459-4930-84a3-10121eff3aaf
  spec:
    affinity: virtual:load-balancer
    cidr: 10.70.0.0/28
    claimedAt: "2026-12-26T12:28:12.201567748Z"
    format: 1
    queue: 2-15
    sequence: 1798288092265970437
    slots:
    - 0 allocated lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
      1798288092265964897 type=loadBalancer since=2026-12-26T12:28:12Z pod=default/
      sharing=dns
    - 1 allocated lb-7513fc4d0e1cfc5b501e43de990f504df7c0ce04810c1799e80223ba23252743
      1798288092265970437 type=loadBalancer since=2026-12-26T12:28:12Z pod=default/
      svc=web svcuid=ff49d85a-33f1-47d8-8826-866b75e306af
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:27:59Z"
    generation: 21
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: full
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: fd00-64--1e80-125
    resourceVersion: "766"
    uid: 0f5146da-e489-4508-9689-e80e4bb06e08
  spec:
    affinity: host:node-b
    cidr: fd00:64::1e80/125
    claimedAt: "2026-12-26T12:27:59.293220133Z"
    format: 1
    queue: ""
    sequence: 1798288090923852409
    slots:
    - 0 allocated k8s-pod-network.steady-node-b-2 1798288079325169053 type=workload
      since=2026-12-26T12:27:59Z net=k8s-pod-network pod=default/steady-node-b uid=d4fd521e-f0a5-4cfd-8e14-cb729a2ee917
      cid=steady-node-b-2 if=eth0 node=node-b
    - 1 allocated k8s-pod-network.load-node-b-9-36 1798288086299865345 type=workload
      since=2026-12-26T12:28:06Z net=k8s-pod-network pod=default/load-node-b-9 uid=e0d86275-69f6-4dc0-8e5e-5a334a4d04f5
      cid=load-node-b-9-36 if=eth0 node=node-b
    - 2 allocated k8s-pod-network.load-node-b-10-41 1798288087392950997 type=workload
      since=2026-12-26T12:28:07Z net=k8s-pod-network pod=default/load-node-b-10 uid=0961c7f4-5dc0-4615-b13e-940414408b3f
      cid=load-node-b-10-41 if=eth0 node=node-b
    - 3 allocated k8s-pod-network.load-node-b-11-45 1798288088263792757 type=workload
      since=2026-12-26T12:28:08Z net=k8s-pod-network pod=default/load-node-b-11 uid=14387176-9db1-4650-b710-cb494fae9f50
      cid=load-node-b-11-45 if=eth0 node=node-b
    - 4 allocated k8s-pod-network.load-node-b-12-50 1798288089280811946 type=workload
      since=2026-12-26T12:28:09Z net=k8s-pod-network pod=default/load-node-b-12 uid=f2b29fbf-b228-4669-8e8b-17dfddefb879
      cid=load-node-b-12-50 if=eth0 node=node-b
    - 5 allocated vxlan-v6-tunnel-addr-node-b 1798288083613250253 type=vxlanV6TunnelAddress
      since=2026-12-26T12:28:03Z if=allod-vxlan node=node-b nodeuid=018342ab-8c83-4071-9adc-c6045493ee2b
    - 6 allocated k8s-pod-network.load-node-b-13-54 1798288090173487677 type=workload
      since=2026-12-26T12:28:10Z net=k8s-pod-network pod=default/load-node-b-13 uid=ee17cacf-cda9-4f28-9492-18330d744f64
      cid=load-node-b-13-54 if=eth0 node=node-b
    - 7 allocated k8s-pod-network.load-node-b-14-58 1798288090923852409 type=workload
      since=2026-12-26T12:28:10Z net=k8s-pod-network pod=default/load-node-b-14 uid=6f53e8e5-428e-4758-bc95-fe4c6489854a
      cid=load-node-b-14-58 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:28:04Z"
    generation: 15
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
    name: fd00-64--1e88-125
    resourceVersion: "897"
    uid: 9b851b58-2392-4976-9b53-e27cba4160ab
  spec:
    affinity: host:node-b
    cidr: fd00:64::1e88/125
    claimedAt: "2026-12-26T12:28:04.764862779Z"
    format: 1
    queue: 7,0,1
    sequence: 1798288096770726310
    slots:
    - 2 cooling - 1798288085311024517 type=workload released=2026-12-26T12:28:17.318371939Z
      last=k8s-pod-network.load-node-b-8-32 net=k8s-pod-network pod=default/load-node-b-8
      uid=1101e667-32ad-45bc-bf4f-5fe4b22be07f cid=load-node-b-8-32 if=eth0 node=node-b
    - 3 allocated k8s-pod-network.default-stopped 1798288090024516542 type=vm since=2026-12-26T12:28:09Z
      net=k8s-pod-network pod=default/ if=eth0 vm=stopped vmi=395299f6-decc-4858-a25b-ce033c5ece99
      vmuid=efec8987-d738-4c51-a258-d5a933ac3272
    - 4 allocated k8s-pod-network.default-migrating 1798288091297594298 type=vm since=2026-12-26T12:28:10Z
      net=k8s-pod-network pod=default/virt-launcher-migrating-pcpzc uid=96e1ee2b-f56d-4808-9cd4-893507e37c39
      cid=virt-launcher-migrating-pcpzc-56 if=eth0 node=node-b vm=migrating vmi=100ff64f-1e21-41ef-9ce6-88a0c93fbbec
      vmuid=8d023279-f505-48ab-8434-a153f806f96e alt-net=k8s-pod-network alt-pod=default/virt-launcher-migrating-95qn9
      alt-uid=f2dbb0f0-c240-476c-aab7-e5936aeb3821 alt-cid=virt-launcher-migrating-95qn9-59
      alt-if=eth0 alt-node=node-a alt-vm=migrating alt-vmi=100ff64f-1e21-41ef-9ce6-88a0c93fbbec
      alt-vmuid=8d023279-f505-48ab-8434-a153f806f96e alt-migration=b4e5897b-5495-45ea-9058-aea7057dfa19
    - 5 allocated k8s-pod-network.load-node-b-15-63 1798288091961515759 type=workload
      since=2026-12-26T12:28:11Z net=k8s-pod-network pod=default/load-node-b-15 uid=e7ec314a-0a3a-4fa8-978f-8327bab72b4a
      cid=load-node-b-15-63 if=eth0 node=node-b
    - 6 allocated k8s-pod-network.load-node-b-16-67 1798288096770726310 type=workload
      since=2026-12-26T12:28:16Z net=k8s-pod-network pod=default/load-node-b-16 uid=8771a351-62ae-4bfe-ab97-58775e932b4e
      cid=load-node-b-16-67 if=eth0 node=node-b
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:27:58Z"
    generation: 29
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: cooling
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      pod.ipam.allod.io/xcfs7zypaxxfdv6pvokxalnn35wnkrjff4b2qijg73lg7sgdbo4a: ""
    name: fd00-64--9f78-125
    resourceVersion: "911"
    uid: a398cb1f-2463-4736-8c34-f5fdbd694f24
  spec:
    affinity: host:node-a
    cidr: fd00:64::9f78/125
    claimedAt: "2026-12-26T12:27:58.329599396Z"
    format: 1
    queue: ""
    sequence: 1798288097444120004
    slots:
    - 0 allocated k8s-pod-network.steady-node-a-1 1798288078354253205 type=workload
      since=2026-12-26T12:27:58Z net=k8s-pod-network pod=default/steady-node-a uid=95bf098c-a3de-4887-89ea-e694be756577
      cid=steady-node-a-1 if=eth0 node=node-a
    - 1 allocated k8s-pod-network.load-node-a-18-68 1798288096738447889 type=workload
      since=2026-12-26T12:28:16Z net=k8s-pod-network pod=default/load-node-a-18 uid=b507c95b-c7d0-4e81-a99e-e392a06e58d9
      cid=load-node-a-18-68 if=eth0 node=node-a
    - 2 allocated k8s-pod-network.load-node-a-19-70 1798288097444120004 type=workload
      since=2026-12-26T12:28:17Z net=k8s-pod-network pod=default/load-node-a-19 uid=a5cf4536-b369-461d-885c-ad9bfe79cdfb
      cid=load-node-a-19-70 if=eth0 node=node-a
    - 3 cooling - 1798288087747374164 type=workload released=2026-12-26T12:28:17.698975752Z
      last=k8s-pod-network.load-node-a-11-43 net=k8s-pod-network pod=default/load-node-a-11
      uid=082e00f4-5a2f-434d-86c5-7234c06768bb cid=load-node-a-11-43 if=eth0 node=node-a
    - 4 allocated claim/default/printer 1798288088878500071 type=sticky since=2026-12-26T12:28:08Z
      net=k8s-pod-network pod=default/ends uid=c7b5b951-3d22-4478-9c77-0d686f93d65c
      if=eth0 keeper=IPAMClaim.k8s.cni.cncf.io/printer
    - 5 allocated vxlan-v6-tunnel-addr-node-a 1798288083598321614 type=vxlanV6TunnelAddress
      since=2026-12-26T12:28:03Z if=allod-vxlan node=node-a nodeuid=ed8ff8a9-977a-4494-ae28-ec7b3075dd05
    - 6 allocated k8s-pod-network.load-node-a-13-52 1798288089473056112 type=workload
      since=2026-12-26T12:28:09Z net=k8s-pod-network pod=default/load-node-a-13 uid=20a73b6c-c82a-42e7-8323-4e1de3fcb78c
      cid=load-node-a-13-52 if=eth0 node=node-a
    - 7 allocated k8s-pod-network.load-node-a-14-55 1798288090301738724 type=workload
      since=2026-12-26T12:28:10Z net=k8s-pod-network pod=default/load-node-a-14 uid=b9d46cca-bb7c-4bdb-bda9-3d1aebdfc97d
      cid=load-node-a-14-55 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:28:04Z"
    generation: 17
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: cooling
      node.ipam.allod.io/mzlq74c2eb2aimee2swksqut54dhkmg55fh7j2jlrwcfsjj6w54q: ""
      node.ipam.allod.io/spxtprqvoe4cekzbuqv6kimd2cgxltkp5ve4ds52k4nqnju6hgsa: ""
      pod.ipam.allod.io/oihukwhxgv7pgz4wafvact23kmovhp54qcqtzjr7wkaibx2e26wa: ""
      pod.ipam.allod.io/vv76lw7c3s3zieddj2xmn6n2k4dknypchnn7gcg4djyxs4mzjvva: ""
      pod.ipam.allod.io/yfcc2fenwngdgaor7ujirvotdcpprjctykon2yc6xbomzdqjywaq: ""
    name: fd00-64--9f80-125
    resourceVersion: "863"
    uid: 99e652e1-6a2f-4a85-85d9-1e8e34e59fd5
  spec:
    affinity: host:node-a
    cidr: fd00:64::9f80/125
    claimedAt: "2026-12-26T12:28:04.412957403Z"
    format: 1
    queue: ""
    sequence: 1798288092557031992
    slots:
    - 0 allocated k8s-pod-network.load-node-a-16-62 1798288091659295741 type=workload
      since=2026-12-26T12:28:11Z net=k8s-pod-network pod=default/load-node-a-16 uid=fe70dfd5-4714-4ae8-a866-e7073cdd9ef7
      cid=load-node-a-16-62 if=eth0 node=node-a
    - 1 cooling - 1798288084784162942 type=workload released=2026-12-26T12:28:14.541643588Z
      last=k8s-pod-network.load-node-a-7-29 net=k8s-pod-network pod=default/load-node-a-7
      uid=c70c551a-26b9-41a9-8114-e13b5c917a55 cid=load-node-a-7-29 if=eth0 node=node-a
    - 2 allocated k8s-pod-network.load-node-a-17-65 1798288092557031992 type=workload
      since=2026-12-26T12:28:12Z net=k8s-pod-network pod=default/load-node-a-17 uid=74f15568-0697-41d4-a579-aa8931ce5270
      cid=load-node-a-17-65 if=eth0 node=node-a
    - 3 allocated default.db-0 1798288086308580696 type=sticky since=2026-12-26T12:28:05Z
      net=k8s-pod-network pod=default/db-0 uid=85505c12-02d7-4370-98d8-eea7807afd67
      cid=db-0-38 if=eth0 node=node-b keeper=StatefulSet.apps/db retention=Retain
    - 4 allocated default.db-1 1798288087528270565 type=sticky since=2026-12-26T12:28:07Z
      net=k8s-pod-network pod=default/db-1 uid=320e7b91-e6d1-455b-ba55-ab81d6061895
      if=eth0 keeper=StatefulSet.apps/db retention=Retain
    - 5 allocated claim/default/camera 1798288088086857602 type=sticky since=2026-12-26T12:28:08Z
      net=k8s-pod-network pod=default/runs uid=fd7b3832-7303-4585-a0ea-a36821748f5e
      cid=runs-44 if=eth0 node=node-a keeper=IPAMClaim.k8s.cni.cncf.io/camera
    - 6 allocated k8s-pod-network.load-node-a-12-48 1798288088634564585 type=workload
      since=2026-12-26T12:28:08Z net=k8s-pod-network pod=default/load-node-a-12 uid=dee58dbb-981a-4867-bb84-6ffd57483b98
      cid=load-node-a-12-48 if=eth0 node=node-a
    - 7 allocated k8s-pod-network.load-node-a-15-60 1798288091168601593 type=workload
      since=2026-12-26T12:28:11Z net=k8s-pod-network pod=default/load-node-a-15 uid=059fe1f3-cecd-4caa-8b2d-1f6ea241e641
      cid=load-node-a-15-60 if=eth0 node=node-a
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:28:00Z"
    generation: 24
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: cooling
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: fd00-64--d870-125
    resourceVersion: "895"
    uid: a331be8e-1d06-46d1-9189-588fd8c0b967
  spec:
    affinity: host:node-c
    cidr: fd00:64::d870/125
    claimedAt: "2026-12-26T12:28:00.209568196Z"
    format: 1
    queue: ""
    sequence: 1798288096757771002
    slots:
    - 0 allocated k8s-pod-network.steady-node-c-3 1798288080227590553 type=workload
      since=2026-12-26T12:28:00Z net=k8s-pod-network pod=default/steady-node-c uid=3c477253-22ec-4909-8683-a11542a50762
      cid=steady-node-c-3 if=eth0 node=node-c
    - 1 allocated k8s-pod-network.load-node-c-18-69 1798288096757771002 type=workload
      since=2026-12-26T12:28:16Z net=k8s-pod-network pod=default/load-node-c-18 uid=801bb269-a0a2-4e06-8d21-03b5fdb54c7b
      cid=load-node-c-18-69 if=eth0 node=node-c
    - 2 cooling - 1798288086255734011 type=workload released=2026-12-26T12:28:17.290799747Z
      last=k8s-pod-network.load-node-c-10-37 net=k8s-pod-network pod=default/load-node-c-10
      uid=59d91559-5932-46f5-b241-891d1e7df938 cid=load-node-c-10-37 if=eth0 node=node-c
    - 3 allocated k8s-pod-network.load-node-c-11-42 1798288087329029893 type=workload
      since=2026-12-26T12:28:07Z net=k8s-pod-network pod=default/load-node-c-11 uid=86a3f5bf-a367-4a0f-990a-bfd07eccd4a2
      cid=load-node-c-11-42 if=eth0 node=node-c
    - 4 allocated k8s-pod-network.load-node-c-12-46 1798288088330613386 type=workload
      since=2026-12-26T12:28:08Z net=k8s-pod-network pod=default/load-node-c-12 uid=64451079-bc7a-4d7c-8ed5-9ccf4f162a38
      cid=load-node-c-12-46 if=eth0 node=node-c
    - 5 allocated k8s-pod-network.load-node-c-13-49 1798288089107599489 type=workload
      since=2026-12-26T12:28:09Z net=k8s-pod-network pod=default/load-node-c-13 uid=eb082e53-7b70-4fb5-b06f-0168fd69053d
      cid=load-node-c-13-49 if=eth0 node=node-c
    - 6 allocated vxlan-v6-tunnel-addr-node-c 1798288083516530455 type=vxlanV6TunnelAddress
      since=2026-12-26T12:28:03Z if=allod-vxlan node=node-c nodeuid=7687d017-865f-42a4-97da-80d0b7981aea
    - 7 allocated k8s-pod-network.load-node-c-14-53 1798288089815258627 type=workload
      since=2026-12-26T12:28:09Z net=k8s-pod-network pod=default/load-node-c-14 uid=a119ed54-bf12-4f93-9dbe-551725a21fba
      cid=load-node-c-14-53 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMBlock
  metadata:
    creationTimestamp: "2026-12-26T12:28:04Z"
    generation: 10
    labels:
      ipam.allod.io/empty: "false"
      ipam.allod.io/pool: default-v6
      ipam.allod.io/space: free
      node.ipam.allod.io/bewnlyu5xfshqgwhkiebiyt3bzlbl643atknf2gob3wyxxex2mma: ""
    name: fd00-64--d878-125
    resourceVersion: "862"
    uid: 97c545d9-867f-4d1c-8e80-d0b136c8fdaa
  spec:
    affinity: host:node-c
    cidr: fd00:64::d878/125
    claimedAt: "2026-12-26T12:28:04.070971351Z"
    format: 1
    queue: 6,7,0,2
    sequence: 1798288092305080109
    slots:
    - 1 cooling - 1798288084381791901 type=workload released=2026-12-26T12:28:14.54199747Z
      last=k8s-pod-network.load-node-c-7-26 net=k8s-pod-network pod=default/load-node-c-7
      uid=12c2b40e-b492-4dd1-b40f-a1d49bba7298 cid=load-node-c-7-26 if=eth0 node=node-c
    - 3 allocated k8s-pod-network.load-node-c-15-57 1798288090712203093 type=workload
      since=2026-12-26T12:28:10Z net=k8s-pod-network pod=default/load-node-c-15 uid=d9dfc0d1-609d-4ea4-abbb-92d479ee9167
      cid=load-node-c-15-57 if=eth0 node=node-c
    - 4 allocated k8s-pod-network.load-node-c-16-61 1798288091460390486 type=workload
      since=2026-12-26T12:28:11Z net=k8s-pod-network pod=default/load-node-c-16 uid=ceb09209-cb66-46fd-b5fb-22f0d42a5d0d
      cid=load-node-c-16-61 if=eth0 node=node-c
    - 5 allocated k8s-pod-network.load-node-c-17-64 1798288092305080109 type=workload
      since=2026-12-26T12:28:12Z net=k8s-pod-network pod=default/load-node-c-17 uid=2f856654-8141-4b71-b56d-cc0478e2ec6e
      cid=load-node-c-17-64 if=eth0 node=node-c
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMConfiguration
  metadata:
    creationTimestamp: "2026-12-26T12:27:56Z"
    generation: 2
    name: default
    resourceVersion: "434"
    uid: 6854fea4-3e1a-4084-af8d-29f084955422
  spec:
    autoAllocateBlocks: true
    kubeVirtVMAddressPersistence: Enabled
    leakGracePeriod: 1ms
    nodeNetwork: Enabled
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2026-12-26T12:28:10Z"
    generation: 1
    name: k8s-pod-network.default-migrating
    resourceVersion: "748"
    uid: 6b58659c-d4f0-4be9-898d-5c576fb47eb4
  spec:
    addresses:
    - 10.64.30.137
    - fd00:64::1e8c
    handle: k8s-pod-network.default-migrating
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2026-12-26T12:28:09Z"
    generation: 1
    name: k8s-pod-network.default-stopped
    resourceVersion: "697"
    uid: 7d68c3db-6fea-47ee-86e8-7695501a4f9a
  spec:
    addresses:
    - 10.64.30.136
    - fd00:64::1e8b
    handle: k8s-pod-network.default-stopped
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2026-12-26T12:28:12Z"
    generation: 1
    name: lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
    resourceVersion: "811"
    uid: 43b6f521-824b-4db1-b897-03584e386afc
  spec:
    addresses:
    - 10.70.0.0
    handle: lb-60ac3cfdd52479c26f7e09465a079635b7accb16746f86e05a670bd136d9ed82
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPAMHandle
  metadata:
    creationTimestamp: "2026-12-26T12:28:12Z"
    generation: 1
    name: lb-7513fc4d0e1cfc5b501e43de990f504df7c0ce04810c1799e80223ba23252743
    resourceVersion: "812"
    uid: fe7ef7a7-8c90-4adb-a732-87a62bfcb8c9
  spec:
    addresses:
    - 10.70.0.1
    handle: lb-7513fc4d0e1cfc5b501e43de990f504df7c0ce04810c1799e80223ba23252743
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPPool
  metadata:
    creationTimestamp: "2026-12-26T12:27:56Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: default-v4
    resourceVersion: "419"
    uid: 675aff11-d048-4d27-9c4d-4d8d66aafe14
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
    allocated: "9"
    available: "65525"
    capacity: "65536"
    conditions:
    - lastTransitionTime: "2026-12-26T12:27:56Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-26T12:27:57Z"
      message: addresses are left
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-26T12:27:57Z"
      message: no other pool has addresses of this one
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-26T12:27:57Z"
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
    creationTimestamp: "2026-12-26T12:27:56Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 2
    name: default-v6
    resourceVersion: "424"
    uid: aa0e3f33-4912-404b-8d9a-5b0a1aa9feae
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
    allocated: "11"
    available: "65524"
    capacity: "65536"
    conditions:
    - lastTransitionTime: "2026-12-26T12:27:57Z"
      message: the pool hands out addresses
      observedGeneration: 2
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-26T12:27:57Z"
      message: addresses are left
      observedGeneration: 2
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-26T12:27:57Z"
      message: no other pool has addresses of this one
      observedGeneration: 2
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-26T12:27:57Z"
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
    creationTimestamp: "2026-12-26T12:27:56Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: scarce
    resourceVersion: "316"
    uid: 292006cb-7bcf-4151-9f21-55b2181a5fd0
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
    - lastTransitionTime: "2026-12-26T12:27:57Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-26T12:27:57Z"
      message: addresses are left
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-26T12:27:57Z"
      message: no other pool has addresses of this one
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-26T12:27:57Z"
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
    creationTimestamp: "2026-12-26T12:28:00Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 1
    name: services
    resourceVersion: "426"
    uid: e71f1858-c79a-485a-8d60-ce9869524e0c
  spec:
    allowedUses:
    - LoadBalancer
    cidr: 10.70.0.0/28
  status:
    allocated: "0"
    available: "16"
    capacity: "16"
    conditions:
    - lastTransitionTime: "2026-12-26T12:28:02Z"
      message: the pool hands out addresses
      observedGeneration: 1
      reason: OK
      status: "True"
      type: Allocatable
    - lastTransitionTime: "2026-12-26T12:28:03Z"
      message: addresses are left
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-26T12:28:03Z"
      message: no other pool has addresses of this one
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-26T12:28:03Z"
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
    creationTimestamp: "2026-12-26T12:27:56Z"
    finalizers:
    - ipam.allod.io/pool
    generation: 6
    name: spare
    resourceVersion: "906"
    uid: 244b5fdb-b955-4739-a08f-2f0092440b06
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
    allocated: "0"
    available: "255"
    capacity: "256"
    conditions:
    - lastTransitionTime: "2026-12-26T12:27:57Z"
      message: addresses are left
      observedGeneration: 1
      reason: AddressesLeft
      status: "False"
      type: Exhausted
    - lastTransitionTime: "2026-12-26T12:27:57Z"
      message: no other pool has addresses of this one
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: Overlapping
    - lastTransitionTime: "2026-12-26T12:27:57Z"
      message: it hands out no address of a node or a Service
      observedGeneration: 1
      reason: NoOverlap
      status: "False"
      type: OverlapsCluster
    - lastTransitionTime: "2026-12-26T12:27:57Z"
      message: the pool hands out addresses
      observedGeneration: 6
      reason: OK
      status: "True"
      type: Allocatable
    cooling: "0"
    reserved: "1"
- apiVersion: ipam.allod.io/v1alpha1
  kind: IPReservation
  metadata:
    creationTimestamp: "2026-12-26T12:28:00Z"
    generation: 1
    name: broadcast
    resourceVersion: "372"
    uid: 34f9f1d4-1a15-467c-9b85-ffd09d8d67e5
  spec:
    reservedCIDRs:
    - 10.64.255.255/32
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    creationTimestamp: "2026-12-26T12:28:03Z"
    generation: 1
    name: node-a
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-a
      uid: ed8ff8a9-977a-4494-ae28-ec7b3075dd05
    resourceVersion: "453"
    uid: 164cc4d3-4010-4484-9948-bf6c1fcae8fa
  spec:
    mtu: 1450
    nodeUID: ed8ff8a9-977a-4494-ae28-ec7b3075dd05
    tunnels:
    - vxlan
    - vxlan-v6
    underlayAddress: 192.0.2.11
    underlayNetwork: 192.0.2.0/24
    underlayV6Address: 2001:db8:1::11
    underlayV6Network: 2001:db8:1::/64
    vtepMAC: 66:05:3c:73:e5:7c
    vxlanTunnelAddress: 10.64.159.123
    vxlanV6TunnelAddress: fd00:64::9f7d
  status:
    conditions:
    - lastTransitionTime: "2026-12-26T12:28:03Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    creationTimestamp: "2026-12-26T12:28:03Z"
    generation: 2
    name: node-b
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-b
      uid: 018342ab-8c83-4071-9adc-c6045493ee2b
    resourceVersion: "569"
    uid: 7095c6cd-897d-4773-9772-2dce44b76015
  spec:
    hostRoutes:
    - addr: 10.64.159.128
      sequence: "1798288086380607548"
    - addr: fd00:64::9f83
      sequence: "1798288086308580696"
    mtu: 1450
    nodeUID: 018342ab-8c83-4071-9adc-c6045493ee2b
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
    - lastTransitionTime: "2026-12-26T12:28:03Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
- apiVersion: ipam.allod.io/v1alpha1
  kind: TunnelEndpoint
  metadata:
    creationTimestamp: "2026-12-26T12:28:03Z"
    generation: 1
    name: node-c
    ownerReferences:
    - apiVersion: v1
      kind: Node
      name: node-c
      uid: 7687d017-865f-42a4-97da-80d0b7981aea
    resourceVersion: "452"
    uid: c48d5c0c-91d2-47e4-a68f-ac22bddd7282
  spec:
    mtu: 1450
    nodeUID: 7687d017-865f-42a4-97da-80d0b7981aea
    tunnels:
    - vxlan
    - vxlan-v6
    underlayAddress: 192.0.2.13
    underlayNetwork: 192.0.2.0/24
    underlayV6Address: 2001:db8:1::13
    underlayV6Network: 2001:db8:1::/64
    vtepMAC: 66:81:f4:f9:52:ee
    vxlanTunnelAddress: 10.64.216.116
    vxlanV6TunnelAddress: fd00:64::d876
  status:
    conditions:
    - lastTransitionTime: "2026-12-26T12:28:03Z"
      message: ""
      reason: OK
      status: "True"
      type: Ready
kind: List
metadata:
  resourceVersion: ""
