package securecmd

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/auth/authority"
	"millrace/internal/base/address"
	"millrace/internal/base/human"
	"millrace/internal/system/osfile"
	"millrace/internal/system/ownership"
)

// DefaultDir is the default directory for the files of a secure cluster.
const DefaultDir = "secure"

// ignoreAll is the .gitignore of that directory, which is often created inside a repository.
const ignoreAll = "# This directory holds private keys and passwords.\n*\n"

// Certificate lifetimes. Brokers reload their certificates without a restart, but replacing a CA involves every client.
const (
	certificateDays = 365
	caYears         = 10
)

// Command returns `millrace secure`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "secure",
		SuggestFor: []string{"security", "tls", "certificate"},
		Short:      "Set up TLS and authentication, and diagnose client connections",
		Long: "Generate certificates, broker properties, the first administrator and client files for a cluster with TLS, SASL " +
			"authentication and ACLs. `millrace start --secure` starts a broker with them. Initially only the administrator is " +
			"authorized, and adds users and ACLs. See docs/authentication.md and docs/tls.md.",
	}
	cli.Family(c)
	c.AddCommand(initCommand(s), addCommand(s), clientCommand(s), renewCommand(s), rotateCommand(s), checkCommand(s))
	return c
}

// secureNode is a broker and its client address.
type secureNode struct {
	id   int
	host string
	port int
	// peer is its peer address, if that was given.
	peer string
}

func (n secureNode) clients() string { return net.JoinHostPort(n.host, strconv.Itoa(n.port)) }

// peers returns the peer address, by default the client port plus 100.
func (n secureNode) peers() string {
	return cmp.Or(n.peer, net.JoinHostPort(n.host, strconv.Itoa(n.port+100)))
}

// name is the broker's name in certificates.
func (n secureNode) name() string { return "node-" + strconv.Itoa(n.id) }

// local reports whether the broker has a loopback address.
func (n secureNode) local() bool {
	ip := net.ParseIP(n.host)
	return n.host == "localhost" || (ip != nil && ip.IsLoopback())
}

