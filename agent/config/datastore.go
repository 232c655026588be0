// SPDX-License-Identifier: Apache-2.0

// Package config reads the settings of a mode from flags, environment variables and a file, and
// validates them. A flag wins over the environment, then the file, then the default. All errors are
// reported together. No other package reads the environment. Package config does not open the files
// that settings name; it only checks whether some exist. It does not know the commands.
package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/internal/hostpaths"
)

// The types of datastore.
const (
	Bolt       = "bolt"
	Kubernetes = "kubernetes"
)

// DefaultPath is the file of the embedded store.
const DefaultPath = "/var/lib/allod/ipam.db"

// The flags and environment variables of a datastore.
const (
	FlagDatastore     = "datastore"
	FlagDatastorePath = "datastore-path"
	FlagKubeconfig    = "kubeconfig"
	FlagContext       = "context"
	EnvDatastore      = "ALLOD_DATASTORE"
	EnvDatastorePath  = "ALLOD_DATASTORE_PATH"
	EnvKubeconfig     = "ALLOD_KUBECONFIG"
)

// Datastore says which store a command uses. Call AddFlags before the command line is parsed, and
// Load after.
type Datastore struct {
	Type       string
	Path       string // Bolt: the file
	Kubeconfig string // Kubernetes: the file; "": the files that kubectl reads
	Context    string // Kubernetes: a context of the kubeconfig; "": its current one

	typeFrom, pathFrom string // flag or variable that set the value, for messages
}

// AddFlags gives cmd and its children the datastore flags.
func (d *Datastore) AddFlags(cmd *cobra.Command) {
	fs := cmd.PersistentFlags()
	fs.StringVar(&d.Type, FlagDatastore, "", "where IP addresses are recorded: "+Bolt+" (a file on this host) or "+Kubernetes+" (env "+EnvDatastore+"); default: detected")
	fs.StringVar(&d.Path, FlagDatastorePath, DefaultPath, "path of the bolt datastore file (env "+EnvDatastorePath+")")
	d.AddClusterFlags(cmd)
}

// AddClusterFlags replaces AddFlags for a command that works only on a cluster. Call LoadCluster in place of Load.
func (d *Datastore) AddClusterFlags(cmd *cobra.Command) {
	fs := cmd.PersistentFlags()
	fs.StringVar(&d.Kubeconfig, FlagKubeconfig, "", "path of the kubeconfig file (env "+EnvKubeconfig+"); default: the same as kubectl")
	fs.StringVar(&d.Context, FlagContext, "", "kubeconfig context to use; default: the current context")
}

// LoadCluster takes the kubeconfig from the environment, unless cmd's command line has set it.
func (d *Datastore) LoadCluster(cmd *cobra.Command) {
	WarnOfUnknownVariables(cmd)
	loadFromEnv(cmd, &d.Kubeconfig, FlagKubeconfig, EnvKubeconfig)
}

// Load takes the values of flags that cmd's command line did not set from the environment. If no
// type is set, Load chooses it. Then it validates d. An empty variable counts as not set,
// and an unknown one gets a warning.
func (d *Datastore) Load(cmd *cobra.Command) error {
	d.LoadCluster(cmd)
	changed := func(flag string) bool { return cmd.Flags().Changed(flag) }
	d.typeFrom = loadFromEnv(cmd, &d.Type, FlagDatastore, EnvDatastore)
	d.pathFrom = loadFromEnv(cmd, &d.Path, FlagDatastorePath, EnvDatastorePath)
	f := datastoreHints{
		typ:     d.Type,
		from:    d.typeFrom,
		path:    settingOrigin{changed(FlagDatastorePath), os.Getenv(EnvDatastorePath) != ""},
		cluster: settingOrigin{changed(FlagKubeconfig) || changed(FlagContext), os.Getenv(EnvKubeconfig) != ""},
		plugin:  cmd.Root().DisplayName() != cmd.Root().Name(), // Only the plugin shows another name, with a blank in it.
		exists:  exists,
	}
	var err error
	if d.Type, err = f.chooseType(); err != nil {
		return err
	}
	return d.Validate()
}

// settingOrigin says whether the command line or the environment has a setting.
type settingOrigin struct{ flag, env bool }

// datastoreHints are the input for choosing the type of a datastore.
type datastoreHints struct {
	typ, from     string        // the type that was set, and by which flag or variable
	path, cluster settingOrigin // the settings of bolt and of kubernetes
	plugin        bool          // called as a plugin of kubectl
	exists        func(what string) (bool, error)
}

// inCluster is the argument with which exists checks whether this process runs in a pod.
const inCluster = "in-cluster"

