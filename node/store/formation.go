package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
)

const (
	// askEvery is how often a node that belongs to no cluster yet asks the others.
	askEvery = 100 * time.Millisecond
	// askTimeout is how long one answer may take.
	askTimeout = time.Second
	// remindEvery is how often the log says what a start waits for.
	remindEvery = 10 * time.Second
	// missedFor is how long some peers may miss another disk of this node until that is believed.
	missedFor = 5 * time.Second
	// mostControllers bounds the replicas of the catalog.
	mostControllers = 7
)

// alone says that the cluster has one node.
func (o *Options) alone() bool { return len(o.Peers) <= 1 }

// peerNodes are the nodes that the peers name, in order.
func (o *Options) peerNodes() []int32 {
	if o.alone() {
		return []int32{o.Node}
	}
	var nodes []int32
	for _, p := range o.Peers {
		nodes = append(nodes, p.Node)
	}
	slices.Sort(nodes)
	return nodes
}

// checkPeers says whether the peers can be those of this data directory.
func checkPeers(identity *Identity, o Options) error {
	nodes := o.peerNodes()
	switch n := len(nodes); {
	case identity.Replica != 0: // its nodes come and go: the peers are only where to look first
		return nil
	case len(o.Peers) > 0 && !slices.ContainsFunc(o.Peers, func(p peer.Address) bool { return p.Node == o.Node }):
		return fmt.Errorf("the peer list (%s) does not include this node, %d: list all nodes of the cluster", listNodes(nodes), o.Node)
	case len(slices.Compact(slices.Clone(nodes))) != n:
		return fmt.Errorf("the peer list (%s) has a node twice: node ids must be unique", listNodes(nodes))
	case n%2 == 0 || n > mostControllers:
		return fmt.Errorf("%d peers: a new cluster must have 1, 3, 5 or 7 nodes", n)
	case !identity.formed() || slices.Equal(nodes, identity.nodes()):
		return nil
	case len(identity.Controllers) == 1:
		return fmt.Errorf("the data directory belongs to a single-node cluster (node %d) and cannot join a cluster of nodes %s: start it without peers, or use an empty directory",
			identity.Node, listNodes(nodes))
	}
	return fmt.Errorf("the cluster was formed with nodes %s, but the peer list has %s: list the same nodes; the peer list can change addresses, but cannot add or replace nodes",
		listNodes(identity.nodes()), listNodes(nodes))
}

// listNodes writes node ids for a sentence.
func listNodes(nodes []int32) string {
	var words []string
	for _, n := range nodes {
		words = append(words, strconv.Itoa(int(n)))
	}
	return strings.Join(words, ", ")
}

// introduction is the JSON request and response with which nodes identify themselves during bootstrap.
type introduction struct {
	Version   int    `json:"version"`
	Node      int32  `json:"node"`
	Directory string `json:"directory"`
	// Peers are the nodes that it was started with.
	Peers []int32 `json:"peers"`
	// Cluster and Controllers are of the cluster that it belongs to; empty when it belongs to none.
	Cluster     string           `json:"cluster,omitempty"`
	Controllers []metaController `json:"controllers,omitempty"`
	// Level is the cluster's, or, as long as there is none, the newest that the program knows. Level 1 does not say it.
	Level      level.Level `json:"level,omitempty"`
	Generation uint64      `json:"generation,omitempty"`
}

const introductionVersion = 1

func introduce(identity *Identity, o *Options) []byte {
	i := introduction{
		Version: introductionVersion, Node: identity.Node, Directory: identity.Directory.String(), Peers: o.peerNodes(),
		Cluster: identity.ClusterID, Controllers: controllersToMeta(identity.Controllers), Level: o.Knows,
	}
	if identity.formed() {
		i.Level, i.Generation = identity.Level, identity.Generation
	}
	if i.Level == level.One {
		i.Level = 0
	}
	b, err := json.Marshal(i)
	if err != nil {
		panic(fmt.Sprintf("store: encode bootstrap message: %v", err))
	}
	return b
}

// introduced is a decoded introduction.
type introduced struct {
	node        int32
	directory   catalog.ID
	peers       []int32
	cluster     string
	controllers []catalog.Member
	level       level.Level
	generation  uint64
}

