package store

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/ordered"
	locks "millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/peercall"
	"millrace/partition"
)

// Before an automatic replacement, each remaining replica confirms for itself that it has everything that its shard has
// committed. It completes a read index, which needs a leader with a quorum, and finds no holes in its partitions. The ISR
// would be weaker evidence: it is an earlier announcement, and can list a replica that has yet to report its holes.

// confirmTimeout is how long a broker waits for the read indexes of its shards.
const confirmTimeout = 2 * time.Second

// confirmRequest is the JSON request of peercall.Confirm. It concerns the catalog, and the shards that have a replica on Node.
type confirmRequest struct {
	Node int32 `json:"node"`
}

// confirmation is the JSON response to a confirmRequest.
type confirmation struct {
	// Directory is the responding broker's.
	Directory string `json:"directory"`
	// Reachable is set if that broker is connected to the request's node.
	Reachable bool `json:"reachable,omitempty"`
	// Complete are the sorted ids of the shards of which it has all committed entries and records.
	Complete []uint64 `json:"complete"`
}

// has reports whether the replica of a shard in a directory has confirmed.
func (c confirmation) has(shard uint64, directory catalog.ID) bool {
	_, complete := slices.BinarySearch(c.Complete, shard)
	return complete && c.Directory == directory.String()
}

// checkRedundancy returns an obstacle unless a majority of the voters, and of each shard with a replica in the directory
// of old, is complete without it. Every acknowledged record then has as many copies as its acknowledgement promised.
func (r *replacements) checkRedundancy(image *catalog.Image, old *catalog.Broker) string {
	s := r.set
	shards := recovery.ShardsOn(image, old)
	if i := slices.IndexFunc(shards, func(owner recovery.OwningShard) bool { return len(owner.Members) == 1 }); i >= 0 {
		return fmt.Sprintf("the only replica of %s is in the old data directory", shards[i].Example)
	}
	var others []int32
	for _, b := range image.Brokers.All {
		if b.Node != old.Node && s.Alive(b.Node) {
			others = append(others, b.Node)
		}
	}
	confirmed := r.confirmations(others, old.Node)
	if slices.ContainsFunc(others, func(node int32) bool { return confirmed[node].Reachable }) {
		return stillReachable(old.Node)
	}
	quorum := &catalog.Shard{Members: s.cluster.voters(s.cluster.self.Load())}
	metadata := recovery.OwningShard{Shard: quorum, Example: "the cluster metadata"}
	for _, owner := range slices.Concat([]recovery.OwningShard{metadata}, shards) {
		var complete []catalog.Member
		for _, m := range owner.Members {
			if confirmed[m.Node].has(owner.ID, m.Directory) {
				complete = append(complete, m)
			}
		}
		if !owner.Suffice(complete) {
			return fmt.Sprintf("%s needs %d replicas in sync without the old data directory, and has %d; its replicas are on brokers %s",
				owner.Example, len(owner.Members)/2+1, len(complete), catalog.ListNodes(catalog.NodesOf(owner.Members)))
		}
	}
	return ""
}

// confirmations asks brokers concurrently about the shards of a node. The result lacks those that do not respond. Do not
// iterate over it: map order is not deterministic.
func (r *replacements) confirmations(brokers []int32, about int32) map[int32]confirmation {
	s := r.set
	request, _ := json.Marshal(confirmRequest{about}) // it is a plain struct
	responses := make([]confirmation, len(brokers))
	_ = locks.NewGroup(s.host).Each("replacement-check", len(brokers), len(brokers), func(i int) error {
		if brokers[i] == s.o.Node {
			responses[i] = r.confirm(about)
		} else if a, err := callJSON[confirmation](s.peers, brokers[i], peercall.Confirm, request, s.peers.Deadline(2*confirmTimeout)); err == nil {
			responses[i] = a
		}
		return nil
	})
	all := make(map[int32]confirmation, len(brokers))
	for i, node := range brokers {
		all[node] = responses[i]
	}
	return all
}

func (h handler) serveConfirm(request []byte) ([]byte, error) {
	var q confirmRequest
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, fmt.Errorf("decode confirmation request: %w", err)
	}
	return json.Marshal(h.set.replacements.confirm(q.Node))
}

// confirm checks the local replicas of the catalog, and of the shards that also have a replica on a node.
func (r *replacements) confirm(node int32) confirmation {
	s := r.set
	_, reachable := s.cluster.view.Load().alive.Get(ordered.Int(node))
	out := confirmation{Directory: s.cluster.self.Load().Directory.String(), Reachable: reachable}
	deadline := s.peers.Deadline(confirmTimeout)
	if _, started := s.shards.Load().Get(0); !started {
		return out
	}
	image, code := s.ReadCatalog(deadline)
	if code != wire.ErrNone {
		return out
	}
	var ids []uint64
	var reads []*shard.Pending
	for id, local := range s.shards.Load().All {
		if id != 0 && slices.Contains(memberNodes(local), node) {
			ids, reads = append(ids, uint64(id)), append(reads, local.ReadIndex())
		}
	}
	current := []uint64{0}
	for i, read := range reads {
		if result, ok := background.AwaitUntil(s.tasks, read, deadline); ok && result.Error == wire.ErrNone {
			current = append(current, ids[i])
		}
	}
	if s.Disk().Stalled {
		return out // a leader applies entries before its own write has completed
	}
	incomplete := s.incompleteShards(image)
	out.Complete = slices.DeleteFunc(current, func(id uint64) bool { return incomplete[id] })
	return out
}

// incompleteShards marks the local shards that lack a partition that they own, or records of it.
func (s *Set) incompleteShards(image *catalog.Image) map[uint64]bool {
	incomplete, shards := map[uint64]bool{}, s.shards.Load()
	for t := range s.LocalTopics(image).Stored {
		for i, p := range t.Partitions {
			local, hosted := shards.Get(ordered.Int(p.Shard))
			if !hosted || p.Unborn {
				continue
			}
			place, held := local.Held(partition.ID{Topic: t.ID, Index: int32(i)})
			if !held || place.Comes() || !place.Complete() {
				incomplete[p.Shard] = true
			}
		}
	}
	return incomplete
}
