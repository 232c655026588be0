// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"github.com/allod/allod/agent/health/nodecheck"
)

// machineChecks are the checks of a node's machine. Each fails with its own condition, whose message has the advice.
var machineChecks = []MachineCheck{
	{"ConntrackHasRoom", "Network", Cause{"ConntrackFull", PodNetwork, Failed, NewPods | Traffic | ClusterIPs, "A node's connection tracking table is full.", ""}},
	{nodecheck.ServicesReachable, "kube-proxy", Cause{"ServicesUnreachable", PodNetwork, Failed, ClusterIPs, "No Service can be reached from a node by its ClusterIP.", ""}},
	{"PodsConnected", "Network", Cause{"PodRouteLost", All, Failed, 0, "A pod's veth on the node is down, or lacks its gateway address or its route.", ""}},
	{"PodIPsPreserved", "Network", Cause{"FlannelLeftovers", PodNetwork, Failed, 0, "NAT rules that Flannel left behind change the source IPs of traffic between pods.", ""}},
	{"BridgesFitSubnets", "Network", Cause{"BridgeMismatch", All, Failed, NewPods, "A bridge still has the gateway of a subnet that its node no longer owns.", ""}},
	{"HostPortsForwarded", "Pods", Cause{"HostPortRulesLost", PodNetwork, Failed, 0, "The firewall rules for a pod's hostPorts are gone.", ""}},
	{"DiskHasRoom", "Agents", Cause{"DiskFull", All, Warning, 0, "A disk to which the agent writes is full.", ""}},
	{"RuntimeFound", "Agents", Cause{"RuntimeNotFound", All, Warning, 0, "An agent finds no socket of a container runtime, so it cannot release the IPs of lost sandboxes.", ""}},
	{"ClockInSync", "Agents", Cause{"ClockSkew", All, Warning, 0, "A node's clock differs from the API server's.", ""}},
	{"LinksWork", "", Cause{LinksBroken, SecondNetwork, Failed, 0, "A NodeReport has this reason in place of LinkDown, LinkMissing or LinkRecreated.", ""}},
}

const exemptAllod = "Exempt Allod's namespace and objects in the settings from which the webhook is installed (docs/security.md). For the objects, run now:"

