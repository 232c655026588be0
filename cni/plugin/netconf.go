// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/containernetworking/cni/pkg/utils"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/hostpaths"
)

// strictness selects the treatment of invalid fields.
type strictness int

const (
	// strict refuses the configuration. The error names every invalid field.
	strict strictness = iota
	// lenient gives an invalid field its default. It is for DEL and GC, which must release
	// the addresses of an ADD even if the file has been damaged since (INV-10).
	// An invalid datastore is refused all the same, and for a GC an invalid node name:
	// these fields decide where the addresses are. An absent field is valid.
	lenient
)

// netconf is the top level of a network configuration: the fields that Allod uses. Fields
// of other plugins stay undecoded, because those plugins report the errors in them.
type netconf struct {
	CNIVersion    json.RawMessage `json:"cniVersion"`
	Name          allValues       `json:"name"`
	Type          json.RawMessage `json:"type"`
	IPAM          allValues       `json:"ipam"`
	RuntimeConfig json.RawMessage `json:"runtimeConfig"`
	Args          json.RawMessage `json:"args"`

	// Fields of main plugins.
	IsGateway           json.RawMessage `json:"isGateway"`
	IsDefaultGateway    json.RawMessage `json:"isDefaultGateway"`
	Bridge              json.RawMessage `json:"bridge"`
	Master              json.RawMessage `json:"master"`
	LinkInContainer     json.RawMessage `json:"linkInContainer"`
	VLAN                json.RawMessage `json:"vlan"`
	Mode                json.RawMessage `json:"mode"`
	UseInterfaceNetwork json.RawMessage `json:"useInterfaceNetwork"`
	PrevResult          json.RawMessage `json:"prevResult"`
}

// allValues has every value of a repeated key. encoding/json would keep the last one only.
type allValues []json.RawMessage

// UnmarshalJSON adds one value. encoding/json calls it for each occurrence of the key.
func (v *allValues) UnmarshalJSON(raw []byte) error {
	*v = append(*v, bytes.Clone(raw))
	return nil
}

// topKeys are the keys of the top level that Allod reads, and refuses to find twice. Of a repeated "bridge"
// or "vlan" it takes the last, as the bridge plugin does.
func topKeys() []string {
	return append([]string{
		"cniVersion", "name", "type", "ipam", "runtimeConfig", "args", "prevResult",
		"isGateway", "isDefaultGateway", "mode", "useInterfaceNetwork",
	}, gcKeys()...)
}

// parseConf decodes stdin. Its errors are *agentapi.Error.
func parseConf(stdin []byte, how strictness) (Conf, error) {
	stdin = trimByteOrderMark(stdin)
	var n netconf
	if err := json.Unmarshal(stdin, &n); err != nil {
		return Conf{}, &agentapi.Error{Code: agentapi.CodeUndecodable, Msg: "network configuration", Details: describeJSONError(err)}
	}
	c := Conf{
		Mask:      MaskPool,
		Socket:    hostpaths.DefaultSocket,
		LockFile:  hostpaths.DefaultLockFile,
		Datastore: Datastore{Path: hostpaths.DefaultStore, Kubeconfig: hostpaths.DefaultKubeconfig},
		Raw:       stdin,
	}
	errs := []error{
		decodeString(&c.CNIVersion, "cniVersion", n.CNIVersion),
		decodeString(&c.Type, "type", n.Type),
		c.parseNames(n.Name),
		c.parseEveryIPAM(n.IPAM),
		c.parseRuntime(n.RuntimeConfig),
		c.parseArgsObject(n.Args),
	}
	c.CNIVersion = cmp.Or(c.CNIVersion, "0.1.0") // version 0.1.0 had no key cniVersion
	if c.Families == nil {
		c.Families = c.listImpliedFamilies()
	}
	c.noteMainPlugin(n)
	errs = append(errs, c.checkCanProbe())
	for _, key := range duplicateKeys(stdin, topKeys()) {
		errs = append(errs, c.noteDuplicate(key))
	}
	if err := errors.Join(errs...); err != nil && how == strict {
		return Conf{}, badConf(err)
	}
	if c.storeErr != nil {
		return Conf{}, badConf(fmt.Errorf("%w; nothing was released, because the addresses may be in another store", c.storeErr))
	}
	return c, nil
}

// decodeString stores the string value of a key of the top level. null counts as an absent key.
func decodeString(dst *string, name string, raw json.RawMessage) error {
	if isNull(raw) {
		return nil
	}
	return newSetter(dst, func(s string) (string, error) { return s, nil })(name, raw)
}

// parseNames reads every value of the key "name" into c.names, each value once. c.Name is the last of c.names.
func (c *Conf) parseNames(all allValues) error {
	var errs []error
	for _, raw := range all {
		var name string
		errs = append(errs, decodeString(&name, "name", raw))
		if name != "" && !slices.Contains(c.names, name) {
			c.names = append(c.names, name)
			c.Name = name
		}
	}
	return errors.Join(errs...)
}

