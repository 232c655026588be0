// SPDX-License-Identifier: Apache-2.0

// Command dranet-client calls a profile webhook with DRANET's own client, and merges and validates
// the answers as DRANET's driver does. It needs no kubelet and no device, so a test can prepare
// thousands of claims.
//
// The only argument is the path of the webhook's socket. The program reads requests from its
// standard input, and writes one answer for each. Both are JSON.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	resourcev1 "k8s.io/api/resource/v1"
	"sigs.k8s.io/dranet/pkg/apis"
	"sigs.k8s.io/dranet/pkg/cloudprovider"
	"sigs.k8s.io/dranet/pkg/cloudprovider/webhook"
)

// request prepares a device of a claim, or releases it.
type request struct {
	Device  string // the name of the link; empty if the link is not on the host
	Claim   *resourcev1.ResourceClaim
	Release *apis.NetworkConfig // the Config of an earlier answer; nil prepares the device
}

type answer struct {
	Config    *apis.NetworkConfig // what the driver would store and apply
	Addresses []string
	Error     string
}

func main() {
	if err := serveRequests(os.Args[1:], os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "dranet-client:", err)
		os.Exit(1)
	}
}

func serveRequests(args []string, in io.Reader, out io.Writer) error {
	if len(args) != 1 {
		return errors.New("usage: dranet-client SOCKET")
	}
	provider, err := webhook.NewWebhookProvider(context.Background(), "unix://"+args[0])
	if err != nil {
		return err
	}
	if !provider.HasProfileProvider() {
		return errors.New("the webhook is no profile provider")
	}
	requests, answers := json.NewDecoder(in), json.NewEncoder(out)
	// An empty first answer says that the health check has passed.
	for reply := (answer{}); ; {
		if err := answers.Encode(reply); err != nil {
			return err
		}
		var r request
		if err := requests.Decode(&r); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		reply = answer{}
		device := cloudprovider.DeviceIdentifiers{Name: r.Device}
		if r.Release != nil {
			err = provider.ReleaseProfileConfig(device, r.Claim.UID, r.Release)
		} else if reply.Config, err = prepareDevice(provider, device, r.Claim); err == nil {
			reply.Addresses = reply.Config.Interface.Addresses
		}
		if err != nil {
			reply.Error = err.Error()
		}
	}
}

// prepareDevice returns the configuration of a device, from the first parameters of its claim.
func prepareDevice(provider *webhook.WebhookProvider, device cloudprovider.DeviceIdentifiers, claim *resourcev1.ResourceClaim) (*apis.NetworkConfig, error) {
	config, errs := apis.ValidateConfig(&claim.Status.Allocation.Devices.Config[0].Opaque.Parameters)
	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	profile, err := provider.GetProfileConfig(device, claim, config)
	if err != nil {
		return nil, err
	}
	merged := apis.MergeNetworkConfig(config, profile)
	if errs := merged.Validate(); len(errs) > 0 {
		return nil, errors.Join(append(errs, provider.ReleaseProfileConfig(device, claim.UID, merged))...)
	}
	return merged, nil
}
