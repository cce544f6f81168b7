package catalog

import (
	"cmp"
	"slices"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/net/wire"
)

// AdmitBroker admits a broker with an empty data directory to the cluster, before it registers, and assigns
// its catalog replica number. It is idempotent for the same directory.
type AdmitBroker struct {
	// Node is the requested node ID; -1 assigns one that was never used.
	Node      int32
	Directory ID
	// Peer is the broker's inter-broker address.
	Peer string
}

// LoseDirectory declares a broker's data directory permanently lost, so that it can never rejoin the cluster.
// The broker can return with a new directory.
type LoseDirectory struct {
	Node      int32
	Directory ID
}

func (AdmitBroker) kind() byte   { return kindAdmitBroker }
func (LoseDirectory) kind() byte { return kindLoseDirectory }

func (c AdmitBroker) put(w *writer) {
	w.int(int64(c.Node))
	w.id(c.Directory)
	w.string(c.Peer)
}

func (c LoseDirectory) put(w *writer) {
	w.int(int64(c.Node))
	w.id(c.Directory)
}

func getMembershipCommand(kind byte, r *reader) Command {
	node, directory := r.Int32(), r.ID()
	switch kind {
	case kindAdmitBroker:
		return AdmitBroker{Node: node, Directory: directory, Peer: r.string()}
	case kindReplaceDirectory:
		return ReplaceDirectory{LoseDirectory{node, directory}, r.Unsigned()}
	}
	return LoseDirectory{node, directory}
}

// admit decides an AdmitBroker.
func (c AdmitBroker) admit(i *Image) Result {
	if result := givenUp(i, c.Directory); result.Error != wire.ErrNone {
		return result
	}
	node := c.Node
	at := slices.IndexFunc(i.Controllers, func(m Member) bool { return m.Directory == c.Directory })
	switch {
	case at >= 0 && (node < 0 || node == i.Controllers[at].Node): // an earlier try, which may have listened elsewhere
		node = i.Controllers[at].Node
	case at >= 0:
		return refuse(wire.ErrDuplicateBrokerRegistration, "data directory %s belongs to node %d", c.Directory, i.Controllers[at].Node)
	case node < 0:
		node = unusedNode(i)
	}
	was, known := i.Broker(node)
	if known && was.Directory != c.Directory {
		if _, gone := i.Gone.Get(was.Directory); !gone {
			return refuse(wire.ErrDuplicateBrokerRegistration, "node %d is already registered as a broker with data directory %s, but has another one, %s",
				node, was.Directory, c.Directory)
		}
		known = false
	}
	if at < 0 {
		generation := uint32(1)
		for _, other := range i.Gone.All {
			if other == node {
				generation++
			}
		}
		i.Controllers = append(slices.Clone(i.Controllers), Member{Node: node, Directory: c.Directory, Replica: i.NextReplica, Generation: generation})
		slices.SortFunc(i.Controllers, func(a, b Member) int { return cmp.Compare(a.Node, b.Node) })
		i.NextReplica++
	}
	b := &Broker{Node: node, Epoch: int64(i.Index), Directory: c.Directory, Lanes: 1, Fenced: true}
	if known {
		copied := *was
		b = &copied
	}
	b.Peer = c.Peer
	i.Brokers = i.Brokers.Set(ordered.Int(node), b)
	return Result{BrokerEpoch: b.Epoch}
}

// givenUp refuses a data directory that is gone for good.
func givenUp(i *Image, directory ID) Result {
	if node, gone := i.Gone.Get(directory); gone {
		return refuse(wire.ErrDuplicateBrokerRegistration, GivenUp, directory, node)
	}
	return Result{}
}

// GivenUp is the format of the error for a lost directory and its node. Older peers recognize its text, so it must
// not change.
const GivenUp = "data directory %s of node %d was given up and never belongs to the cluster again: " +
	"start with an empty one"

// unusedNode is a node id that no broker has ever had.
func unusedNode(i *Image) int32 {
	next := int32(1)
	for node := range i.Brokers.All {
		next = max(next, int32(node)+1)
	}
	for _, m := range i.Controllers {
		next = max(next, m.Node+1)
	}
	for _, node := range i.Gone.All {
		next = max(next, node+1)
	}
	return next
}

// lose decides a LoseDirectory.
func (c LoseDirectory) lose(i *Image) Result {
	if _, gone := i.Gone.Get(c.Directory); gone { // an earlier try
		return Result{}
	}
	b, ok := i.Broker(c.Node)
	switch {
	case !ok:
		return refuse(wire.ErrBrokerIdNotRegistered, "broker %d is not registered", c.Node)
	case b.Directory != c.Directory:
		return refuse(wire.ErrInvalidRequest, "the data directory of broker %d is %s, not %s", c.Node, b.Directory, c.Directory)
	case !b.Fenced:
		return refuse(wire.ErrInvalidRequest, "broker %d is alive: stop it first, and retry once it is fenced", c.Node)
	}
	i.Gone = i.Gone.Set(b.Directory, b.Node)
	i.Controllers = slices.DeleteFunc(slices.Clone(i.Controllers), func(m Member) bool { return m.Directory == b.Directory })
	return Result{}
}

// Holds counts the partitions that have a replica on a broker or are being reassigned to it.
func Holds(i *Image, node int32) int { return Holdings(i)[node] }

// Holdings is Holds for all brokers, in one pass over the partitions.
func Holdings(i *Image) map[int32]int {
	counts := map[int32]int{}
	for t := range i.StoredTopics {
		for _, p := range t.Partitions {
			for _, node := range p.Replicas {
				counts[node]++
			}
		}
	}
	for _, m := range i.Moves.All {
		for _, node := range m.Replicas {
			if !m.Decided && !slices.Contains(m.Was, node) {
				counts[node]++
			}
		}
	}
	return counts
}

// needed refuses to forget a broker that has replicas, from level 4 on, when they can be moved.
func needed(i *Image, b *Broker) Result {
	if i.placed.broker(b.Node).sets.Len() == 0 { // it is in no shard, so the scan would find nothing
		return Result{}
	}
	if n := Holds(i, b.Node); n > 0 && i.Level() >= level.Four {
		result := refuse(wire.ErrInvalidRequest, "broker %d still has replicas of %d partitions: reassign them to other brokers first", b.Node, n)
		if i.Deleted.Len() > 0 {
			result.Message += "; deleted topics count until they are purged, and move when the broker is drained"
		}
		return result
	}
	return Result{}
}
