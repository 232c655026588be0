// SPDX-License-Identifier: Apache-2.0

package install

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// unitTarget is the systemd target that starts the unit.
const unitTarget = "basic.target"

const unitText = `# Written by "allod-agent install --boot-unit", removed by "allod-agent uninstall".
[Unit]
Description=Free the addresses of containers that ended with the machine
ConditionPathExists=%[2]s
# Services start after basic.target. So this unit runs before podman, containerd, docker, CRI-O and
# every other unit that starts containers.
DefaultDependencies=no
After=local-fs.target
Before=` + unitTarget + ` shutdown.target
Conflicts=shutdown.target

[Service]
Type=oneshot
# --whole-host: all containers of the host that this systemd boots run below it.
ExecStart=%[1]s release --stopped --whole-host --datastore bolt --datastore-path %[2]s
TimeoutStartSec=60

[Install]
WantedBy=` + unitTarget + `
`

// BootUnit returns the text of [Unit]. At boot the unit releases the addresses of stopped
// containers in the embedded store. The path of the store must not have blanks.
func (h Dirs) BootUnit(store string) []byte {
	systemdEscaper := strings.NewReplacer(`\`, `\\`, `%`, `%%`, ` `, `\x20`)
	return fmt.Appendf(nil, unitText, systemdEscaper.Replace(h.Path(Agent)), store)
}

// enableLinkPath returns the path of the link that "systemctl enable" creates.
func (h Dirs) enableLinkPath() string { return filepath.Join(h.UnitDir, unitTarget+".wants", Unit) }

// Enabled reports whether systemd starts the unit at boot.
func (h Dirs) Enabled() (bool, error) { return exists(h.enableLinkPath()) }

func (h Dirs) disableUnit() error {
	err := os.Remove(h.enableLinkPath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
