// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"crypto/ecdh"
	"encoding/base64"
	"errors"
	"strings"
	"unique"
)

// KeySize is the length of a WireGuard key in bytes.
const KeySize = 32

// KeyFileName is the name of the file with the private key, in the agent's state directory.
const KeyFileName = "wireguard.key"

// PublicKey is the identity of a node in WireGuard (case T49). The zero value is none.
type PublicKey [KeySize]byte

// String returns k in base64, and "" for the zero key.
func (k PublicKey) String() string {
	if k == (PublicKey{}) {
		return ""
	}
	return base64.StdEncoding.EncodeToString(k[:])
}

// decodeKey returns zeros for a text that is no key.
func decodeKey(text string) (key [KeySize]byte) {
	if b, err := base64.StdEncoding.DecodeString(text); err == nil && len(b) == KeySize {
		copy(key[:], b)
	}
	return key
}

// PrivateKey is the secret of a node. The zero value is none. The bytes are behind a pointer, so
// neither fmt nor a log handler prints them. Equal keys are still ==.
type PrivateKey struct{ secret unique.Handle[string] }

// PrivateKeyOf makes a key of random bytes. Zeros give the zero key.
func PrivateKeyOf(b [KeySize]byte) PrivateKey {
	if b == [KeySize]byte{} {
		return PrivateKey{}
	}
	b[0], b[31] = b[0]&248, b[31]&127|64 // RFC 7748; the kernel reports the key in this form
	return PrivateKey{unique.Make(string(b[:]))}
}

// ParsePrivateKey parses the output of "wg genkey". The error does not quote the text.
func ParsePrivateKey(text string) (PrivateKey, error) {
	k := PrivateKeyOf(decodeKey(strings.TrimSpace(text)))
	if k.IsZero() {
		return k, errors.New("want one line with 32 random bytes in base64")
	}
	return k, nil
}

// IsZero reports whether k is no key.
func (k PrivateKey) IsZero() bool { return k == PrivateKey{} }

// Secret returns the bytes, for the kernel and the key file alone.
func (k PrivateKey) Secret() (b [KeySize]byte) {
	if !k.IsZero() {
		copy(b[:], k.secret.Value())
	}
	return b
}

// Public returns the zero key for the zero key.
func (k PrivateKey) Public() PublicKey {
	secret := k.Secret()
	private, err := ecdh.X25519().NewPrivateKey(secret[:])
	if err != nil || k.IsZero() { // only a program that is restricted to FIPS 140 gets an error
		return PublicKey{}
	}
	return PublicKey(private.PublicKey().Bytes())
}
