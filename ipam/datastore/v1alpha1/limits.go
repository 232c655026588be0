// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"errors"
	"fmt"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"

	"github.com/allod/allod/ipam/pool"
)

// The sizes that the CRDs allow, see the markers of the types. An API server refuses larger
// objects, and so does Validate.
const (
	maxSelector      = 4096 // characters
	maxRangeSelector = 512  // the API server checks three selectors in each of 128 ranges
	maxInterval      = 96
	maxDuration      = 64
	maxNodeUID       = 128
	maxSequence      = 20
	maxTunnelName    = 32
	maxReserved      = 4096 // items
	maxHostRoutes    = 4096
	maxTunnels       = 16
	maxNumberDigits  = 18 // of a number in a selector; such a number fits 64 bits
)

func checkLength(field, text string, most int) error {
	if n := utf8.RuneCountInString(text); n > most {
		return fmt.Errorf("spec.%s: has %d characters; at most %d are read", field, n, most)
	}
	return nil
}

func checkCount(field string, n, most int) error {
	if n > most {
		return fmt.Errorf("spec.%s: has %d entries; at most %d are read", field, n, most)
	}
	return nil
}

func checkMACReservationLimits(hosts []MACReservation) error {
	errs := []error{checkCount("hosts", len(hosts), pool.MaxMACReservations)}
	for i, h := range hosts {
		field := fmt.Sprintf("hosts[%d].", i)
		errs = append(errs, checkLength(field+"name", h.Name, pool.MaxMACReservationName),
			pool.NameMACReservation(checkCount(field+"addresses", len(h.Addresses), pool.MaxAddrsPerMAC), h.Name))
	}
	return errors.Join(errs...)
}

func checkRangeLimits(ranges []IPRange) error {
	var errs []error
	for i, r := range ranges {
		field := fmt.Sprintf("ranges[%d].", i)
		errs = append(errs,
			checkSelectorLimits(field+"namespaceSelector", r.NamespaceSelector, maxRangeSelector),
			checkSelectorLimits(field+"podSelector", r.PodSelector, maxRangeSelector),
			checkSelectorLimits(field+"serviceSelector", r.ServiceSelector, maxRangeSelector))
		for j, interval := range r.Addresses {
			errs = append(errs, checkLength(fmt.Sprintf("%saddresses[%d]", field, j), interval, maxInterval))
		}
	}
	return errors.Join(errs...)
}

// checkSelectorLimits checks the limits that a parser of selectors does not check. It ignores a
// selector that does not parse, because the validation of the pool's value reports that.
func checkSelectorLimits(field string, s Selector, most int) error {
	if err := checkLength(field, string(s), most); err != nil {
		return err
	}
	parsed, err := labels.ParseToRequirements(string(s))
	if err != nil {
		return nil
	}
	var errs []error
	for _, r := range parsed {
		if op := r.Operator(); op != selection.GreaterThan && op != selection.LessThan {
			continue
		}
		for number := range r.Values() {
			if len(number) > maxNumberDigits {
				errs = append(errs, fmt.Errorf("spec.%s: not a label selector; %s has more than %d digits", field, number, maxNumberDigits))
			}
		}
	}
	return errors.Join(errs...)
}
