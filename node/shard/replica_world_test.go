package shard

import (
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/history"
	"millrace/partition/partitiontest"
	"millrace/sim"
	"millrace/wal"
)

// group runs the replicas of one shard on simulated nodes. Its network delays, drops, duplicates and reorders messages,
// and can be partitioned. It records everything that became visible on any replica.
type group struct {
	world   *sim.World
	draws   *sim.Draws
	members []Member
	nodes   []*groupNode
	o       groupOptions
	// lost, doubled and stripped are the probabilities that a message is dropped, is duplicated, or loses its payloads.
	// slow is the maximum delay.
	lost, doubled, stripped float64
	slow                    time.Duration
	// cut[a][b] drops all messages from node a to node b.
	cut [][]bool
	// truth is what was ever visible anywhere, by partition and offset.
	truth [groupPartitions][]visible
	// sentEpochs maps the base offset of a batch of partition 0 to the leader epoch known when it was first sent.
	sentEpochs map[int64]int32
	// served is the node that served in a term.
	served map[uint64]int
	// clients start a node's clients.
	clients func(*groupNode, host.Host, *Shard)
	// over tells the nodes' background tasks to exit.
	over bool
	// sent counts messages by type.
	sent map[raftpb.MessageType]int
	// swallowed is a message type that Send accepts but never delivers. The zero value, MsgHup, is never sent.
	swallowed raftpb.MessageType
	// loses, if not nil, selects further messages that Send accepts but never delivers.
	loses func(to *groupNode, m *raftpb.Message, payloads []OutgoingPayload) bool
	// unfilled makes audit skip partitions with holes, since these tests have no repair.
	unfilled bool
	// unaudited, if not nil, is a node whose records are from another history.
	unaudited *groupNode
}

type groupOptions struct {
	wal       wal.Options
	settings  Settings
	preferred bool
	// checkpointEvery is how often each node takes a checkpoint.
	checkpointEvery time.Duration
	// lag is Options.MaxLag.
	lag time.Duration
	// founders is the initial number of members in a test of membership changes. 0 means that all nodes are fixed
	// members.
	founders int
	// large, if positive, multiplies the size of the producer's values and enables staging for them.
	large int
	// limits is Options.Limits.
	limits Limits
	// queueBytes is partition.Options.QueueBytes.
	queueBytes int64
	// entryBytes is Options.EntryBytes.
	entryBytes int
	// snapshotChunk is Options.SnapshotChunk. The network refuses a MsgSnap with more data than maxSnapshotMessage,
	// unless that is 0.
	snapshotChunk, maxSnapshotMessage int
	// level is the feature level; 0 means the newest.
	level level.Level
	// skipInvariants is set in builds with planted bugs, which must be detected by what a client observes.
	skipInvariants bool
	// skipAudit is set for a test that checks the visible records itself.
	skipAudit bool
	// pair, if not nil, returns Options.Pair for each start of a node.
	pair func(*groupNode) *PairOptions
}

const groupPartitions = 2

type visible struct {
	value  string
	epoch  int32
	writer history.ID
}

// groupNode is one node; shard is nil while it is down.
type groupNode struct {
	// writersHang stops the segment writers, but not the WAL.
	writersHang bool

	g      *group
	index  int
	node   *sim.Node
	host   host.Host
	shard  *Shard
	wal    *wal.Log
	shared *partition.Shared
	lives  int
	// reached is when each other node was last reachable. suspected records which were reported to Shard.Suspect.
	reached   []time.Duration
	suspected []bool
	checked   [groupPartitions]int64
	epochs    [groupPartitions]int32
}

func groupPartition(i int) partition.ID { return partition.ID{Topic: [16]byte{7}, Index: int32(i)} }

