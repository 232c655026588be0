// SPDX-License-Identifier: Apache-2.0

package network

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/google/renameio/v2"

	"github.com/allod/allod/tunnel"
)

// loadOrCreateKey returns the node's private key: that of the file, else that of the link, else a new one
// (case T50). It saves the key if the file is missing. It always returns a key, so that a full or
// damaged disk cuts off no node.
func loadOrCreateKey(stateDir string, ofLink tunnel.PrivateKey) (tunnel.PrivateKey, []tunnel.Problem) {
	path := filepath.Join(stateDir, tunnel.KeyFileName)
	key, err := readKey(path)
	if err == nil {
		return key, nil
	}
	key = ofLink
	if key.IsZero() {
		var random [tunnel.KeySize]byte
		_, _ = rand.Read(random[:]) // never fails
		key = tunnel.PrivateKeyOf(random)
	}
	verb, remedy := "read", "correct or delete the file"
	if errors.Is(err, fs.ErrNotExist) {
		if err = saveKey(path, key); err == nil {
			return key, nil
		}
		verb, remedy = "save", "free some disk space, and let the agent write to the directory"
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		err = errno // the name of a temporary file would change the condition at each pass
	}
	return key, []tunnel.Problem{tunnel.Problemf(tunnel.KeyFile, "%s the WireGuard key %s: %v. The node works, but gets another key when it boots; %s", verb, path, err, remedy)}
}

// maxKeyFile is the size of the largest file that is parsed.
const maxKeyFile = 1024

// readKey reads the key file. If other users have permissions on the file, it removes them.
func readKey(path string) (none tunnel.PrivateKey, err error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return none, err
	case !info.Mode().IsRegular() || info.Size() > maxKeyFile:
		return none, fmt.Errorf("want a regular file of at most %d bytes", maxKeyFile)
	case info.Mode().Perm()&0o077 != 0:
		if err := os.Chmod(path, 0o600); err != nil {
			return none, errors.New("other users may read it, and the agent cannot change its mode to 0600")
		}
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return none, err
	}
	return tunnel.ParsePrivateKey(string(text))
}

func saveKey(path string, key tunnel.PrivateKey) error {
	dir, secret := filepath.Dir(path), key.Secret()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return renameio.WriteFile(path, []byte(base64.StdEncoding.EncodeToString(secret[:])+"\n"), 0o600, renameio.WithTempDir(dir))
}
