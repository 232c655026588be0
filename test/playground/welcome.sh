# The playground's shell reads this template at its start.
on() {
  local node=${1-}
  [ $# -gt 1 ] || set -- "$node" bash --norc
  case $node in
  node-a) PS1='node-a # ' {{.NodeA}} "${@:2}" ;;
  node-b) PS1='node-b # ' {{.NodeB}} "${@:2}" ;;
  *) echo "usage: on node-a|node-b [COMMAND...]" >&2; return 2 ;;
  esac
}
export -f on
PS1='playground $ '
[ -n "${WELCOMED-}" ] || cat <<'END'

The cluster has the nodes node-a and node-b, with Multus{{if .VMs}} and KubeVirt{{end}}. Their eth1 is on the LAN 192.168.10.0/24, without an IP.
This shell is on the LAN's router, 192.168.10.1, and has kubectl, helm{{if .VMs}}, virtctl{{end}} and "kubectl allod".
Allod is built and loaded, but not installed. Start with:

{{if .PodNetwork}}    helm install allod allod-*.tgz -n kube-system --wait
    kubectl allod status

Then follow {{.Root}}/docs/{{if .VMs}}vm-lan.md from its step 1{{else}}pod-lan.md from its step 2{{end}}. Its examples work unchanged.
{{- else}}    helm install allod allod-*.tgz -n kube-system --wait --set podCIDR=10.64.0.0/16
    kubectl allod status --wait

Then follow {{.Root}}/docs/pod-network.md from its step 3. The nodes have no pod network until you install Allod.
For a pod on the LAN, follow pod-lan.md from its step 2.
{{- if .VMs}}
KubeVirt starts once Allod is installed. Wait for it with "kubectl -n kubevirt wait kubevirt/kubevirt --for condition=Available --timeout 10m".
For VMs, follow vm-lan.md from its step 1, or kubevirt.md.
{{- end}}
{{- end}}

- "on node-a COMMAND" runs a command as root on a node, and "on node-a" opens a shell there.
- There is no Internet. The images nginx and busybox are small stand-ins.
{{- if .VMs}}
  So is the tutorial's Fedora: its console needs no login. Press Enter for a prompt, and Ctrl-] to leave.
{{- end}}
- "exit" removes the cluster, and the files in this directory. Other files are your machine's own.

END
export WELCOMED=yes
