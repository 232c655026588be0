// SPDX-License-Identifier: Apache-2.0

//go:build integration

package hosts

import (
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture/suite"
)

// mapAndUnmapPort lets the portmap in the directory $1 add and delete a host port for both families, with the backend $2.
const mapAndUnmapPort = `for verb in ADD DEL; do
CNI_COMMAND=$verb CNI_CONTAINERID=pod CNI_NETNS=/none CNI_IFNAME=eth0 CNI_PATH=$1 "$1/portmap" <<EOT
{"cniVersion": "1.0.0", "name": "pods", "type": "portmap", "backend": "$2",
 "runtimeConfig": {"portMappings": [{"hostPort": 8080, "containerPort": 80, "protocol": "tcp"}]},
 "prevResult": {"cniVersion": "1.0.0", "ips": [{"address": "10.64.0.2/32"}, {"address": "fd00:64::2/128"}]}}
EOT
done`

var _ = DescribeTable("The manual's commands remove what portmap leaves", func(ctx SpecContext, backend, program, listRules string) {
	n := must(cluster.NewNetns("portmap-" + program))
	must(n.Run(ctx, mapAndUnmapPort, cluster.Plugins, backend))
	leftovers := MatchRegexp("(?i)cni.hostport")
	Expect(n.Run(ctx, listRules)).To(leftovers)

	section := suite.ManualSection(cluster.Root, "upgrade.md", "The chains of portmap")
	commands := regexp.MustCompile("```sh\n(" + program + " [^`]*)```").FindStringSubmatch(section)
	Expect(commands).To(HaveLen(2), "the manual has no commands for %s", program)
	must(n.Run(ctx, commands[1]))
	if program == "iptables" {
		must(n.Run(ctx, strings.ReplaceAll(commands[1], "iptables", "ip6tables")))
	}
	Expect(n.Run(ctx, listRules)).NotTo(leftovers)
},
	Entry("with iptables", "iptables", "iptables", "iptables-save; ip6tables-save"),
	Entry("with nftables", "nftables", "nft", "nft list ruleset"),
)