// checkNames refuses a configuration without a valid name: the name is part of the handle of
// every address of the network.
func (c Conf) checkNames() error {
	if c.Name == "" {
		return badConf(errors.New("name: missing"))
	}
	for _, name := range c.names {
		if err := utils.ValidateNetworkName(name); err != nil {
			return badConf(fmt.Errorf("name: %s has characters other than letters, digits, '_', '.' and '-', or begins with one of these three", quoteShort(name)))
		}
	}
	return nil
}

// noteDuplicate returns the error for a key that occurs twice with different values. If the
// key decides what a DEL or GC releases, the error is also kept in c.
func (c *Conf) noteDuplicate(key string) error {
	err := fmt.Errorf("%s: occurs twice, with different values", key)
	// isPartOf reports whether key is the field itself, or a member or element of it.
	isPartOf := func(field string) bool {
		n := len(field)
		if len(key) < n || !strings.EqualFold(key[:n], field) {
			return false
		}
		return len(key) == n || key[n] == '.' || key[n] == '['
	}
	switch {
	case isPartOf("ipam.datastore"):
		c.storeErr = err
	case isPartOf("ipam.nodeName"):
		c.nodeNameErr = err
	case isPartOf("name"), slices.ContainsFunc(gcKeys(), isPartOf):
		c.gcScopeErr = err
	}
	return err
}

// Judge returns the error that an ADD would return for a network configuration. stdin is the
// input of an IPAM plugin.
func Judge(stdin []byte) error {
	_, err := parseConf(stdin, strict)
	return err
}

func badConf(err error) *agentapi.Error {
	return &agentapi.Error{
		Code:    agentapi.CodeBadConfig,
		Msg:     "network configuration",
		Details: strings.ReplaceAll(err.Error(), "\n", "; "),
	}
}

// keepError returns a setter that calls set and also stores the error in *e.
func keepError(e *error, set setter) setter {
	return func(name string, raw json.RawMessage) error {
		*e = set(name, raw)
		return *e
	}
}

// parseEveryIPAM reads every ipam object. The last one counts. If they name different
// datastores or nodes, c.storeErr or c.nodeNameErr is set.
func (c *Conf) parseEveryIPAM(all allValues) error {
	if len(all) == 0 {
		return c.parseIPAM(nil)
	}
	var errs []error
	base := *c // Each object starts from the defaults, and not from the object before it.
	for i, raw := range all {
		next := base
		errs = append(errs, next.parseIPAM(raw))
		if i > 0 { // c has the result of the object before.
			next.storeErr = cmp.Or(c.storeErr, next.storeErr)
			next.nodeNameErr = cmp.Or(c.nodeNameErr, next.nodeNameErr)
			if next.Datastore != c.Datastore {
				next.storeErr = errors.New("ipam.datastore: ipam occurs twice, with different datastores")
			}
			if next.NodeName != c.NodeName {
				next.nodeNameErr = errors.New("ipam.nodeName: ipam occurs twice, with different node names")
			}
		}
		*c = next
	}
	return errors.Join(errs...)
}

// parseIPAM reads the fields of the ipam object. An invalid field keeps its default, and
// the error names all invalid fields.
func (c *Conf) parseIPAM(raw json.RawMessage) error {
	if isNull(raw) {
		return errors.New("ipam: missing")
	}
	var ipamType string // only checked
	const requiredField = "type"
	return decodeObject("ipam", raw, fields{
		"type":         newSetter(&ipamType, parseIPAMType),
		"families":     newSetter(&c.Families, parseFamilies),
		"ipv4Pools":    newSetter(&c.IPv4Pools, newPoolsParser(IPv4)),
		"ipv6Pools":    newSetter(&c.IPv6Pools, newPoolsParser(IPv6)),
		"addressSpace": newSetter(&c.AddressSpace, parseAddressSpace),
		"mask":         newSetter(&c.Mask, oneOf(MaskPool, MaskBlock, MaskHost)),
		"probe":        newSetter(&c.Probe, c.parseProbe),
		"routes":       newSetter(&c.Routes, parseRoutes),
		"dns":          c.DNS.parse,
		"socket":       newSetter(&c.Socket, parseSocketPath),
		"agentBinary":  newSetter(&c.AgentBinary, parseAbsolutePath),
		"nodeName":     keepError(&c.nodeNameErr, newSetter(&c.NodeName, parseNodeName)),
		"lockFile":     newSetter(&c.LockFile, parseAbsolutePath),
		"stateDir":     newSetter(&c.StateDir, parseAbsolutePath),
		"readyFile":    newSetter(&c.ReadyFile, parseAbsolutePath),
		"datastore":    keepError(&c.storeErr, c.Datastore.parse),
	}, requiredField)
}

