// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/containernetworking/cni/pkg/types"
	"github.com/containernetworking/cni/pkg/utils"
	"github.com/containernetworking/cni/pkg/version"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/internal/plaintext"
)

// call is one request of a runtime: the environment and the standard input that the CNI
// specification gives a plugin.
type call struct {
	verb        string // CNI_COMMAND; "" if a person started the program
	containerID string
	netns       string // path; for a DEL it may be "" or no longer exist
	anyNetns    bool   // CNI_NETNS_OVERRIDE: allows the plugin's own network namespace
	ifName      string
	args        string // CNI_ARGS
	pluginPath  string // CNI_PATH
	stdin       []byte
	node        *hostpaths.Installation // nil on a host without one, and for a preview
}

// readCall reads the request of this process. It reads stdin only for verbs that come
// with a network configuration.
func readCall(stdin io.Reader) (call, error) {
	override := os.Getenv("CNI_NETNS_OVERRIDE")
	c := call{
		verb:        os.Getenv("CNI_COMMAND"),
		containerID: os.Getenv("CNI_CONTAINERID"),
		netns:       os.Getenv("CNI_NETNS"),
		anyNetns:    override == "1" || strings.EqualFold(override, "true"),
		ifName:      os.Getenv("CNI_IFNAME"),
		args:        os.Getenv("CNI_ARGS"),
		pluginPath:  os.Getenv("CNI_PATH"),
	}
	if c.verb == "" || c.verb == "VERSION" {
		return c, nil
	}
	if err := c.validate(); err != nil {
		return call{}, err
	}
	c.node = findInstallation(c.pluginPath)
	var err error
	if c.stdin, err = plaintext.Read(stdin); err != nil {
		return call{}, &agentapi.Error{Code: types.ErrIOFailure, Msg: fmt.Sprintf("read the network configuration: %v", err)}
	}
	return c, nil
}

// validate checks the environment variables that the verb needs.
func (c call) validate() error {
	bad := func(format string, args ...any) error {
		return &agentapi.Error{Code: agentapi.CodeBadEnvironment, Msg: fmt.Sprintf(format, args...)}
	}
	switch c.verb {
	case "GC", "STATUS":
		return nil
	case "ADD", "CHECK", "DEL":
	default:
		return bad("CNI_COMMAND: unknown verb %s", quoteShort(c.verb))
	}
	if err := utils.ValidateContainerID(c.containerID); err != nil {
		return bad("CNI_CONTAINERID: %v", err)
	}
	if err := utils.ValidateInterfaceName(c.ifName); err != nil {
		return bad("CNI_IFNAME: %v", err)
	}
	if c.netns == "" && c.verb != "DEL" {
		return bad("CNI_NETNS: missing")
	}
	return nil
}

// checkNetns refuses an ADD for the plugin's own network namespace. That is the host's: the
// main plugin would give the pod's address to an interface of the host. If the path cannot
// be read, checkNetns returns nil, and the main plugin reports the error.
func (c call) checkNetns() error {
	pod, err := os.Stat(c.netns)
	if err != nil || c.anyNetns {
		return nil
	}
	own, err := os.Stat("/proc/self/ns/net")
	if err != nil || !os.SameFile(pod, own) {
		return nil
	}
	return &agentapi.Error{
		Code:    types.ErrInvalidNetNS,
		Msg:     fmt.Sprintf("CNI_NETNS: %s is the host's own network namespace", quoteShort(c.netns)),
		Details: "a container that shares the host's network needs no address: attach it to no network",
	}
}

// firstVersionWith maps a verb to the version of the specification that introduced it. A verb
// that is not listed exists in all versions.
var firstVersionWith = map[string]string{"CHECK": "0.4.0", "GC": "1.1.0", "STATUS": "1.1.0"}

// supportedVersions lists the versions of the specification that Allod accepts. They are the same as
// those of the reference main plugins.
func supportedVersions() []string { return version.All.SupportedVersions() }

// checkVersion refuses an unknown version, and a version without the verb. A DEL is never
// refused for its version (INV-10), so do not call checkVersion for it.
func checkVersion(verb, v string) error {
	versions := supportedVersions()
	i := slices.Index(versions, v)
	if i < 0 {
		return &agentapi.Error{
			Code:    types.ErrIncompatibleCNIVersion,
			Msg:     fmt.Sprintf("cniVersion: %s is not supported", quoteShort(v)),
			Details: "use one of " + strings.Join(versions, ", "),
		}
	}
	if first, ok := firstVersionWith[verb]; ok && i < slices.Index(versions, first) {
		return &agentapi.Error{
			Code:    types.ErrIncompatibleCNIVersion,
			Msg:     fmt.Sprintf("cniVersion: %s does not support %s", v, verb),
			Details: fmt.Sprintf("use %s or later", first),
		}
	}
	return nil
}

// trimByteOrderMark removes the byte order mark, which some editors put before a text.
func trimByteOrderMark(text []byte) []byte { return bytes.TrimPrefix(text, []byte("\ufeff")) }