func decodeIntroduction(b []byte) (introduced, error) {
	var i introduction
	if err := json.Unmarshal(b, &i); err != nil {
		return introduced{}, fmt.Errorf("decode bootstrap message: %w", err)
	}
	if i.Version != introductionVersion {
		return introduced{}, fmt.Errorf("unsupported bootstrap message version %d: this release supports only %d", i.Version, introductionVersion)
	}
	out := introduced{node: i.Node, peers: i.Peers, cluster: i.Cluster, level: max(i.Level, level.One), generation: i.Generation}
	var err error
	if out.directory, err = catalog.ParseID(i.Directory); err != nil {
		return introduced{}, fmt.Errorf("decode bootstrap message: %w", err)
	}
	out.controllers, err = controllersFromMeta(i.Controllers)
	return out, err
}

// founding is an empty node's knowledge of its peers during bootstrap. decide is pure; Set.form drives it.
type founding struct {
	self    Identity
	peers   []int32
	answers map[int32]introduced
	// believed is when a refusal counts, unless a member of the cluster has let this node in before.
	believed host.Instant
	letIn    bool
}

// decide says what follows from the answers so far: the node joins the cluster that it is a member of, or founds one, or
// neither yet. A cluster is founded by the lowest node, when all nodes have said that they are empty: as long as one is
// silent it may belong to a cluster, in which this node has been before its disk was wiped.
func (f *founding) decide() (join *introduced, found []catalog.Member, err error) {
	members := []catalog.Member{{Node: f.self.Node, Directory: f.self.Directory}}
	for _, node := range f.peers {
		a, ok := f.answers[node]
		switch {
		case !ok:
			continue
		case a.node != node:
			return nil, nil, fmt.Errorf("the address of node %d in the peer list belongs to node %d: correct the list", node, a.node)
		case !slices.Equal(a.peers, f.peers):
			return nil, nil, fmt.Errorf("node %d was started with peers %s, this node with %s: start all nodes with the same peer list",
				node, listNodes(a.peers), listNodes(f.peers))
		case len(a.controllers) > 0:
			if err := f.joins(a); err != nil {
				return nil, nil, err
			}
			join = &a
		default:
			members = append(members, catalog.Member{Node: node, Directory: a.directory})
		}
	}
	if join != nil {
		return join, nil, nil
	}
	if len(members) == len(f.peers) && f.self.Node == f.peers[0] {
		return nil, members, nil
	}
	return nil, nil, nil
}

// joins says whether this node is a member of the cluster that a formed node tells of.
func (f *founding) joins(a introduced) error {
	i := slices.IndexFunc(a.controllers, func(m catalog.Member) bool { return m.Node == f.self.Node })
	switch {
	case i < 0:
		var nodes []int32
		for _, m := range a.controllers {
			nodes = append(nodes, m.Node)
		}
		return errors.New(notMember(f.self.Node, a.cluster, nodes))
	case a.controllers[i].Directory != f.self.Directory:
		return errors.New(wrongDirectory(f.self.Node, a.cluster, a.controllers[i].Directory))
	case a.controllers[i].Replica > uint64(len(f.peers)): // the answer to its application was lost
		return fmt.Errorf("node %d was admitted to cluster %s, but must repeat its join request", f.self.Node, a.cluster)
	}
	return nil
}

// replaceCommand gives a node up with its disk, so that it can come back with an empty one.
const replaceCommand = "millrace broker replace"

// wrongDirectory is the error text for a node whose data directory is not the registered one.
func wrongDirectory(node int32, cluster string, known catalog.ID) string {
	return fmt.Sprintf("node %d is registered in cluster %s with data directory %s, but was started with another: "+
		"start it with its original directory or restore that, because it may hold acknowledged records; "+
		"if the disk is lost, replace it with `%s %d`", node, cluster, known, replaceCommand, node)
}