// parse reads the datastore object. Without a type, a path alone means the embedded store,
// and a kubeconfig alone means Kubernetes.
func (d *Datastore) parse(name string, raw json.RawMessage) error {
	var path, kubeconfig string
	err := decodeObject(name, raw, fields{
		"type":       newSetter(&d.Type, oneOf(StoreBolt, StoreKubernetes)),
		"path":       newSetter(&path, parseAbsolutePath),
		"kubeconfig": newSetter(&kubeconfig, parseAbsolutePath),
	})
	if d.Type == StoreUnset {
		switch {
		case path != "" && kubeconfig == "":
			d.Type = StoreBolt
		case path == "" && kubeconfig != "":
			d.Type = StoreKubernetes
		}
	}
	d.Path = cmp.Or(path, d.Path)
	d.Kubeconfig = cmp.Or(kubeconfig, d.Kubeconfig)
	d.NamesKubeconfig = kubeconfig != ""
	return err
}

// parse reads the dns object.
func (d *DNS) parse(name string, raw json.RawMessage) error {
	return decodeObject(name, raw, fields{
		"nameservers": newSetter(&d.Nameservers, parseNameservers),
		"domain":      newSetter(&d.Domain, parseWord),
		"search":      newSetter(&d.Search, parseWords),
		"options":     newSetter(&d.Options, parseWords),
	})
}

// setter decodes, checks and stores the raw value of a field. On an error it stores
// nothing. The error starts with the field's name.
type setter func(name string, raw json.RawMessage) error

// fields are the known fields of an object.
type fields map[string]setter

// findIgnoringCase returns the setter of the field whose name equals key except for letter case, or nil.
func (f fields) findIgnoringCase(key string) setter {
	for name, set := range f {
		if strings.EqualFold(name, key) {
			return set
		}
	}
	return nil
}

// decodeObject calls the setter in known for each field of one JSON object, and joins all errors. An unknown field is
// an error, and so is a missing required one. null counts as an absent field. A field in the wrong letter case is an
// error, but is also set, so that a DEL opens the right store.
func decodeObject(name string, raw json.RawMessage, known fields, required ...string) error {
	var got map[string]json.RawMessage
	if err := json.Unmarshal(raw, &got); err != nil {
		return fmt.Errorf("%s: %s", name, describeJSONError(err))
	}
	const mostUnknown = 10 // unknown fields that the error names
	var errs []error
	for _, key := range required {
		if isNull(got[key]) {
			errs = append(errs, fmt.Errorf("%s.%s: missing", name, key))
		}
	}
	unknown := 0
	for _, key := range slices.Sorted(maps.Keys(got)) {
		set, ok := known[key]
		if !ok {
			unknown++
			set = known.findIgnoringCase(key)
			if unknown <= mostUnknown {
				errs = append(errs, fmt.Errorf("%s.%s: unknown field (known: %s)",
					name, strings.Trim(quoteShort(key), `"`), strings.Join(slices.Sorted(maps.Keys(known)), ", ")))
			}
		}
		if set != nil && !isNull(got[key]) {
			errs = append(errs, set(name+"."+key, got[key]))
		}
	}
	if unknown > mostUnknown {
		errs = append(errs, fmt.Errorf("%s: %d more unknown fields", name, unknown-mostUnknown))
	}
	return errors.Join(errs...)
}

// newSetter returns the setter of a field. The setter decodes the JSON as a J, converts it to a T with
// check, and stores the T in dst.
func newSetter[J, T any](dst *T, check func(J) (T, error)) setter {
	return func(name string, raw json.RawMessage) error {
		var j J
		dec := json.NewDecoder(bytes.NewReader(raw))
		dec.DisallowUnknownFields()
		if err := dec.Decode(&j); err != nil {
			return fmt.Errorf("%s: %s", name, describeJSONError(err))
		}
		v, err := check(j)
		if err != nil {
			return fmt.Errorf("%s%w", name, err)
		}
		*dst = v
		return nil
	}
}

func isNull(raw json.RawMessage) bool {
	return len(raw) == 0 || string(bytes.TrimSpace(raw)) == "null"
}

func isTrue(raw json.RawMessage) bool {
	var b bool
	return json.Unmarshal(raw, &b) == nil && b
}

// lenientString returns "" if raw is no string. The plugin that owns the field reports the error.
func lenientString(raw json.RawMessage) string {
	var s string
	_ = json.Unmarshal(raw, &s)
	return s
}

// describeJSONError returns the text of a decoding error, without any of the input.
func describeJSONError(err error) string {
	t, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return strings.TrimPrefix(err.Error(), "json: ")
	}
	// Go 1.27 also puts the positions in lists into the path, where they look like names of fields.
	isPosition := func(step string) bool { return strings.Trim(step, "0123456789") == "" }
	where := strings.Join(slices.DeleteFunc(strings.Split(t.Field, "."), isPosition), ".")
	if where != "" {
		where += ": "
	}
	return fmt.Sprintf("%sis a JSON %s, want %s", where, t.Value, kindName(t.Type.Kind()))
}