func newGroup(seed uint64, n int, o groupOptions, so sim.Options) *group {
	so.SkipInvariants = o.skipInvariants
	w := sim.New(seed, so)
	g := &group{
		world: w, draws: w.Draws("group"), o: o, served: map[uint64]int{}, sentEpochs: map[int64]int32{},
		sent: map[raftpb.MessageType]int{},
		slow: 2 * time.Millisecond,
	}
	for i := range n {
		g.members = append(g.members, Member{Replica: uint64(10 + i), Node: int32(i + 1), Directory: [16]byte{byte(i + 1)}})
		g.nodes = append(g.nodes, &groupNode{
			g: g, index: i, node: w.AddNode(fmt.Sprintf("n%d", i+1)), reached: make([]time.Duration, n),
			suspected: make([]bool, n),
		})
		g.cut = append(g.cut, make([]bool, n))
	}
	g.detect()
	return g
}

// detect is the failure detector: every 50 ms it reports changes of reachability to the shards.
func (g *group) detect() {
	for _, a := range g.nodes {
		for _, b := range g.nodes {
			if a == b || a.shard == nil {
				continue
			}
			if b.shard != nil && !b.node.Paused() && !g.cut[a.index][b.index] && !g.cut[b.index][a.index] {
				a.reached[b.index] = g.world.Now()
				if a.suspected[b.index] {
					a.suspected[b.index] = false
					a.withShard("heard", func(s *Shard) { s.Heard(int32(b.index + 1)) })
				}
			} else if !a.suspected[b.index] && g.world.Now()-a.reached[b.index] > 400*time.Millisecond {
				a.suspect(b)
			}
		}
	}
	g.world.After(50*time.Millisecond, g.detect)
}

func (n *groupNode) suspect(b *groupNode) {
	n.suspected[b.index] = true
	n.withShard("suspect", func(s *Shard) { s.Suspect(int32(b.index + 1)) })
}

// withShard calls do in a new task of the node, if the node is up.
func (n *groupNode) withShard(name string, do func(*Shard)) {
	if s := n.shard; s != nil {
		n.node.Go(name, func() { do(s) })
	}
}

func (g *group) fail(format string, args ...any) { g.world.Fail(fmt.Errorf(format, args...)) }

// boot starts a node.
func (n *groupNode) boot() {
	n.lives++
	n.checked, n.epochs = [groupPartitions]int64{}, [groupPartitions]int32{}
	for i := range n.suspected {
		n.suspected[i], n.reached[i] = false, n.g.world.Now()
	}
	n.node.Boot(func(h host.Host) {
		if err := n.run(h); err != nil {
			n.g.fail("node %d: %w", n.index+1, err)
		}
	})
}

// crash crashes a node. After a process kill, its peers suspect it at once, because its connections close.
func (n *groupNode) crash(how sim.End) {
	n.node.Crash(how)
	n.shard = nil
	for _, other := range n.g.nodes {
		if how == sim.Kill && other.shard != nil && !other.suspected[n.index] {
			n.g.world.After(time.Millisecond, func() {
				if n.shard == nil && other.shard != nil && !other.suspected[n.index] {
					other.suspect(n)
				}
			})
		}
	}
}

