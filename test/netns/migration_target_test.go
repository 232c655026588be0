// SPDX-License-Identifier: Apache-2.0

//go:build integration

package netns

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

var _ = Describe("the target of a live migration", func() {
	for _, l := range lans {
		DescribeTable(l.family, func(ctx context.Context, main object, sysctls string, awaitsGuest, isSilent bool) {
			r, n := newRig(l.manifest(l.narrow)), newNodeWithBridge(ctx, l.gatewayWith(l.narrow))
			renamed := GinkgoT().TempDir()
			Expect(os.Symlink(filepath.Join(cniDir, "bridge"), filepath.Join(renamed, "cnv-bridge"))).To(Succeed())
			n.Runtime = fixture.NewRuntime(n.net, []string{binDir, cniDir, renamed}, GinkgoT().TempDir(), n.log)
			reply := l.reply(l.narrow, l.narrow)
			reply.FormerCIDRs, reply.AwaitsGuest = nil, awaitsGuest
			list := r.network("lan", main, r.serveReplies(l, reply))
			sandbox := pod("target")
			target := newNetns(workspace, sandbox.Pod)
			sandbox.Netns = target.Path
			Expect(target.Run(ctx, "cd /proc/sys/net/ipv6/conf; "+sysctls)).Error().NotTo(HaveOccurred())
			Expect(n.Add(ctx, list, sandbox)).Error().NotTo(HaveOccurred())

			// The node gives up after three requests, which take longer than the kernel's first router solicitation.
			// Its neighbour entry is no evidence, because the kernel deletes a failed one at any time.
			const resolve = `ping -c 1 -W 10 "$1" >/dev/null && echo reached || { [ $? = 1 ] && echo unanswered; }`
			outcome, err := n.net.Run(ctx, resolve, fmt.Sprint(reply.Addresses[0].Addr))
			sent, _, errCount := target.Packets("eth0")
			Expect(errors.Join(err, errCount)).To(Succeed())
			if isSilent {
				Expect(outcome).To(ContainSubstring("unanswered"))
				Expect(sent).To(BeZero())
			} else {
				Expect(outcome).To(ContainSubstring("reached"))
			}
			Expect(n.Del(ctx, list, sandbox)).To(Succeed())
		},
			Entry("is silent on a bridge", object{"type": "bridge"}, "", true, true),
			Entry("is silent if the plugin has another name", object{"type": "cnv-bridge"}, "", true, true),
			Entry("is silent with forwarding and duplicate address detection", object{"type": "bridge", "enabledad": true}, "echo 1 | tee */forwarding", true, true),
			Entry("answers with an older agent", object{"type": "bridge"}, "", false, false),
			Entry("answers under ptp", object{"type": "ptp"}, "", true, false),
		)
	}
})
