// SPDX-License-Identifier: Apache-2.0

// Command ocicni does with CRI-O's CNI library what CRI-O does for one sandbox.
//
//	ocicni add|restore|delete CONFDIR CACHEDIR BINDIR... <SANDBOX
//
// SANDBOX is an ocicni.PodNetwork as JSON. restore is the step by which a restarted CRI-O finds the addresses of a
// sandbox. add and restore print those addresses.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"

	types100 "github.com/containernetworking/cni/pkg/types/100"
	"github.com/cri-o/ocicni/pkg/ocicni"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func run(args []string) error {
	if len(args) < 4 {
		return errors.New("usage: ocicni add|restore|delete CONFDIR CACHEDIR BINDIR... <SANDBOX")
	}
	var sandbox ocicni.PodNetwork
	if err := json.NewDecoder(os.Stdin).Decode(&sandbox); err != nil {
		return err
	}
	cni, err := ocicni.InitCNINoInotify("", args[1], args[2], args[3:]...)
	if err != nil {
		return err
	}
	switch args[0] {
	case "add":
		if _, err := cni.SetUpPod(sandbox); err != nil {
			return err
		}
		return printAddresses(cni, sandbox)
	case "restore":
		return printAddresses(cni, sandbox)
	case "delete":
		return cni.TearDownPod(sandbox)
	}
	return fmt.Errorf("%q is no verb", args[0])
}

func printAddresses(cni ocicni.CNIPlugin, sandbox ocicni.PodNetwork) error {
	networks, err := cni.GetPodNetworkStatus(sandbox)
	if err != nil {
		return err
	}
	for _, network := range networks {
		result, err := types100.GetResult(network.Result)
		if err != nil {
			return err
		}
		for _, ip := range result.IPs {
			fmt.Println(ip.Address.IP)
		}
	}
	return nil
}