func (n *groupNode) run(h host.Host) error {
	if err := h.Disk.Mkdir(PartitionsDir); err != nil {
		return err
	}
	o := n.g.o.wal
	o.Directory = [16]byte{byte(n.index + 1)}
	w, recovered, err := wal.Open(h, o)
	if err != nil {
		return err
	}
	options := Options{ID: 1, Members: n.g.members}
	if founders := n.g.o.founders; founders > 0 {
		options.ID, options.Members, options.Joins = 0, n.g.members[:founders], n.index >= founders
		if options.Joins {
			options.Members = n.g.members
		}
	}
	own := wal.RecoveredShard{ID: options.ID}
	if len(recovered) > 0 {
		own = recovered[0]
	}
	if n.g.o.large > 0 {
		options.LargeBatch = 500
	}
	options.SnapshotChunk, options.Limits = n.g.o.snapshotChunk, n.g.o.limits
	if n.g.o.level != 0 {
		options.Level = host.NewSnapshot(h.Tasks, &n.g.o.level)
	}
	shared := partition.NewShared(h, partition.Options{
		SmallestChunk: 4 << 10, LargestChunk: 16 << 10, ReferencedByWAL: wal.ExternalFiles(recovered),
		QueueBytes: n.g.o.queueBytes,
		BeforeWrites: func() error {
			for n.writersHang {
				h.Clock.Sleep(10 * time.Millisecond)
			}
			return nil
		},
	})
	options.Replica, options.Preferred, options.Partitions = n.g.members[n.index].Replica, n.g.o.preferred && n.index == 0, shared
	options.Peers, options.MaxLag, options.EntryBytes = &groupPeers{n, n.node.Boots()}, n.g.o.lag, n.g.o.entryBytes
	options.Fail = func(err error) { n.g.fail("node %d: %w", n.index+1, err) }
	if n.g.o.pair != nil {
		options.Pair = n.g.o.pair(n)
	}
	s, err := Start(h, w, options, own, nil)
	if err != nil {
		return err
	}
	n.host, n.shard, n.wal, n.shared = h, s, w, shared
	for i := range groupPartitions {
		s.Configure(groupPartition(i), n.g.o.settings)
	}
	h.Tasks.Go("ticker", func() {
		for {
			h.Clock.Sleep(TickEvery)
			if n.g.over {
				return
			}
			if !s.Status().Quiet {
				s.Tick()
			}
		}
	})
	h.Tasks.Go("auditor", func() {
		for {
			h.Clock.Sleep(20 * time.Millisecond)
			if n.g.over || n.g.o.skipAudit {
				return
			}
			if err := n.audit(); err != nil {
				n.g.fail("node %d: %w", n.index+1, err)
			}
		}
	})
	if n.g.clients != nil {
		n.g.clients(n, h, s)
	}
	h.Tasks.Go("adopter", func() { n.adopt(h, s) })
	if every := n.g.o.checkpointEvery; every > 0 {
		h.Tasks.Go("checkpointer", func() {
			for {
				h.Clock.Sleep(every/2 + time.Duration(h.Random.Uint64("test-checkpoint")%uint64(every)))
				if n.g.over {
					return
				}
				if err := checkpointOne(h, s); err != nil {
					n.g.fail("node %d: checkpoint: %w", n.index+1, err)
				}
			}
		})
	}
	return nil
}

// adopt creates the test partitions if this node leads, and returns once they exist.
func (n *groupNode) adopt(h host.Host, s *Shard) {
	for {
		h.Clock.Sleep(30 * time.Millisecond)
		done := 0
		if n.g.over {
			return
		}
		for i := range groupPartitions {
			if _, ok := s.Held(groupPartition(i)); ok {
				done++
			} else if s.Status().Serving {
				s.Adopt(groupPartition(i), 0).GetUntil(h.Clock.Now().Add(time.Second))
			}
		}
		if done == groupPartitions {
			return
		}
	}
}

// checkpointOne takes a checkpoint of one shard, with the same steps as package store.
func checkpointOne(h host.Host, s *Shard) error {
	capture, _ := s.Capture()
	got := capture.Get()
	if got == nil {
		return nil
	}
	if err := got.Collect(); err != nil {
		return err
	}
	if err := h.Disk.SyncAll(); err != nil {
		return err
	}
	got.Install().Get()
	return nil
}

// audit checks this node's newly visible records: an offset has the same record on all replicas at all times, and
// epochs never decrease. It also checks that at most one node serves per term.
func (n *groupNode) audit() error {
	status := n.shard.Status()
	if status.Serving {
		if other, ok := n.g.served[status.Term]; ok && other != n.index {
			return fmt.Errorf("it serves in term %d, in which node %d served", status.Term, other+1)
		}
		n.g.served[status.Term] = n.index
	}
	for i := range groupPartitions {
		place, ok := n.shard.Held(groupPartition(i))
		if !ok || n == n.g.unaudited || (n.g.unfilled && !place.Log.Whole()) {
			continue
		}
		log := place.Log
		for end := log.View().End; n.checked[i] < end; {
			if err := n.auditSome(i, log); err != nil {
				return fmt.Errorf("partition %d: %w", i, err)
			}
		}
	}
	return nil
}

