package startcmd

import (
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"millrace"
	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/startapply"
	"millrace/internal/backend/objectstore"
	"millrace/internal/system/textfile"
	"millrace/node"
	"millrace/node/config"
)

// setup is the configuration of one node of this process.
type setup struct {
	configured
	config millrace.Options
	data   string // as it was given

	// skipCorrupt lets coordinators skip corrupt records.
	skipCorrupt bool
	diskDelay   diskDelay
	// joinable lets other brokers join a single node that has no configured peer address.
	joinable bool
	// several is true if the process runs more than one node, and nodes is their number. Log lines then name the node.
	several bool
	nodes   int
	// join finds the brokers of a cluster to join; nil without one.
	join func() ([]millrace.Peer, error)
	// after is the address of --join if --listen was not set: the node takes the next free port.
	after string
	// options are the effective flags, and secretSource is the source of a secret that is in no file.
	options      options
	secretSource string
	// audit receives the lines of the audit log; nil without one.
	audit func(line []byte)
	// startup has the files of --apply; nil without any.
	startup *startapply.Startup
}

// setups combines flags and properties into the configuration of each node.
func (o options) setups() ([]setup, error) {
	fail := func(format string, args ...any) ([]setup, error) {
		return nil, cli.UsageError{Err: fmt.Errorf(format, args...), Command: "millrace start"}
	}
	if _, _, err := net.SplitHostPort(o.listen); err != nil {
		return fail("--listen %s: %w", o.listen, err)
	}
	if o.nodes != 1 {
		o.listenGiven = true // the nodes' ports derive from it
	}
	c, err := o.configure()
	if err != nil {
		return fail("%w", err)
	}
	o.containerAddresses(c.set)
	properties := maps.Clone(c.set.Values)
	if !o.listenGiven && properties["listeners"] != "" {
		o.listen = "" // the node takes it from the properties
	} else if !o.listenGiven && o.join != "" {
		if o.listen, err = joinListenAddress(o.join, o.data); err != nil {
			return fail("--join %s: %w", o.join, err)
		}
	}
	one, err := o.firstSetup(c, properties)
	if err != nil {
		return fail("%w", err)
	}
	switch {
	case (o.certificates.Certificate == "") != (o.certificates.Key == "") || (o.certificates.Certificate == "") != (o.certificates.Authority == ""):
		return fail("--peer-certificate, --peer-key and --peer-authority must be used together")
	case o.peerAdvertise != "" && o.peerListen == "":
		return fail("--peer-advertise requires --peer-listen")
	case o.join != "" && (len(o.peers) > 0 || o.nodes != 1):
		return fail("--join discovers the other brokers, and cannot be combined with --peers or --nodes")
	case o.join != "" && o.certificates.Key != "" && properties["node.id"] == "":
		return fail("--join with --peer-certificate requires the --node-id that the certificate names")
	case o.nodes == 1:
		return []setup{one}, nil
	case o.pinFile != "":
		return fail("--nodes cannot be combined with --pin-file")
	case o.nodes != 3 && o.nodes != 5:
		return fail("--nodes %d: a cluster has one, three or five nodes", o.nodes)
	case len(o.peers) > 0 || o.nodeID >= 0 || o.advertise != "" || o.peerListen != "" || o.certificates.Key != "":
		return fail("--nodes cannot be combined with --node-id, --peers, --peer-listen, --peer-certificate or --advertise")
	}
	if _, err := os.Stat(filepath.Join(o.data, "meta")); err == nil {
		return fail("--data %s: the directory holds a single node's data; choose another for a cluster", o.data)
	}
	return o.localCluster(one)
}

// firstSetup returns the configuration of a single node, from which those of --nodes derive.
func (o options) firstSetup(c configured, properties map[string]string) (one setup, err error) {
	one = setup{configured: c, options: o, data: o.data, skipCorrupt: o.skipCorrupt, diskDelay: diskDelay(o.diskDelay)}
	one.config = millrace.Options{
		Dir: cli.AbsPath(o.data), Listen: o.listen, Advertise: o.advertise, PeerListen: o.peerListen, PeerAdvertise: o.peerAdvertise, Rack: o.rack, Machine: o.machine, Properties: properties,
		Certificates: o.certificates, Migrate: o.migrate,
		// The default port may belong to another broker on this machine, which is no reason not to start.
		HTTP: millrace.HTTP{Listen: o.http, Optional: !o.httpGiven, Open: o.httpOpen},
		APIs: o.apis,
	}
	if o.pprof {
		one.config.HTTP.Profiles = profiles()
	}
	if one.config.ClusterID, err = o.pinnedCluster(); err != nil {
		return one, err
	}
	one.config.Certificates.Read = textfile.Load
	if err := o.peerCredentials(&one.config); err != nil {
		return one, err
	}
	if one.config.Secret, one.secretSource, err = o.chooseSecret(one.config.Secret, c.derived.Secret); err != nil {
		return one, err
	}
	// Without a secret any local program could join as a broker, and bypass client authentication.
	one.joinable = properties["authorizer.class.name"] == "" || o.certificates.Key != "" || one.config.Secret != nil
	if one.config.Topics, err = parseTopics(o.topics); err != nil {
		return one, fmt.Errorf("%s: %w", o.env.flagLabel("create-topics"), err)
	}
	if o.apply != "" {
		if one.startup, err = startapply.NewStartup(o.apply, properties); err != nil {
			return one, fmt.Errorf("%s: %w", o.env.flagLabel("apply"), err)
		}
	}
	if one.config.Peers, err = parsePeers(o.peers); err != nil {
		return one, fmt.Errorf("--peers: %w", err)
	}
	if o.nodeID >= 0 { // as a property, because Options.NodeID cannot express 0
		properties["node.id"] = o.nodeIDText()
		delete(properties, "broker.id")
	}
	return one, nil
}

