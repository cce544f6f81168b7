package store

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"millrace/internal/base/level"
	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/peercall"
)

const (
	// askEvery is how often a node without a cluster repeats its bootstrap or join requests.
	askEvery = 100 * time.Millisecond
	// askTimeout limits one bootstrap call.
	askTimeout = time.Second
	// remindEvery is how often a blocked startup logs what it is waiting for.
	remindEvery = 10 * time.Second
	// maxControllers limits the number of nodes that bootstrap a cluster.
	maxControllers = 7
)

// alone reports whether no other peer is configured.
func (o *Options) alone() bool { return len(o.Peers) <= 1 }

// peerNodes returns the sorted ids of the configured peers, including this node.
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

// directoryOptions returns the options that the data directory must agree with.
func (s *Set) directoryOptions() datadir.Options {
	o := &s.o
	directory := datadir.Options{
		DataDir: o.DataDir, Node: o.Node, ClusterID: o.ClusterID, Pinned: o.Pinned, Knows: o.Knows,
		Alone:      o.alone() && !o.awaitsClaims(),
		CheckPeers: func(identity *datadir.Identity) error { return checkPeers(identity, *o) },
	}
	if o.Migrate {
		directory.AwaitMigration = s.awaitMigration
	}
	return directory
}

// checkPeers returns an error if the configured peer list is invalid, or contradicts the data directory.
func checkPeers(identity *datadir.Identity, o Options) error {
	nodes := o.peerNodes()
	switch n := len(nodes); {
	case identity.Replica != 0:
		// The membership has changed since bootstrap, so the peer list only supplies addresses.
		return nil
	case len(o.Peers) > 0 && !slices.ContainsFunc(o.Peers, func(p peer.Address) bool { return p.Node == o.Node }):
		return fmt.Errorf("the peer list (%s) does not include this node, %d: list all nodes of the cluster",
			catalog.ListNodes(nodes), o.Node)
	case len(slices.Compact(slices.Clone(nodes))) != n:
		return fmt.Errorf("the peer list (%s) has a node twice: node ids must be unique", catalog.ListNodes(nodes))
	case n%2 == 0 || n > maxControllers:
		return fmt.Errorf("%d peers: a new cluster must have 1, 3, 5 or 7 nodes", n)
	case !identity.Formed() || slices.Equal(nodes, identity.Nodes()):
		return nil
	case len(identity.Controllers) == 1:
		return fmt.Errorf("%w (node %d) "+
			"and cannot join a cluster of nodes %s: start it without peers, or use an empty directory",
			datadir.ErrSingleNode, identity.Node, catalog.ListNodes(nodes))
	}
	return fmt.Errorf("the cluster was formed with nodes %s, but the peer list has %s: list the same nodes; "+
		"the peer list can change addresses, but cannot add or replace nodes",
		catalog.ListNodes(identity.Nodes()), catalog.ListNodes(nodes))
}

// introduction is the JSON request and response with which nodes identify themselves during bootstrap.
type introduction struct {
	Version   int    `json:"version"`
	Node      int32  `json:"node"`
	Directory string `json:"directory"`
	// Peers are the ids in the sender's configured peer list.
	Peers []int32 `json:"peers"`
	// Cluster and Controllers describe the sender's cluster; they are empty if it has none.
	Cluster     string                   `json:"cluster,omitempty"`
	Controllers []datadir.MetaController `json:"controllers,omitempty"`
	// Level is the feature level of the sender's cluster or, without a cluster, the highest that the sender supports.
	Level      level.Level `json:"level,omitempty"`
	Generation uint64      `json:"generation,omitempty"`
	// ExpectedBy is set in the response of a node without a cluster: see cluster.expectedBy.
	ExpectedBy string `json:"expectedBy,omitempty"`
}

const introductionVersion = 1

func introduce(identity *datadir.Identity, o *Options, expectedBy string) []byte {
	i := introduction{
		Version: introductionVersion, Node: identity.Node, Directory: identity.Directory.String(), Peers: o.peerNodes(),
		Cluster: identity.ClusterID, Controllers: datadir.ControllersToMeta(identity.Controllers), Level: o.Knows,
	}
	if identity.Formed() {
		i.Level, i.Generation = identity.Level, identity.Generation
	} else {
		i.ExpectedBy = expectedBy
	}
	b, err := json.Marshal(i)
	if err != nil {
		panic(fmt.Sprintf("store: encode bootstrap message: %v", err))
	}
	return b
}