func (n *groupNode) auditSome(i int, log *partition.Log) error {
	r, err := log.Read(n.checked[i], 64<<10, true)
	if err != nil {
		return err
	}
	defer r.Release()
	b, err := partitiontest.Bytes(r)
	for len(b) > 0 && err == nil {
		var h batch.Header
		if h, err = batch.Parse(b); err != nil {
			return err
		}
		if err = batch.CheckCRC(b[:h.Size()]); err != nil {
			return err
		}
		if h.LeaderEpoch < n.epochs[i] {
			return fmt.Errorf("epoch %d at offset %d follows epoch %d", h.LeaderEpoch, h.BaseOffset, n.epochs[i])
		}
		n.epochs[i] = h.LeaderEpoch
		var records *batch.Records
		if records, err = batch.Read(b[:h.Size()], nil, 1<<20); err != nil {
			return err
		}
		var record batch.Record
		for records.Next(&record) {
			if err := n.g.see(i, record.Offset, visible{string(record.Value), h.LeaderEpoch, r.View.History().At(record.Offset)}); err != nil {
				return err
			}
		}
		n.checked[i] = h.LastOffset() + 1
		b = b[h.Size():]
	}
	return err
}

// see records a visible record, and returns an error if it contradicts an earlier observation.
func (g *group) see(i int, offset int64, v visible) error {
	switch known := int64(len(g.truth[i])); {
	case offset > known:
		return fmt.Errorf("offset %d is visible, and nothing was visible from offset %d on", offset, known)
	case offset == known:
		g.truth[i] = append(g.truth[i], v)
	case g.truth[i][offset] != v:
		was := g.truth[i][offset]
		return fmt.Errorf("offset %d holds %.40q of epoch %d and leadership %x, and elsewhere or before %.40q of epoch %d and leadership %x",
			offset, v.value, v.epoch, v.writer, was.value, was.epoch, was.writer)
	}
	return nil
}

// leader is the node that serves, nil when none does.
func (g *group) leader() *groupNode {
	var found *groupNode
	for _, n := range g.nodes {
		if n.shard != nil && n.shard.status.Load().Serving &&
			(found == nil || n.shard.status.Load().Term > found.shard.status.Load().Term) {
			found = n
		}
	}
	return found
}

// settled returns nil if all nodes are up, in sync, and have applied the leader's entire log.
func (g *group) settled() error {
	leader := g.leader()
	if leader == nil {
		return errors.New("no leader")
	}
	for _, n := range g.nodes {
		if n.shard == nil {
			return fmt.Errorf("node %d is down", n.index+1)
		}
		a, b := n.shard.status.Load(), leader.shard.status.Load()
		if a.Leader != b.Leader || a.Applied != b.Last {
			return fmt.Errorf("node %d has applied %d of %d and follows %d", n.index+1, a.Applied, b.Last, a.Leader)
		}
	}
	if n := len(leader.shard.status.Load().InSync); n != len(g.nodes) {
		return fmt.Errorf("got %d in-sync replicas, want %d", n, len(g.nodes))
	}
	return nil
}

// isolate cuts a node off, or connects it again.
func (g *group) isolate(n *groupNode, cut bool) {
	for i := range g.nodes {
		if i != n.index {
			g.cut[i][n.index], g.cut[n.index][i] = cut, cut
		}
	}
}

// stop shuts all nodes down cleanly, checks them for leaks, and ends the simulation.
func (g *group) stop() {
	g.over = true
	g.world.After(2*time.Second, func() {
		for _, n := range g.nodes {
			n.withShard("stop", func(s *Shard) {
				s.Stop()
				n.shared.Close()
				n.wal.Close()
			})
		}
	})
	g.world.After(8*time.Second, func() {
		for _, n := range g.nodes {
			if leaks := n.node.Leaks(); n.shard != nil && len(leaks) > 0 {
				g.fail("node %d leaked %v", n.index+1, leaks)
			}
		}
		g.world.Stop()
	})
}

// heal ends all faults of the network.
func (g *group) heal() {
	g.lost, g.doubled, g.stripped, g.slow = 0, 0, 0, 2*time.Millisecond
	for i := range g.cut {
		clear(g.cut[i])
	}
}

// refused reports whether an error means that the request never becomes visible.
func refused(e wire.ErrorCode) bool {
	return e != wire.ErrNone && e != wire.ErrRequestTimedOut && e != wire.ErrNotEnoughReplicasAfterAppend
}