// hosts are the names in its certificate.
func (n secureNode) hosts(more []string) []string {
	hosts := append([]string{n.host}, more...)
	if n.local() {
		hosts = append(hosts, "localhost", "127.0.0.1", "::1")
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// parseSecureNodes reads a list of ID@HOST or ID@HOST:PORT.
func parseSecureNodes(list []string) ([]secureNode, error) {
	var all []secureNode
	for _, text := range list {
		id, address, ok := strings.Cut(strings.TrimSpace(text), "@")
		n := secureNode{host: strings.Trim(address, "[]"), port: 9092}
		var err error
		if n.id, err = strconv.Atoi(id); err != nil || n.id < 0 || !ok {
			return nil, fmt.Errorf("--nodes %s: not ID@HOST or ID@HOST:PORT", text)
		}
		if name, port, err := net.SplitHostPort(address); err == nil {
			n.host = name
			if n.port, err = strconv.Atoi(port); err != nil || n.port < 1 || n.port > 65435 {
				return nil, fmt.Errorf("--nodes %s: the port must be a number from 1 to 65435, because the peer port is 100 higher", text)
			}
		}
		if n.host == "" || strings.ContainsAny(n.host, " /@*,\\\"") {
			return nil, fmt.Errorf("--nodes %s: %q is not a host name", text, n.host)
		}
		if slices.ContainsFunc(all, func(o secureNode) bool { return o.id == n.id || o.clients() == n.clients() }) {
			return nil, fmt.Errorf("--nodes %s: duplicate ID or address", text)
		}
		all = append(all, n)
	}
	if len(all) != 1 && len(all) != 3 && len(all) != 5 {
		return nil, errors.New("--nodes: a cluster has one, three or five nodes")
	}
	return all, nil
}

// assignPeers gives the nodes their addresses from a list of ID@HOST:PORT, which is empty or complete.
func assignPeers(nodes []secureNode, list []string) error {
	if len(list) == 0 {
		return nil
	}
	if len(list) != len(nodes) || len(nodes) == 1 {
		return errors.New("--peers must list the same three or five nodes as --nodes")
	}
	for _, text := range list {
		p, err := address.ParsePeer(text)
		if err != nil {
			return fmt.Errorf("--peers: %w", err)
		}
		if i := slices.IndexFunc(nodes, func(n secureNode) bool { return n.id == int(p.Node) }); i >= 0 {
			nodes[i].peer = p.Addr
		}
	}
	if i := slices.IndexFunc(nodes, func(n secureNode) bool { return n.peer == "" }); i >= 0 {
		return fmt.Errorf("--peers lacks node %d", nodes[i].id)
	}
	return nil
}

func initCommand(s *cli.Session) *cobra.Command {
	var nodes, peers, hosts []string
	var dir, superUser string
	c := &cobra.Command{
		Use:   "init",
		Short: "Generate certificates, properties and the administrator of a new cluster",
		Long: "Create the directory of a secure cluster: one certificate authority (CA) for brokers and one for clients, a directory " +
			"per node with its properties and certificates, and client files for the administrator. Copy each node's directory to " +
			"its machine, and keep " + DefaultDir + "/authorities private.\n\n" +
			"The administrator is created with a new data directory. On an existing broker, create it with `millrace secure client " +
			"admin --client-config " + os.DevNull + "` before restarting with --secure.",
		Example:     "  millrace secure init\n  millrace secure init --nodes 1@k1.example,2@k2.example,3@k3.example",
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, _ []string) error {
			all, err := parseSecureNodes(nodes)
			if err == nil {
				err = assignPeers(all, peers)
			}
			if err == nil {
				err = checkHosts(hosts)
			}
			if err == nil && (superUser == "" || strings.ContainsAny(superUser, ";/\\\r\n") || strings.HasPrefix(superUser, ".")) {
				err = fmt.Errorf("--admin %s: the user name must be usable as a file name", human.Printable(superUser))
			}
			if err != nil {
				return cli.Usage(c, err)
			}
			return createCluster(s, cli.AbsPath(dir), all, hosts, superUser)
		},
	}
	f := c.Flags()
	f.StringVar(&dir, "dir", DefaultDir, "directory to create")
	f.StringSliceVar(&nodes, "nodes", []string{"1@localhost"}, "brokers as `ID@HOST` or ID@HOST:PORT, by the host names that clients use")
	f.StringSliceVar(&peers, "peers", nil, "peer addresses as `ID@HOST:PORT`, such as those of a running cluster (default: the client port plus 100)")
	f.StringSliceVar(&hosts, "hosts", nil, "additional host names for the certificates, such as a load balancer's")
	f.StringVar(&superUser, "admin", "admin", "name of the first administrator, a super user")
	return c
}

// createCluster writes all files to a temporary directory, and renames that when it is complete.
func createCluster(s *cli.Session, dir string, nodes []secureNode, hosts []string, superUser string) error {
	if _, err := os.Lstat(dir); err == nil {
		return &cli.Failure{Exit: cli.ExitExists, Message: dir + " already exists",
			Hint: "`millrace secure renew` renews its certificates; for another cluster use --dir"}
	}
	staging, err := os.MkdirTemp(filepath.Dir(dir), filepath.Base(dir)+".new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(staging)
	if err := writePrivate(filepath.Join(staging, ".gitignore"), []byte(ignoreAll)); err != nil {
		return err
	}
	now := time.Now()
	var signers [2]*authority.Authority
	for i, name := range bothCAs {
		var pair authority.Pair
		if signers[i], pair, err = authority.New("Millrace "+name, now, now.AddDate(caYears, 0, 0)); err != nil {
			return err
		}
		if err := writePrivate(filepath.Join(staging, "authorities", name+".pem"), pair.Key, pair.Certificate); err != nil {
			return err
		}
	}
	user, err := newInitialUser(superUser)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if err := writeNode(filepath.Join(staging, n.name()), n, nodes, signers, hosts, user); err != nil {
			return err
		}
	}
	files := clientFiles{dir: filepath.Join(dir, "clients"), ca: signers[1].PEM, brokers: bootstrap(nodes)}
	if err := files.write(filepath.Join(staging, "clients"), user.name, user.password); err != nil {
		return err
	}
	if err := osfile.Rename(staging, dir); err != nil {
		return err
	}
	return printCreated(s, dir, nodes, superUser)
}

// bootstrap returns the value of bootstrap.servers.
func bootstrap(nodes []secureNode) string {
	var list []string
	for _, n := range nodes {
		list = append(list, n.clients())
	}
	return strings.Join(list, ",")
}

func printCreated(s *cli.Session, dir string, nodes []secureNode, superUser string) error {
	client := filepath.Join(dir, "clients", superUser+".java.properties")
	if s.JSON {
		return s.PrintJSON(map[string]any{"dir": dir, "nodes": len(nodes), "admin": superUser, "clientConfig": client})
	}
	shown := cli.RelPath(dir)
	start := "millrace start --secure"
	if shown != DefaultDir {
		start += "=" + human.ShellArgument(shown, "DIR")
	}
	fmt.Fprintf(s.Out, "created %s: CAs, certificates and properties for %s, and the administrator %s\n", shown, human.Count(len(nodes), "node"), human.Printable(superUser))
	if len(nodes) > 1 {
		fmt.Fprintf(s.Out, "copy %s to the machine of node %d as %s, and so on; then start each with\n", filepath.Join(shown, nodes[0].name()), nodes[0].id, shown)
	} else {
		fmt.Fprintln(s.Out, "start the broker with")
	}
	fmt.Fprintf(s.Out, "  %s\nand authenticate as the administrator with\n  %s\n  millrace user add bob\n", start, setVariable(cli.ClientConfigVariable, client))
	return nil
}

// setVariable returns the command that sets an environment variable to a file's name, for PowerShell on Windows.
func setVariable(name, file string) string {
	if runtime.GOOS == "windows" {
		// PowerShell takes typographic apostrophes for quotes too.
		doubled := strings.NewReplacer("'", "''", "‘", "‘‘", "’", "’’", "‚", "‚‚", "‛", "‛‛")
		return "$env:" + name + " = '" + doubled.Replace(file) + "'"
	}
	return "export " + name + "=" + human.ShellArgument(file, "FILE")
}

// writePrivate creates a file and its parent directories, accessible only to the owner.
func writePrivate(file string, parts ...[]byte) error { return writeOwned(file, nil, parts) }

// writeOwned is writePrivate for a file that gets the owner of like, unless that is nil.
func writeOwned(file string, like os.FileInfo, parts [][]byte) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	f, err := osfile.Open(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if _, err = f.Write(slices.Concat(parts...)); err == nil && like != nil && os.Geteuid() == 0 {
		err = ownership.Copy(f, like)
	}
	return errors.Join(err, f.Close())
}

// replacePrivate replaces a private file atomically, since a broker may be reading it. Run by root, it keeps the owner.
func replacePrivate(file string, parts ...[]byte) error {
	next := file + ".new"
	if err := os.Remove(next); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	old, _ := os.Stat(file) // nil for a new file
	if err := writeOwned(next, old, parts); err != nil {
		return err
	}
	return osfile.Rename(next, file)
}