// peerIdentity is a decoded introduction.
type peerIdentity struct {
	node        int32
	directory   catalog.ID
	peers       []int32
	cluster     string
	controllers []catalog.Member
	level       level.Level
	generation  uint64
	expectedBy  string
}

func decodeIntroduction(b []byte) (peerIdentity, error) {
	var i introduction
	if err := json.Unmarshal(b, &i); err != nil {
		return peerIdentity{}, fmt.Errorf("decode bootstrap message: %w", err)
	}
	if i.Version != introductionVersion {
		return peerIdentity{}, fmt.Errorf("unsupported bootstrap message version %d: this release supports only %d",
			i.Version, introductionVersion)
	}
	out := peerIdentity{
		node: i.Node, peers: i.Peers, cluster: i.Cluster, level: i.Level, generation: i.Generation,
		expectedBy: i.ExpectedBy,
	}
	var err error
	if out.directory, err = catalog.ParseID(i.Directory); err != nil {
		return peerIdentity{}, fmt.Errorf("decode bootstrap message: %w", err)
	}
	out.controllers, err = datadir.ControllersFromMeta(i.Controllers)
	return out, err
}

// bootstrap is an empty node's knowledge of its peers during bootstrap. decide is pure; Set.form drives it.
type bootstrap struct {
	self      datadir.Identity
	peers     []int32
	responses map[int32]peerIdentity
	// reachedMember is set once a member of a cluster has responded.
	reachedMember bool
}

