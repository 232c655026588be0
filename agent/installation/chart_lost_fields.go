// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// inheritedAnnotation lists the fields that the chart has added to a pool's own values, separated by commas.
const inheritedAnnotation = "ipam.allod.io/inherited"

// networkField is a field of a pool on which its running pods depend.
type networkField struct {
	name    string
	off     string // the value that turns it off
	feature string // what the operator calls it
}

var (
	gatewayField = networkField{"gateway", "", "gateway"}
	vxlanField   = networkField{"vxlanMode", "Never", "tunnel"}
	ipipField    = networkField{"ipipMode", "Never", "tunnel"}
	natField     = networkField{"natOutgoing", "false", "NAT"}
	markField    = networkField{"podNetwork", "false", "mark podNetwork"}
	rangesField  = networkField{"ranges", "", "ranges"}
	modeField    = networkField{"assignmentMode", "Automatic", "mode Manual"}
	usesField    = networkField{"allowedUses", "", "uses"}
)

func (f networkField) read(ipPool *unstructured.Unstructured) (value string, isSet bool) {
	found, isSet, _ := unstructured.NestedFieldNoCopy(ipPool.Object, "spec", f.name)
	if found == nil {
		return "", false
	}
	return fmt.Sprint(found), isSet
}

func (f networkField) isOn(ipPool *unstructured.Unstructured) bool {
	value, _ := f.read(ipPool)
	return value != "" && value != f.off
}

func (f networkField) isInherited(ipPool *unstructured.Unstructured) bool {
	return slices.Contains(strings.Split(ipPool.GetAnnotations()[inheritedAnnotation], ","), f.name)
}

// hasOtherManager reports whether the field stays when manager no longer applies it.
func (f networkField) hasOtherManager(stored *unstructured.Unstructured, manager string) bool {
	for _, entry := range stored.GetManagedFields() {
		var owned struct {
			Spec map[string]struct{} `json:"f:spec"`
		}
		if entry.Manager == manager || entry.FieldsV1 == nil || json.Unmarshal(entry.FieldsV1.GetRawBytes(), &owned) != nil {
			continue
		}
		if _, isOwned := owned.Spec["f:"+f.name]; isOwned {
			return true
		}
	}
	return false
}

// isLost reports whether applying wanted would take the field from the stored pool, although no value says so.
func (f networkField) isLost(stored *unstructured.Unstructured, wanted chartObject) bool {
	before, _ := f.read(stored)
	after, isSet := f.read(wanted.Unstructured)
	switch {
	case !f.isOn(stored):
		return false
	case f.feature == vxlanField.feature && hasTunnel(wanted.Unstructured):
		return false
	case !isSet:
		return !f.hasOtherManager(stored, wanted.manager)
	}
	// If the field was inherited before, a value such as tunnelMode has changed it, and that is a request.
	hasLeftOwnValues := f.isInherited(wanted.Unstructured) && !f.isInherited(stored)
	return hasLeftOwnValues && after != before
}

func hasTunnel(ipPool *unstructured.Unstructured) bool {
	return vxlanField.isOn(ipPool) || ipipField.isOn(ipPool)
}

// checkNothingIsLost refuses values from which a line is missing, so that a pool would lose its gateway, its tunnel, NAT or its
// place in the pod network. It does not ask whether the pool is in use, because a pod can start at any moment.
func checkNothingIsLost(stored *unstructured.Unstructured, wanted chartObject) error {
	var features, keep, drop []string
	for _, f := range []networkField{gatewayField, vxlanField, ipipField, natField, markField} {
		if f.isLost(stored, wanted) {
			before, _ := f.read(stored)
			after, isSet := f.read(wanted.Unstructured)
			if !isSet {
				after = f.off
			}
			value := fmt.Sprintf("pools.%s.%s=", wanted.GetName(), f.name)
			features, keep, drop = append(features, f.feature), append(keep, value+before), append(drop, value+after)
		}
	}
	if features == nil {
		return cmp.Or(checkLimitsStay(stored, wanted), checkSelectorsStay(stored, wanted), checkStaysOffPodNetwork(stored, wanted.Unstructured))
	}
	return fmt.Errorf("pool %s would lose what the values no longer give it (%s): restore the value that has gone, or add --set %s; only if you want that loss, add --set %s; %w",
		wanted.GetName(), strings.Join(features, ", "), strings.Join(keep, ","), strings.Join(drop, ","), errPoolRefused)
}

// checkLimitsStay refuses values that have lost what keeps pods from the IPs of other machines or of Services. A pool with
// ranges may drop the mode Manual, as its short form does.
func checkLimitsStay(stored *unstructured.Unstructured, wanted chartObject) error {
	var lost networkField
	var confirm string
	switch {
	case rangesField.isLost(stored, wanted):
		lost, confirm = rangesField, "make the whole subnet its range"
	case modeField.isLost(stored, wanted) && !rangesField.isOn(wanted.Unstructured):
		lost, confirm = modeField, "set it to Automatic"
	case usesField.isLost(stored, wanted) && !isForPods(stored):
		lost, confirm = usesField, "list Workload in it"
	default:
		return nil
	}
	return fmt.Errorf("pool %[1]s would give more of its IPs to pods, because the values no longer have pools.%[1]s.%[2]s: "+
		"restore that value; if you want the change, %[3]s; %[4]w", wanted.GetName(), lost.name, confirm, errPoolRefused)
}

func isForPods(ipPool *unstructured.Unstructured) bool {
	uses, hasUses, _ := unstructured.NestedStringSlice(ipPool.Object, "spec", usesField.name)
	return !hasUses || slices.Contains(uses, "Workload")
}

// checkStaysOffPodNetwork refuses values with which the chart would add a LAN's or a Service's pool to the pod network. Its nodes
// would then take the router's IP. A plain pool may join, as it does when podCIDR is first set.
func checkStaysOffPodNetwork(stored, wanted *unstructured.Unstructured) error {
	_, hasMark := markField.read(stored)
	isPlain := !modeField.isOn(stored) && isForPods(stored) && !hasMark && !rangesField.isOn(stored)
	isOff := !hasTunnelOrNAT(stored) && !markField.isOn(stored)
	if isPlain || !isOff || !markField.isInherited(wanted) || isPodPool(wanted) {
		return nil
	}
	return fmt.Errorf("pool %[1]s would join the pod network, because the values lack what has kept it out, such as its gateway, assignmentMode or allowedUses: "+
		"restore that value; if you want the change, add --set pools.%[1]s.podNetwork=true; %[2]w", wanted.GetName(), errPoolRefused)
}
