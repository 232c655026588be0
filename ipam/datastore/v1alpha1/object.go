// SPDX-License-Identifier: Apache-2.0

package v1alpha1

// Object is an object that an operator may apply: *IPPool, *IPReservation or
// *IPAMConfiguration.
//
// +kubebuilder:object:generate=false
type Object interface {
	// Ref names the object as kind/name.
	Ref() string
	// Validate returns an error for every rule that the object breaks. Each error names its
	// field.
	Validate() error

	GetName() string
	GetNamespace() string
}

// Ref implements Object.
func (o *IPPool) Ref() string { return KindPool + "/" + o.Name }

// Ref implements Object.
func (o *IPReservation) Ref() string { return KindReservation + "/" + o.Name }

// Ref implements Object.
func (o *IPAMConfiguration) Ref() string { return KindConfiguration + "/" + o.Name }