// decide evaluates the peers' responses. It returns the peer whose cluster this node joins, or the members of a cluster
// to create, or neither if it must wait.
//
// Only the node with the lowest id creates a cluster, and only if all peers are empty. An unreachable peer might belong
// to a cluster of which this node was a member before its disk was wiped.
func (f *bootstrap) decide() (join *peerIdentity, found []catalog.Member, err error) {
	members := []catalog.Member{{Node: f.self.Node, Directory: f.self.Directory}}
	for _, node := range f.peers {
		a, ok := f.responses[node]
		switch {
		case !ok:
			continue
		case a.node != node:
			return nil, nil, fmt.Errorf("the address of node %d in the peer list belongs to node %d: correct the list",
				node, a.node)
		case !slices.Equal(a.peers, f.peers):
			return nil, nil, fmt.Errorf("node %d was started with peers %s, this node with %s: start all nodes with the same peer list",
				node, catalog.ListNodes(a.peers), catalog.ListNodes(f.peers))
		case len(a.controllers) > 0:
			if err := f.checkMember(a); err != nil {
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

// checkMember returns an error unless the peer's cluster lists this node, with its current directory, as an initial
// member.
func (f *bootstrap) checkMember(a peerIdentity) error {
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
	case a.controllers[i].Replica > uint64(len(f.peers)):
		// This directory was admitted after bootstrap, but the response to its join request was lost.
		return fmt.Errorf("node %d was admitted to cluster %s, but must repeat its join request", f.self.Node, a.cluster)
	}
	return nil
}

// wrongDirectory is the error text for a node whose data directory is not the registered one.
func wrongDirectory(node int32, cluster string, known catalog.ID) string {
	return fmt.Sprintf("node %d is registered in cluster %s with data directory %s, but was started with another: "+
		"start it with its original directory or restore that, because it may hold acknowledged records; "+
		"if the disk is lost, replace it with `%s %d`", node, cluster, known, datadir.ReplaceCommand, node)
}

// form waits until the node belongs to a cluster, and makes that durable.
func (s *Set) form() error {
	f := bootstrap{self: s.identity, peers: s.o.peerNodes(), responses: map[int32]peerIdentity{}}
	w := s.host.Tasks.NewWaiter()
	if s.o.Cancel != nil {
		s.o.Cancel.Watch(w)
		defer s.o.Cancel.Unwatch(w)
	}
	s.cluster.refused.Watch(w)
	if !s.o.alone() {
		s.host.Log.Info("waiting for all peers to form a new cluster", "peers", catalog.ListNodes(f.peers))
	} else if err := s.pause(w, claimTime); err != nil {
		return err
	}
	remind := s.host.Clock.Now().Add(remindEvery)
	for {
		f.ask(s)
		join, members, err := f.decide()
		if err := cmp.Or(f.checkClusterID(&s.o), f.checkLevels()); err != nil {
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
			if err := f.checkNoSurvivor(s.cluster); err != nil {
				return err
			}
			if err := identity.CreateCluster(s.host, s.o.ClusterID, members, f.level(s.o.Knows)); err != nil {
				return err
			}
		}
		if identity.Formed() {
			// The WAL exists, and this replica is about to vote. From now on a start without the WAL must fail, or the
			// node could vote twice in a term.
			identity.Used = true
			// Write before peers can learn of the cluster. Otherwise this node could crash and create a second one.
			if err := datadir.WriteMeta(s.host.Disk, identity); err != nil {
				return err
			}
			s.identity = identity
			s.useLevel(identity.Level)
			s.cluster.formed(identity)
			s.host.Log.Info("cluster formed",
				"cluster", identity.ClusterID, "nodes", catalog.ListNodes(identity.Nodes()), "founder", members != nil)
			return nil
		}
		if now := s.host.Clock.Now(); now >= remind {
			remind = now.Add(remindEvery)
			f.logWaiting(s.host.Log, undecided)
		}
		if err := f.checkLastingRejection(s); err != nil {
			return err
		}
		if err := s.pause(w, askEvery); err != nil {
			return err
		}
	}
}

// checkLastingRejection fails if a peer has kept rejecting this node, and no cluster member has responded. A partitioned
// peer may not know yet that the old directory was declared lost. If any member responds, the catalog decides instead.
func (f *bootstrap) checkLastingRejection(s *Set) error {
	f.reachedMember = f.reachedMember || slices.ContainsFunc(f.peers, func(n int32) bool {
		return len(f.responses[n].controllers) > 0
	})
	reason, rejected := s.cluster.lastingRejection.Try()
	if rejected && !f.reachedMember {
		return errors.New(reason)
	}
	return nil
}

// checkLevels fails if a peer's cluster is below level.Oldest.
func (f *bootstrap) checkLevels() error {
	for _, node := range f.peers {
		if a, ok := f.responses[node]; ok && a.level < level.Oldest {
			return datadir.OldClusterError(a.level)
		}
	}
	return nil
}

// level returns the feature level for a new cluster: the highest that all its nodes support.
func (f *bootstrap) level(knows level.Level) level.Level {
	for _, node := range f.peers {
		if a, ok := f.responses[node]; ok {
			knows = min(knows, a.level)
		}
	}
	return knows
}

// logWaiting logs what the bootstrap is waiting for.
func (f *bootstrap) logWaiting(log *slog.Logger, undecided error) {
	if undecided != nil {
		log.Warn("still waiting for the cluster to readmit this node", "reason", undecided)
		return
	}
	log.Warn("still waiting for peers to form the cluster; all of them must be running", "silent", catalog.ListNodes(f.unreachable()))
}

// unreachable returns the peers that did not respond in the last round.
func (f *bootstrap) unreachable() []int32 {
	return slices.DeleteFunc(slices.Clone(f.peers), func(n int32) bool {
		_, ok := f.responses[n]
		return ok || n == f.self.Node
	})
}

// ask requests the identity of every peer once. It discards the responses of earlier rounds.
func (f *bootstrap) ask(s *Set) {
	request := introduce(&s.identity, &s.o, "")
	clear(f.responses)
	for _, node := range f.peers {
		if node == s.o.Node {
			continue
		}
		response, err := s.peers.Call(node, peercall.Introduce, request, s.peers.Deadline(askTimeout))
		if err != nil {
			continue
		}
		i, err := decodeIntroduction(response.Bytes())
		response.Release()
		if err != nil {
			s.limited.Warn("cannot decode the bootstrap response of a peer", "peer", node, "error", err)
			continue
		}
		f.responses[node] = i
	}
}

// pause waits for up to d. It returns an error if the startup was cancelled or the cluster has rejected this node.
func (s *Set) pause(w host.Waiter, d time.Duration) error {
	w.WaitUntil(s.host.Clock.Now().Add(d))
	if s.cancelled() {
		return background.ErrStopped
	}
	if reason, ok := s.cluster.refused.Try(); ok {
		return errors.New(reason)
	}
	return nil
}

// cancelled reports whether Options.Cancel is set.
func (s *Set) cancelled() bool { return isSet(s.o.Cancel) }

// isSet reports whether an optional future is set.
func isSet(cancel *host.Future[struct{}]) bool {
	if cancel == nil {
		return false
	}
	_, ok := cancel.Try()
	return ok
}