// chooseType returns the type of the datastore. An explicit type wins, then the flags that belong to one type,
// then the environment. Without any of these it looks for an existing store. Settings that contradict each other
// are an error.
func (f datastoreHints) chooseType() (string, error) {
	const kubeFlags = "--" + FlagKubeconfig + " and --" + FlagContext
	switch {
	case f.typ == Bolt && f.cluster.flag:
		return f.typ, fmt.Errorf("%s need the %s datastore, but %s selects %s; remove one of them", kubeFlags, Kubernetes, describeSource(f.from, FlagDatastore), f.typ)
	case f.typ == Kubernetes && f.path.flag:
		return f.typ, fmt.Errorf("--%s needs the %s datastore, but %s selects %s; remove one of them", FlagDatastorePath, Bolt, describeSource(f.from, FlagDatastore), f.typ)
	case f.typ != "":
		return f.typ, nil
	case f.path.flag && f.cluster.flag:
		return "", fmt.Errorf("--%s selects the %s datastore, but %s select %s; use only one of them", FlagDatastorePath, Bolt, kubeFlags, Kubernetes)
	case f.path.flag:
		return Bolt, nil
	case f.cluster.flag:
		return Kubernetes, nil
	case f.path.env && f.cluster.env:
		return "", fmt.Errorf("%s and %s are both set: choose the datastore with --%s", EnvDatastorePath, EnvKubeconfig, FlagDatastore)
	case f.path.env:
		return Bolt, nil
	case f.cluster.env, f.plugin:
		return Kubernetes, nil
	}
	return f.detectType()
}

// detectType returns the type of the first store that exists, or Bolt if there is none. It returns an error if a
// place cannot be checked, because a store may exist there, and on a node of a cluster, where Bolt would be the
// wrong store.
func (f datastoreHints) detectType() (string, error) {
	for _, place := range []struct{ what, typ string }{
		{DefaultPath, Bolt},
		{clientcmd.RecommendedConfigPathEnvVar, Kubernetes},
		{clientcmd.RecommendedHomeFile, Kubernetes},
		{inCluster, Kubernetes},
	} {
		there, err := f.exists(place.what)
		switch {
		case err != nil:
			return "", fmt.Errorf("cannot choose the datastore: %w; set --%s", err, FlagDatastore)
		case there:
			return place.typ, nil
		}
	}
	nodeKubeconfig, err := direct.InstalledKubeconfig(direct.ProgramDir())
	if err != nil {
		return "", fmt.Errorf("cannot choose the datastore: %w; or set --%s", err, FlagDatastore)
	}
	nodeKubeconfig = cmp.Or(nodeKubeconfig, hostpaths.DefaultKubeconfig)
	switch there, err := f.exists(nodeKubeconfig); {
	case err != nil:
		return "", fmt.Errorf("cannot choose the datastore: %w; set --%s", err, FlagDatastore)
	case there:
		return "", fmt.Errorf("no kubeconfig was found, and this host is a node of a cluster (%s exists); set --%s to the kubeconfig of an account with the ClusterRole allod-operator, or set --%s=%s",
			nodeKubeconfig, FlagKubeconfig, FlagDatastore, Bolt)
	}
	return Bolt, nil // "apply" creates the file
}

// exists reports whether the file at the path what exists. Two arguments are special: "KUBECONFIG" asks
// whether that variable is set, and inCluster whether this process runs in a pod.
func exists(what string) (bool, error) {
	switch what {
	case clientcmd.RecommendedConfigPathEnvVar:
		return os.Getenv(what) != "", nil
	case inCluster:
		if os.Getenv("KUBERNETES_SERVICE_HOST") == "" {
			return false, nil
		}
		what = "/var/run/secrets/kubernetes.io/serviceaccount/token"
	}
	_, err := os.Stat(what)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// loadFromEnv sets v from the environment unless the command line set the flag. It returns the flag or
// variable that set the value; "" if neither did.
func loadFromEnv(cmd *cobra.Command, v *string, flag, env string) (from string) {
	if cmd.Flags().Changed(flag) {
		return "--" + flag
	}
	if e := os.Getenv(env); e != "" {
		*v = e
		return env
	}
	return ""
}

// Validate returns all errors of d. Each names the flag or variable that set the value.
func (d *Datastore) Validate() error {
	var errs []error
	if d.Type != Bolt && d.Type != Kubernetes {
		errs = append(errs, fmt.Errorf("%s: unknown datastore type %q; use %q or %q", describeSource(d.typeFrom, FlagDatastore), d.Type, Bolt, Kubernetes))
	}
	if err := checkPath(d.Path); err != nil && d.Type != Kubernetes {
		errs = append(errs, fmt.Errorf("%s: %w", describeSource(d.pathFrom, FlagDatastorePath), err))
	}
	return errors.Join(errs...)
}

func checkPath(p string) error {
	switch {
	case p == "":
		return errors.New("the value is empty; set it to the path of a file")
	case strings.ContainsRune(p, 0):
		return fmt.Errorf("%q contains a NUL byte", p)
	case strings.HasSuffix(p, "/"):
		return fmt.Errorf("%q is a directory; set it to the path of a file", p)
	}
	return nil
}

// describeSource returns source, the flag, variable or line that set a value. For a default it returns the flag.
func describeSource(source, flag string) string {
	if source == "" {
		return "--" + flag
	}
	return source
}