// causes are the other rows. The codes of "check", of tunnels and of Services have their own tables.
var causes = []Cause{
	// The installation
	{"NotInstalled", All, Failed, 0, "The cluster has neither Allod's CRDs nor its pods.", "Check that this is the right context. Before you install Allod, run:"},
	{"SeveralInstallations", All, Unknown, 0, "Allod is installed more than once: its agents run in several namespaces.", "To see the pods:"},
	{"APIServerUnreachable", All, Failed, 0, "The command cannot reach the API server.", "Check the connection and your credentials:"},
	{
		"PermissionMissing", All, Unknown, 0, "Your account lacks a permission that the command needs.",
		"Bind the ClusterRole allod-viewer or allod-operator to it. After an upgrade, apply the new roles.",
	},
	{"OwnersUnknown", All, Unknown, 0, "Your account may not read pods or nodes.", "Bind the ClusterRole allod-viewer or allod-operator to it."},
	{"CRDMissing", All, Unknown, 0, "A CRD is missing.", "Install Allod, or apply the manifests or the chart of this version."},
	{"ReadFailed", All, Unknown, 0, "The command failed to read some objects.", ""},
	{"CollectorDown", All, Failed, NewPods, "No collector runs.", "Find out why its pods do not run:"},
	{"NoLeader", All, Note, 0, "The collectors are choosing a leader.", "To wait for it:"},
	{"RolloutUnfinished", All, Warning, 0, "A rollout has replaced only some of the agents.", "See whether the rollout goes on:"},
	{"VersionSkew", All, Warning, 0, "The agents have different versions.", "See whether the rollout goes on:"},
	{"WebhookCanDeadlock", All, Warning, 0, "The pods of an admission webhook need IPs from Allod, and Allod cannot allocate IPs while that webhook is down.", exemptAllod},

	// Nodes and agents
	{"NoNodes", All, Unknown, 0, "The cluster has no Linux node.", "Join a node, then look for it:"},
	{"NodeUnreachable", All, Unknown, NewPods | Traffic, "A node's kubelet has stopped reporting.", "Repair the node. Only if the machine is switched off, release its IPs:"},
	{"NodeNotReady", All, Warning, NewPods, "A node's kubelet runs, but the node is not Ready.", "See its conditions:"},
	{"NodeLeaving", All, Note, NewPods | Traffic | ClusterIPs, "A drained node is switched off.", "If the machine does not come back, delete its Node:"},
	{"NodeRenamed", All, Failed, Traffic, "Two Nodes have the same IP, usually because a machine was renamed.", "Delete the stale Node."},
	{"NodeStillOutOfService", All, Warning, 0, "A Ready node has the out-of-service taint.", "Remove the taint:"},
	{"AgentStarting", All, Note, NewPods | Traffic, "An agent is starting.", "To wait for it:"},
	{
		"AgentMissing", All, Failed, NewPods | Traffic, "A node that needs an agent has no agent pod.",
		"If the DaemonSet was deleted, install Allod again. Otherwise check its node selector, affinity, tolerations and Events:",
	},
	{"AgentNotRunning", All, Failed, NewPods | Traffic, "An agent's pod does not run.", "Read the pod's Events or its log."},
	{"AgentNotReady", All, Failed, NewPods | Traffic, "An agent runs, but is not ready.", "Read the agent's log:"},
	{
		"ReportMissing", All, Unknown, 0, "An agent has written no NodeReport.",
		"A deleted report returns within 4 minutes. Otherwise finish the upgrade, or read the agent's log:",
	},
	{
		"CredentialRefused", All, Failed, NewPods | Traffic, "The API server refuses an agent's token.",
		"Apply the chart or the manifests again, if the ServiceAccounts are gone. Then replace the pods:",
	},
	{
		"PermissionDenied", All, Failed, NewPods | Traffic, "An agent lacks a permission or a CRD.",
		"Apply the whole chart or install.yaml of the agent's version. A new image alone is not enough.",
	},
	{"NotReady", All, Failed, NewPods | Traffic, "An agent cannot read Allod's records.", "Read the agent's log:"},
	{"NetworkNotReady", All, Failed, NewPods | Traffic, "An agent has not set up its node since the boot.", "Read the agent's log:"},
	{"NetworkOutdated", All, Failed, Traffic, "An agent cannot update routes and tunnels.", "Read the agent's log:"},
	{
		"RuntimeHasNoNetwork", PodNetwork, Failed, NewPods, "The container runtime finds no pod network.",
		"If the runtime reads other CNI directories, set the chart values agent.cniConfDir and agent.cniBinDir. To find them:",
	},

	// Pools
	{"NoPools", All, Failed, NewPods, "No IPPool exists.", "Create a pool."},
	{"PoolNotActive", All, Failed, NewPods, "The collector has not activated a pool.", "If this lasts, read the collector's log, or activate the pool yourself:"},
	{"PoolEditPending", All, Warning, 0, "An edit of a pool is not in effect.", "Remove the obstacle, or undo the edit."},
	{"PoolSelectsNoNode", All, Warning, 0, "A pool's nodeSelector matches no node.", "Correct the selector, or label the nodes:"},
	{"PoolFull", All, Warning, NewPods, "A pool has no free IP.", "Add addresses to the pool, or see who uses it:"},
	{"PoolNearlyFull", All, Warning, 0, "A pool is at least 90% full.", "Add a pool, or see who uses it:"},
	{"PoolReserved", All, Warning, NewPods, "All IPs of a pool are excluded.", "To see the reservations:"},
	{"RangeFull", All, Warning, NewPods, "A range has no free IP.", "Add addresses to the range, or see who uses it:"},
	{"RangeNearlyFull", All, Warning, 0, "A range is at least 90% full.", "Add addresses to the range, or see who uses it:"},
	{
		"RangesLost", All, Warning, 0, "A rollback of the CRDs has removed a pool's ranges.",
		"Apply the pool with its ranges again; if it had an address space, delete it with kubectl first. Only if pods may get any IP of its CIDR, run:",
	},
	{"BroadcastInUse", All, Warning, 0, "A pod has its pool's broadcast address.", "For the remedy:"},
	{"NoPoolForNode", PodNetwork, Warning, NewPods, "No pool is eligible on a node.", "Change a pool or the node's labels, or add a pool."},
	{"NoPoolOfFamily", PodNetwork, Warning, NewPods, "Pods ask for an IP family that has no pool.", "Create a pool, or remove the family."},
	{"PoolWithoutGateway", PodNetwork, OK, NewPods, "The main CNI plugin needs a gateway, and a pool has none. It is a failure if no other pool is eligible.", "Set spec.gateway:"},
	{"PoolWithoutNAT", PodNetwork, Note, 0, "A pool of private IPs has no NAT, so its pods may not reach other networks.", "If its pods must reach other networks, set natOutgoing:"},
	{
		"LANPoolOnPodNetwork", PodNetwork, Failed, 0, "A LAN pool has IPs on a pod network that does not name it.",
		"If the pool is for the pod network, set its spec.podNetwork to true. Otherwise restart these pods and VMs, and release the IPs that they keep:",
	},
	{
		"PoolOverlapsNodes", PodNetwork, Warning, 0, "A pool contains the IP of a node.",
		"Replace the pool by one with another CIDR, or exclude the machines' IPs with an IPReservation.",
	},

	// The pod network
	{
		"PodsOutsidePools", PodNetwork, Warning, 0, "Some pods still have IPs from another CNI plugin.",
		"Delete each pod. A pod without a controller must be created again.",
	},
	{"NotProbedYet", PodNetwork, Note, 0, "The first probes between the nodes have no result yet.", "To wait for it:"},
	{"ProbesOff", PodNetwork, Unknown, 0, "The probes between the nodes are turned off.", "To switch them on, remove the agents' setting ALLOD_PROBE_INTERVAL."},
	{"KubeProxyNotRunning", PodNetwork, Failed, ClusterIPs, "kube-proxy does not run on a node.", "Read the pod's Events or its log."},
	{"KubeProxyMissing", PodNetwork, Warning, 0, "A node has neither kube-proxy nor working Services.", "Check its node selector and tolerations:"},
	{"KubeProxyOutdated", PodNetwork, Note, 0, "kube-proxy has not been restarted since its settings changed.", "Restart it:"},
	{
		"NoAnnouncer", Services, Note, 0, "Allod finds no program, such as MetalLB, that announces the IPs of Services.",
		"Unless your routers or a static pod bring these IPs to the nodes, install one, such as MetalLB (docs/load-balancer.md).",
	},
	{
		"MigrationBreaksService", Services, Warning, 0, "A Service can refuse connections during and after a live migration of its VM.",
		`Set publishNotReadyAddresses, if you accept that connections then also go to VMs and pods that are starting, paused or not ready (docs/kubevirt.md, "Services of a VM"):`,
	},
	{
		"EndpointsPolicyInBeta", Services, Note, 0, "The policy allod-vm-endpoints protects the Services of VMs only if the feature gate MutatingAdmissionPolicy is on, which Allod cannot see.",
		`Check that each API server has --feature-gates=MutatingAdmissionPolicy=true (docs/kubevirt.md, "Services of a VM").`,
	},

	// Secondary networks
	{
		LinkDown, SecondNetwork, Failed, 0, "The node's link to the network is down, or has no carrier.",
		"Check the cable and the switch's port, and that the link is set up on the node. The pods need no restart.",
	},
	{
		LinkMissing, SecondNetwork, Failed, 0, "The node lacks the link that the network names.",
		"Give the node a link of that name, or keep such pods off the node. Change the name in the network only if it is wrong on every node. Then restart the pods that have lost the network.",
	},
	{
		LinkRecreated, SecondNetwork, Failed, 0, "The node's link to the network was recreated, which has disconnected its pods.",
		"A pod without a controller must be created again. Restart the pods that are cut off, or their VMs, one by one:",
	},
	{
		"MultusBypassed", SecondNetwork, Warning, 0, "The container runtime does not call Multus.",
		"Install Multus, or repair it if it is installed. Then restart the pods that lack a network.",
	},
	{"MultusNotRunning", SecondNetwork, Warning, 0, "The pod of Multus does not run on a node.", "Read the pod's Events or its log."},
	{
		"MultusDisabledByCilium", SecondNetwork, Warning, 0, "Cilium has renamed the configuration of Multus.",
		"Set Cilium's Helm value cni.exclusive=false. Then restart the pods of Cilium, those of Multus, and those that lack a network.",
	},
	{
		"PodLacksNetwork", SecondNetwork, Failed, 0, "A pod runs without a network that it asks for.",
		"Multus adds networks only when a pod starts, so restart the pod. A pod without a controller must be created again:",
	},
	{
		"PluginNotSearched", SecondNetwork, Warning, 0, "Allod's plugin is not in the container runtime's directory.",
		"Unless Multus searches Allod's directory, set the chart values agent.cniBinDir and agent.cniConfDir. To find them:",
	},
	{
		"BridgeIsolated", SecondNetwork, Note, 0, "A bridge has no port to the LAN, so its pods reach only each other. It is a failure if a VM runs there, and the bridge has an uplink on another node.",
		"If the pods must reach other nodes, make each node's interface to the LAN a port of the bridge.",
	},
	{
		"NodeLacksBridge", SecondNetwork, Warning, 0, "A node on which a VM could run lacks the VM's bridge, or that bridge's uplink.",
		"Give the node that bridge, with its interface to the LAN as a port, also in the node's network configuration. Or keep the VMs off the node with a nodeSelector.",
	},
	{
		"NetworkCannotCarryVM", SecondNetwork, Failed, 0, "A VM has the bridge binding on a macvlan or ipvlan network.",
		"Connect the VM to a network of the bridge plugin (docs/vm-lan.md), and restart the VM. On the pod network, use the masquerade binding.",
	},
	{
		"PoolHasNodeIP", SecondNetwork, Warning, 0, "A pod can get the IP that a node has on the network.",
		"List only the free IPs of that network in the pool's ranges. Then give each pod that has a node's IP another one.",
	},
	{
		"PoolNarrowerThanLink", SecondNetwork, Note, 0, "A pool without a gateway covers only a part of the subnet of the node's link.",
		"If its pods must reach the whole subnet, widen the pool's cidr, list its present addresses in ranges, and restart its pods.",
	},
	{
		"PoolOutsideLink", SecondNetwork, Note, 0, "A network's pool lies outside all subnets of the node's link to that network.",
		"Unless the link carries both subnets, the network names the wrong pool or the wrong link. Name a pool with the link's subnet, or the link with the pool's subnet. A running pod keeps its IP and its link until it restarts.",
	},
	{
		"RouterIPInUse", SecondNetwork, Warning, 0, "A pod or a VM has the IP that its network names as a gateway.",
		"Unless it is that router, restart the pod. A sticky pod or a VM keeps its IP, so name another one in its template first. To see the owner:",
	},
	{"NetworkInvalid", SecondNetwork, Warning, 0, "The configuration of a network is invalid.", "Correct it:"},
	{"NoPoolForNetwork", SecondNetwork, Warning, 0, "No pool is eligible for a network.", ""},
	{
		"NetworkIgnoresPools", SecondNetwork, Warning, 0, "A network names pools of an IP family that is missing from its list of families.",
		`Remove "families" from the network's ipam section, or list each wanted family there, and restart its pods:`,
	},
	{
		"PoolSharedWithPlugin", SecondNetwork, Warning, 0, "Another IPAM plugin also allocates IPs from a pool.",
		"If that network is meant to use Allod, set its ipam type to allod. Otherwise take the pool's addresses out of the other plugin's range. Then restart these pods.",
	},

	// Pods, and the reasons why they wait
	{"AddressWithheld", All, Failed, 0, "Allod withholds an IP, because another pod has it in its status although it is not recorded for that pod.", "See that pod, and what ends the wait:"},
	{
		"ReservationOutsideNetwork", SecondNetwork, Warning, 0, "A MAC reservation is outside the pools of its interface's network, so it does not apply.",
		"Correct the IP or the addressSpace in the IPReservation before the pod or the VM restarts.",
	},
	{
		"ReservationNotApplied", All, Warning, 0, "A running pod or VM has another IP than its MAC reservation, which is new or has changed.",
		"Restart the VM, or create the pod again. A live migration keeps the present IP.",
	},
	{
		"ReservationBlocked", All, Warning, 0, "A running pod or VM would not get its reserved IP at its next start, for example because another owner has it, or the reservation excludes the namespace.",
		"Do not restart it yet. First remove that obstacle, or correct the IPReservation or the interface's MAC address.",
	},
	{
		"GuestHasClusterDNS", SecondNetwork, Note, 0, "A VM has only a LAN, but its guest is offered the cluster's DNS server.",
		`Unless the guest sets its own DNS servers, follow "Set the DNS servers for the network" in docs/vm-import.md, or set dnsPolicy: None and dnsConfig in the VM's template. Then restart the VM.`,
	},
	{"AddressOutsideNetwork", SecondNetwork, Warning, 0, "A static IP is outside the pools of its network.", "Correct the IP in the pod's template."},
	{"AnnotationIgnored", All, Warning, 0, "An annotation for Allod has no effect.", "Correct the pod's template or its network."},
	{"PodsStalled", All, Warning, 0, "Pods wait for their sandbox without an error, so a CNI plugin may be hanging.", "Look for a hung CNI plugin."},
	{"PodsWaiting", All, Failed, 0, "Some pods cannot get an IP. In JSON, the field reason has the code of the cause, if it is known.", "For details:"},
	{
		"BadAnnotation", All, Failed, 0, "An annotation is invalid.",
		"Correct the annotation. If it comes from a template, correct that and delete the pod, because a StatefulSet does not replace a pod that has not started.",
	},
	{"NoEligiblePool", All, Failed, 0, "No pool is eligible for a pod.", "Correct the IP or the pool that the pod or its network asks for. If that is right, correct the pool."},
	{"AddressNotAllowed", All, Failed, 0, "A static IP is in no pool, or not allowed, such as the gateway or an IP that is reserved for another MAC address.", "Ask for another IP, and delete the waiting pod. To list the pools and their ranges:"},
	{"AddressCooling", All, Warning, 0, "A static IP was just released, and is still in cooldown.", "The pod starts by itself when the cooldown ends, at the time in the error."},
	{
		"AddressInUse", All, Failed, 0, "A static IP has another owner.",
		"Ask for another IP, and delete the waiting pod. Or take the IP from its owner (docs/static-ips.md#give-an-ip-to-another-workload). To see the owner:",
	},
	{
		"AddressKept", All, Failed, 0, "A static IP is retained for an absent pod or a stopped VM.",
		"If its owner no longer needs the IP, release it. Unless forced, a release is refused while that pod or VM exists:",
	},
	{
		"ReplicasShareIP", All, Failed, 0, "Several replicas ask for one IP.",
		"Run one replica, or use a StatefulSet with the annotation ipam.allod.io/replicaIPs. Then delete the waiting pod.",
	},
	{
		"ReplicaIPsChanged", All, Failed, 0, "After a change of replicaIPs, a replica asks for the IP of another replica.",
		"Correct ipam.allod.io/replicaIPs in the template, and add new IPs only at its end. Then delete the waiting pod, and no other. To see the present IPs:",
	},
	{"RolloutBlocked", All, Failed, 0, "A rolling update waits for the IP of the old pod.", "Give the Deployment the strategy Recreate, which stops the old pod first:"},
	{"WebhookDown", All, Failed, 0, "An admission webhook that intercepts Allod's writes does not answer.", exemptAllod},
	{
		"OwnerEnding", All, Note, 0, "The previous pod with the requested IP has not stopped yet.",
		`The pod starts by itself when the previous one has stopped. If that one was deleted by force and still runs, stop its sandbox with "crictl stopp" on its node.`,
	},
	{"OwnerUnreachable", All, Failed, 0, "The previous pod with the requested IP is on an unreachable node.", "Repair that node, or take it out of service if its machine is off."},
	{
		"NetworkNotFound", SecondNetwork, Failed, 0, "A pod names a network that does not exist.",
		"Create the network. Or correct its name in the pod's template, as NAMESPACE/NAME if it is in another namespace, and delete the pod.",
	},
	{
		"PluginNotFound", SecondNetwork, Failed, 0, "A plugin of the network is not in the directories that Multus searches.",
		"Install the plugin on the node, into one of these directories, or correct its name in the network. macvlan, ipvlan and bridge come from github.com/containernetworking/plugins.",
	},

	// One host without Kubernetes
	{"StoreUnreadable", All, Failed, 0, "The embedded store cannot be read.", "If you meant a cluster, run:"},
	{"NoActivePool", All, Failed, 0, "No pool is active.", "See the status of each pool:"},
	{"RangeNeedsLabels", All, Warning, 0, "A range has selectors, which cannot match on a host without Kubernetes.", "Remove the selectors from the range:"},
	{"ContainersUnseen", All, Unknown, 0, "The command cannot see all containers of the host, usually because it does not run as root.", "Run the command as root on the host, after you have solved the other problems."},
	{"ADDsRefused", All, Failed, 0, "The last container that started on a network was refused an IP.", "Remove the cause, then start a container on that network. To list the pools:"},
	{"DELsQueued", All, Warning, 0, "Releases of IPs are queued until the embedded store is available.", "The next container that starts or stops completes them."},
	{"DELsGivenUp", All, Failed, 0, "The embedded store has refused to release some IPs, and Allod has stopped retrying.", "Release the IPs of stopped containers."},
	{"JournalUnusable", All, Warning, 0, "The host's IP history cannot be read or written.", "Run the command as root. Check that the path is a directory on a writable disk."},
	{"JournalIncomplete", All, Warning, 0, "The host's IP history has a gap.", "Check that the store's disk is writable and not full. This warning ends a day after the gap."},
}