func (o options) nodeIDText() string { return strconv.Itoa(o.nodeID) }

// localCluster configures a cluster in this process: subdirectories of --data, consecutive client ports, and free loopback
// ports for peers.
func (o options) localCluster(one setup) ([]setup, error) {
	var peers []millrace.Peer
	for i := range o.nodes {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, fmt.Errorf("find a free port for node %d: %w", i+1, err)
		}
		defer l.Close() // held until all are chosen, so that no two are the same
		peers = append(peers, millrace.Peer{Node: int32(i + 1), Addr: l.Addr().String()})
	}
	if one.config.Properties[config.TableURL] == "" {
		one.config.Properties[config.TableURL] = objectstore.DirectoryURL(filepath.Join(one.config.Dir, "tables"))
	}
	var all []setup
	for i := range o.nodes {
		p := one
		id := strconv.Itoa(i + 1)
		p.several, p.nodes, p.data = true, o.nodes, filepath.Join(o.data, id)
		p.config.NodeID, p.config.Peers, p.config.Dir = int32(i+1), peers, cli.AbsPath(p.data)
		if dir := one.config.Properties[config.WALDir]; dir != "" {
			p.config.Properties = maps.Clone(one.config.Properties)
			p.config.Properties[config.WALDir] = filepath.Join(dir, id)
		}
		if o.rack == "" {
			p.config.Rack = "rack-" + id // so that reading from the nearest replica can be tried, too
		}
		if i > 0 { // counting up from 8081 would take the usual ports of the REST proxy and Kafka Connect
			p.config.APIs.Registry, p.config.APIs.REST = "", ""
		}
		if i > 0 { // the first node applies the files for all
			p.startup = nil
		}
		var err error
		if p.config.Listen, err = portAfter(o.listen, i); err != nil {
			return nil, cli.UsageError{Err: fmt.Errorf("--listen %s: %w", o.listen, err), Command: "millrace start"}
		}
		if o.http != "" {
			if p.config.HTTP.Listen, err = portAfter(o.http, i); err != nil {
				return nil, cli.UsageError{Err: fmt.Errorf("--http %s: %w", o.http, err), Command: "millrace start"}
			}
		}
		all = append(all, p)
	}
	return all, nil
}

// portAfter adds n to the port of an address. Port 0 is unchanged.
func portAfter(addr string, n int) (string, error) {
	name, port, err := net.SplitHostPort(addr)
	if err != nil {
		return "", err
	}
	p, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return "", fmt.Errorf("port %q is not a number", port)
	}
	if p != 0 {
		p += uint64(n)
	}
	if p > 65535 {
		return "", fmt.Errorf("port %d is out of range", p)
	}
	return net.JoinHostPort(name, strconv.FormatUint(p, 10)), nil
}

// minSecret is the minimum length of the cluster secret.
const minSecret = 8

// secret reads the cluster secret without trailing newlines. It returns nil if none is configured.
func (o options) secret(property string) ([]byte, error) {
	name := o.secretFile
	if name == "" {
		name = property
	}
	if name == "" {
		return nil, nil
	}
	text, err := textfile.ReadRaw(name) // including any byte-order mark: the other brokers have the same file
	if err != nil {
		return nil, fmt.Errorf("secret file: %w", err)
	}
	secret := strings.TrimRight(string(text), "\r\n")
	if len(secret) < minSecret {
		return nil, fmt.Errorf("secret file %s: %d bytes is too short; generate one with `head -c 32 /dev/urandom | base64 > %s`", name, len(secret), name)
	}
	return []byte(secret), nil
}

// parsePeers reads a list of ID@HOST:PORT.
func parsePeers(list []string) ([]millrace.Peer, error) {
	var peers []millrace.Peer
	for _, entry := range list {
		p, err := node.ParsePeer(entry)
		if err != nil {
			return nil, err
		}
		peers = append(peers, millrace.Peer(p))
	}
	return peers, nil
}