// form waits until the node belongs to a cluster, and makes that durable.
func (s *Set) form() error {
	f := founding{self: s.identity, peers: s.o.peerNodes(), answers: map[int32]introduced{}}
	w := s.host.Tasks.NewWaiter()
	if s.o.Cancel != nil {
		s.o.Cancel.Watch(w)
		defer s.o.Cancel.Unwatch(w)
	}
	s.cluster.refused.Watch(w)
	s.host.Log.Info("waiting for all peers to form a new cluster", "peers", listNodes(f.peers))
	remind := s.host.Clock.Now().Add(remindEvery)
	for {
		f.ask(s)
		join, members, err := f.decide()
		if err := f.checkClusterID(&s.o); err != nil {
			return err
		}
		identity, undecided := s.identity, error(nil)
		if err != nil {
			if undecided, err = s.membership.rejoin(&identity, &f, err); err != nil {
				return err
			}
		}
		switch {
		case join != nil:
			identity.ClusterID, identity.Controllers = join.cluster, join.controllers
			identity.Level, identity.Generation = join.level, join.generation
		case members != nil:
			if err := identity.found(s.host, s.o.ClusterID, members, f.level(s.o.Knows)); err != nil {
				return err
			}
		}
		if identity.formed() {
			identity.Used = true // the write-ahead log is there, and from now on this replica votes
			if err := writeMeta(s.host.Disk, identity); err != nil {
				return err
			}
			s.identity = identity
			s.level.Store(&identity.Level)
			s.cluster.formed(identity)
			s.host.Log.Info("cluster formed", "cluster", identity.ClusterID, "nodes", listNodes(identity.nodes()), "founder", members != nil)
			return nil
		}
		if now := s.host.Clock.Now(); now >= remind {
			remind = now.Add(remindEvery)
			f.remind(s.host.Log, undecided)
		}
		if err := f.missed(s); err != nil {
			return err
		}
		if err := s.pause(w, askEvery); err != nil {
			return err
		}
	}
}

// missed returns the refusal of peers that miss another disk of this node. The catalog of a peer that was cut off does not say yet that
// it was given up. So others have time to let this node in, and then the catalog decides.
func (f *founding) missed(s *Set) error {
	f.letIn = f.letIn || slices.ContainsFunc(f.peers, func(n int32) bool { return len(f.answers[n].controllers) > 0 })
	reason, missed := s.cluster.missed.Try()
	now := s.host.Clock.Now()
	switch {
	case !missed || f.letIn:
	case f.believed == 0:
		f.believed = now.Add(missedFor)
	case now >= f.believed:
		return errors.New(reason)
	}
	return nil
}

// level is that of a cluster which the answers let found: the highest that all programs know.
func (f *founding) level(knows level.Level) level.Level {
	for _, node := range f.peers {
		if a, ok := f.answers[node]; ok {
			knows = min(knows, a.level)
		}
	}
	return knows
}

// remind says what the start waits for.
func (f *founding) remind(log *slog.Logger, undecided error) {
	if undecided != nil {
		log.Warn("still waiting for the cluster to readmit this node", "reason", undecided)
		return
	}
	log.Warn("still waiting for peers to form the cluster; all of them must be running", "silent", listNodes(f.silent()))
}

// silent are the peers without an answer.
func (f *founding) silent() []int32 {
	return slices.DeleteFunc(slices.Clone(f.peers), func(n int32) bool {
		_, ok := f.answers[n]
		return ok || n == f.self.Node
	})
}

// ask asks every peer once. What one has said before does not count any more.
func (f *founding) ask(s *Set) {
	question := introduce(&s.identity, &s.o)
	clear(f.answers)
	for _, node := range f.peers {
		if node == s.o.Node {
			continue
		}
		answer, err := s.links.Call(node, callIntroduce, question, s.host.Clock.Now().Add(askTimeout))
		if err != nil {
			continue
		}
		i, err := decodeIntroduction(answer.Bytes())
		answer.Release()
		if err != nil {
			s.host.Log.Warn("cannot decode the bootstrap response of a peer", "peer", node, "error", err)
			continue
		}
		f.answers[node] = i
	}
}

// pause waits for a while. It returns why there is no sense in waiting: the node was told to stop, or is refused.
func (s *Set) pause(w host.Waiter, d time.Duration) error {
	w.WaitUntil(s.host.Clock.Now().Add(d))
	if s.cancelled() {
		return errStopped
	}
	if reason, ok := s.cluster.refused.Try(); ok {
		return errors.New(reason)
	}
	return nil
}

// cancelled says that who opened the set no longer wants it.
func (s *Set) cancelled() bool {
	if s.o.Cancel == nil {
		return false
	}
	_, ok := s.o.Cancel.Try()
	return ok
}
