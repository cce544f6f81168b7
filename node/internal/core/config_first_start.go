package core

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"millrace/internal/base/address"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/datadir"
	"millrace/node/host"
)

// ErrFirstStart marks an ErrConfig with which a broker that already has a data directory would start, with a warning.
var ErrFirstStart = errors.New("a new broker does not start with this configuration")

// checkFirstStart refuses properties that would give a new broker another topology, durability or security than they give Kafka, and
// those that cannot work. A broker that has a data directory has run with them before and must survive an upgrade: it only warns.
func (c *Config) checkFirstStart(h host.Host, known config.Map) error {
	layers := config.Layers{Static: known}
	problems := slices.Concat(c.roleProblems(), c.quorumProblems(), c.replicationProblems(), c.directoryProblems(), layers.Conflicts())
	for _, name := range slices.Sorted(maps.Keys(c.Properties)) {
		if why := config.Unsupported(name, c.Properties[name]); why != "" {
			problems = append(problems, why)
		}
	}
	for _, name := range []string{"num.partitions", "offsets.topic.num.partitions", "transaction.state.log.num.partitions"} {
		if n := layers.Int(name); n > catalog.MaxPartitions {
			problems = append(problems, fmt.Sprintf("%s=%d: a topic has at most %d partitions", name, n, catalog.MaxPartitions))
		}
	}
	if old := layers.Int("broker.id"); old >= 0 && layers.Set("node.id") && old != layers.Int("node.id") {
		problems = append(problems, fmt.Sprintf("broker.id=%d and node.id=%d differ: keep one of them", old, layers.Int("node.id")))
	}
	if len(problems) == 0 {
		return nil
	}
	if _, exists := datadir.NodeOf(h.Disk); !exists {
		return fmt.Errorf("%w: %w:\n  %s", ErrConfig, ErrFirstStart, strings.Join(problems, "\n  "))
	}
	for _, p := range problems {
		h.Log.Warn("the broker starts with this setting only because its data directory exists", "problem", p)
	}
	return nil
}

func (c *Config) property(name string) string { return strings.TrimSpace(c.Properties[name]) }

// namesCluster reports whether the configuration says, in a way that is honoured, which cluster this node belongs to.
func (c *Config) namesCluster() bool { return len(c.Peers) > 0 || c.Join != nil }

const howToJoin = "start this broker with --join HOST:PORT, the client address of a broker that runs"

// roleProblems checks process.roles. Every node here is a broker, and the nodes that form a cluster are also its controllers.
func (c *Config) roleProblems() []string {
	roles := config.SplitList(c.property("process.roles"))
	fail := func(why string) []string { return []string{"process.roles=" + strings.Join(roles, ",") + ": " + why} }
	voter := slices.ContainsFunc(c.Peers, func(p address.Peer) bool { return p.Node == c.NodeID })
	switch {
	case slices.ContainsFunc(roles, func(r string) bool { return r != "broker" && r != "controller" }):
		return fail("the roles are broker and controller")
	case len(roles) != 1:
		return nil
	case roles[0] == "controller":
		return fail("there are no dedicated controllers, so this node would store partitions and serve clients. Do not start it: write " +
			"process.roles=broker,controller on one, three or five of the brokers, and list those in controller.quorum.voters")
	case c.Join != nil && len(c.Peers) == 0, voter && c.property("controller.quorum.voters") == "":
		return nil
	}
	return fail("there are no dedicated controllers for this broker to register with. Write process.roles=broker,controller on one, three or " +
		"five of the brokers, and list those in controller.quorum.voters. For any further one, remove controller.quorum.voters and " + howToJoin)
}

// quorumProblems finds settings that let Kafka's brokers find each other but are insufficient here: each broker would form its
// own cluster.
func (c *Config) quorumProblems() []string {
	if c.namesCluster() {
		return nil
	}
	var problems []string
	if servers := config.SplitList(c.property("controller.quorum.bootstrap.servers")); len(servers) > 1 || (len(servers) == 1 && !c.isOwnController(servers[0])) {
		problems = append(problems, fmt.Sprintf("controller.quorum.bootstrap.servers=%s lacks the node ids, so this node would form a cluster of its own. "+
			"Write controller.quorum.voters=ID@%s on all of these nodes, with the node.id of each; or %s. For a single node, remove the setting",
			strings.Join(servers, ","), strings.Join(servers, ",ID@"), howToJoin))
	}
	// No setting tells a single broker from the first of several, whose records a later cluster could not keep.
	if connect := c.property("zookeeper.connect"); connect != "" {
		problems = append(problems, fmt.Sprintf("zookeeper.connect=%s: ZooKeeper is not used, so this broker would "+
			"form a cluster of its own. List one, three or five brokers in controller.quorum.voters as ID@HOST:PORT; "+
			"or %s. For a single node, remove the setting or make it empty", connect, howToJoin))
	}
	return problems
}

// isOwnController reports whether an address is that of this node's controller listener, as in Kafka's file for a single node.
func (c *Config) isOwnController(addr string) bool {
	name, port, err := address.Split(addr)
	if err != nil {
		return false
	}
	local := func(name string) bool {
		return name == "127.0.0.1" || name == "::1" || strings.EqualFold(name, "localhost")
	}
	own := slices.Concat(config.ControllerAddresses("listeners", c.Properties), config.ControllerAddresses("advertised.listeners", c.Properties))
	return slices.ContainsFunc(own, func(listen string) bool {
		ownName, ownPort, err := address.Split(listen)
		switch {
		case err != nil || ownPort != port:
			return false
		case isWildcard(listen):
			return isLoopback(addr) || strings.EqualFold(name, c.peerHost())
		}
		return strings.EqualFold(name, ownName) || (local(name) && local(ownName))
	})
}

// replicationProblems finds protection that Kafka would give to the traffic between brokers, which has its own port here.
func (c *Config) replicationProblems() []string {
	protocol, setting := config.InterBrokerProtocol(c.Properties)
	switch {
	case len(c.Peers) <= 1 && c.Join == nil, c.PeerTransport != nil:
	case protocol.TLS():
		return []string{fmt.Sprintf("%s=%s asks for %v between brokers, and replication would be unencrypted: give --peer-certificate, --peer-key and "+
			"--peer-authority, or remove the setting", setting, c.property(setting), protocol)}
	case protocol.Login() && len(c.Secret) == 0:
		return []string{fmt.Sprintf("%s=%s asks for %v between brokers, and they would not authenticate each other: give --secret-file, or remove the setting",
			setting, c.property(setting), protocol)}
	}
	return nil
}

// directoryProblems finds data that Kafka would keep in another place.
func (c *Config) directoryProblems() []string {
	dir, data := c.property("metadata.log.dir"), cmp.Or(c.property("log.dirs"), c.property("log.dir"))
	if dir == "" || path.Clean(dir) == path.Clean(data) || path.Clean(dir) == path.Clean(c.DataDir) {
		return nil
	}
	return []string{"metadata.log.dir=" + strconv.Quote(dir) + ": the cluster metadata would be kept in the data directory instead; remove the setting"}
}
