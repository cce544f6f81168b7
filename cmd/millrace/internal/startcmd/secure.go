package startcmd

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"millrace"
	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/securecmd"
	"millrace/cmd/millrace/internal/settings"
	"millrace/internal/system/textfile"
	"millrace/node/catalog"
	"millrace/node/config"
)

// applySecure merges the node's files from `millrace secure init` into the properties, and returns the initial users. A
// conflicting setting from another source is an error, because it might weaken security.
func (o *options) applySecure(set *settings.Set) ([]catalog.User, error) {
	if o.secure == "" {
		return nil, nil
	}
	switch {
	case o.nodes != 1:
		return nil, errors.New("--secure starts one node; for a cluster run `millrace secure init --nodes`, and start each node separately")
	case o.listenGiven || o.advertise != "":
		return nil, errors.New("--secure sets the listeners: change listeners and advertised.listeners in its " + securecmd.PropertiesFile + " instead of using --listen and --advertise")
	case o.certificates.Certificate != "" || len(o.peers) > 0:
		return nil, errors.New("--secure sets peers and certificates, and cannot be combined with --peers or --peer-certificate")
	}
	dir, err := o.secureNodeDir()
	if err != nil {
		return nil, err
	}
	text, err := textfile.Load(filepath.Join(dir, securecmd.PropertiesFile))
	if err != nil {
		return nil, err
	}
	own, err := config.ParseProperties(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(dir, securecmd.PropertiesFile), err)
	}
	for name, value := range own {
		if file := strings.HasSuffix(name, ".location") || strings.HasSuffix(name, ".file"); file && value != "" && !config.HasReference(value) && !filepath.IsAbs(value) {
			value = filepath.Join(dir, value)
		}
		if other, there := set.Values[name]; there && other != value {
			return nil, fmt.Errorf("%s has different values in %s and %s: remove one of them", name, filepath.Join(dir, securecmd.PropertiesFile), set.Source(name))
		}
		set.Put(name, value, filepath.Join(dir, securecmd.PropertiesFile))
	}
	if peer := filepath.Join(dir, securecmd.PeerFile); cli.Exists(peer) {
		o.certificates = millrace.Certificates{Certificate: peer, Key: peer, Authority: filepath.Join(dir, securecmd.PeerCAFile)}
		if o.peerListen == "" && set.Values["controller.quorum.voters"] == "" {
			o.peerListen = defaultPeerListen(set.Values["listeners"])
		}
	}
	if text, err = textfile.ReadFile(filepath.Join(dir, securecmd.UsersFile)); err != nil {
		if errors.Is(err, os.ErrNotExist) { // only a new cluster needs it
			return nil, nil
		}
		return nil, err
	}
	users, err := securecmd.ParseUsers(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(dir, securecmd.UsersFile), err)
	}
	return users, nil
}

// secureArgument accepts `--secure DIR` for `--secure=DIR`, which pflag does not for a flag with an optional value.
func (o *options) secureArgument(c *cobra.Command, args []string) error {
	if len(args) != 1 || !c.Flags().Changed("secure") || o.secure != securecmd.DefaultDir {
		return cobra.NoArgs(c, args)
	}
	o.secure = args[0]
	return nil
}

// secureNodeDir returns this node's directory: the given one, or one below it.
func (o *options) secureNodeDir() (string, error) {
	dir := cli.AbsPath(o.secure)
	if cli.Exists(filepath.Join(dir, securecmd.PropertiesFile)) {
		return dir, nil
	}
	if o.nodeID >= 0 {
		one := filepath.Join(dir, "node-"+strconv.Itoa(o.nodeID))
		if !cli.Exists(filepath.Join(one, securecmd.PropertiesFile)) {
			return "", fmt.Errorf("--secure: %s has no files for node %d", cli.RelPath(dir), o.nodeID)
		}
		return one, nil
	}
	all, err := filepath.Glob(filepath.Join(dir, "node-*", securecmd.PropertiesFile))
	switch {
	case err != nil:
		return "", err
	case len(all) == 0:
		return "", fmt.Errorf("--secure: no broker files in %s; create them with `millrace secure init`", cli.RelPath(dir))
	case len(all) > 1:
		return "", fmt.Errorf("--secure: %s has files for %d nodes; select one with --node-id", cli.RelPath(dir), len(all))
	}
	return filepath.Dir(all[0]), nil
}

// defaultPeerListen returns the peer address of a broker without a list of voters: its first client port plus 100. On a
// loopback address it returns "", for any free port.
func defaultPeerListen(listeners string) string {
	first, _, _ := strings.Cut(listeners, ",")
	_, addr, _ := strings.Cut(strings.TrimSpace(first), "://")
	if name, _, _ := net.SplitHostPort(addr); isLocal(name) {
		return ""
	}
	if addr, err := portAfter(addr, 100); err == nil {
		return addr
	}
	return ""
}
