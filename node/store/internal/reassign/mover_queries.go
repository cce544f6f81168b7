package reassign

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"millrace/internal/base/limits"
	"millrace/node/catalog"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/node/store/internal/peercall"
	"millrace/partition"
)

// replicaProgress is the state of one partition on each member of the destination shard. All slices are indexed like
// members.
type replicaProgress struct {
	members []shard.Member
	// responded marks the members that responded, complete those whose log has no holes, and arrived the complete ones
	// that have also applied the final manifest.
	responded, complete, arrived []bool
	// lost marks the members whose directory was declared lost.
	lost []bool
}

// addedComplete reports whether all brokers that the move adds have complete copies. It ignores lost directories, which
// can never complete; another move replaces them.
func (c replicaProgress) addedComplete(move *catalog.Move) bool {
	for i, m := range c.members {
		if !c.complete[i] && !c.lost[i] && !slices.Contains(move.Was, m.Node) {
			return false
		}
	}
	return true
}

func (c replicaProgress) completeNodes() (nodes []int32) {
	for i, m := range c.members {
		if c.complete[i] {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// enough reports whether a move can take its next step. With arrived, the partition must have arrived on a majority.
// Without, a majority and every member that responded must be complete.
func (c replicaProgress) enough(arrived bool) bool {
	n := 0
	for i := range c.members {
		switch {
		case arrived && c.arrived[i], !arrived && c.complete[i]:
			n++
		case c.responded[i] && !arrived:
			return false
		}
	}
	return n > len(c.members)/2
}

// askProgress asks the reachable members of the destination shard for the state of the given partitions. With
// untilArrived, it stops once all have arrived on a majority, so that a slow member does not lengthen the seal.
func (m *mover) askProgress(all []moveStep, untilArrived bool) []replicaProgress {
	if len(all) == 0 {
		return nil
	}
	members := m.to.Members()
	lost := make([]bool, len(members))
	out := make([]replicaProgress, len(all))
	sources := make([]moveQuery, len(all))
	for i, e := range all {
		out[i] = replicaProgress{
			members, make([]bool, len(members)), make([]bool, len(members)), make([]bool, len(members)), lost,
		}
		number := e.move.Number
		if e.action == recovery.ActionFinish {
			// A stray that was reclaimed into its own shard still has the number of the lost move.
			number = e.place.Number
		}
		sources[i] = moveQuery{ID: e.id, Number: number}
		if e.copy != nil {
			sources[i].have = e.copy.holeEnd
		}
	}
	const kind = peercall.ProgressAt
	request := encodeQueriesOf(kind, m.to.ID(), sources)
	image := m.Node.Catalog()
	own := max(slices.IndexFunc(members, func(member shard.Member) bool { return member.Node == m.Self }), 0)
	for n := range members {
		if untilArrived && !slices.ContainsFunc(out, func(c replicaProgress) bool { return !c.enough(true) }) {
			break
		}
		at := (own + n) % len(members)
		member := members[at]
		_, lost[at] = image.Gone.Get(member.Directory)
		if lost[at] || !m.Node.Alive(member.Node) {
			continue
		}
		response, err := m.Peers.Call(member.Node, kind, request, m.Peers.Deadline(CallTimeout))
		if err != nil {
			continue
		}
		if b := response.Bytes(); len(b) == 2*len(all) {
			for i := range all {
				stage, whole := shard.Stage(b[2*i]), b[2*i+1] == 1
				out[i].responded[at], out[i].complete[at] = true, whole
				out[i].arrived[at] = whole && (stage == shard.Arrived || stage == shard.Open)
			}
		}
		response.Release()
	}
	return out
}

// askSource asks the common source shard of some partitions about them, and returns those that can continue, with
// their source set. With askSeal, these are sealed.
func (m *mover) askSource(all []moveStep, asks sourceRequests) (viewed []moveStep) {
	if len(all) == 0 {
		return nil
	}
	for _, e := range all {
		if asks&askSeal != 0 && e.copy.sealedAt == 0 {
			e.copy.sealedAt = m.Host.Clock.Now()
		}
	}
	var cancel catalog.CancelMoves
	for i, v := range m.fetchViews(all, asks) {
		e := all[i]
		e.source = &v
		if v.Stage == shard.Expected {
			e.copy.sealedAt = 0
		} else if v.Stage == shard.Sealed {
			since := m.Host.Clock.Now().Add(-v.sealedFor)
			e.copy.sealedAt = min(cmp.Or(e.copy.sealedAt, since), since)
		}
		switch {
		case v.Stage == shard.Open:
		case v.LeaderEpoch > catalog.MaxMovableEpoch:
			m.warnExhausted(e.id)
			if catalog.Cancellable(m.Node.Catalog(), e.move) {
				cancel.Partitions = append(cancel.Partitions, e.id)
			}
		case v.Stage == shard.Sealed || asks&askSeal == 0:
			viewed = append(viewed, e)
		}
	}
	if len(cancel.Partitions) > 0 {
		m.change(cancel)
	}
	return viewed
}

// fetchViews makes the call of askSource. It returns nil if that fails.
func (m *mover) fetchViews(all []moveStep, asks sourceRequests) []sourceView {
	from := all[0].from
	node, known := m.SourceNode(from)
	if !known {
		return nil
	}
	kind, timeout := uint8(peercall.Capture), CallTimeout
	queries := make([]moveQuery, len(all))
	for i, e := range all {
		queries[i] = moveQuery{Numbered: e.numbered(), asks: asks, have: m.end(partitionOf(e.id)), version: e.copy.version}
		if asks&omitLag != 0 {
			queries[i].asks, queries[i].have = asks&^omitLag, math.MaxInt64
		}
		if e.move.Truncation != nil { // the source rewrites all producers
			timeout = transferTimeout
		}
	}
	response, err := m.Peers.Call(node, kind, encodeQueriesOf(kind, from, queries), m.Peers.Deadline(timeout))
	if err != nil {
		return nil
	}
	encoded := bytes.Clone(response.Bytes()) // the manifests refer to it
	response.Release()
	var views []sourceView
	if kind == peercall.Source {
		views, err = m.viewsOfSeals(all, encoded)
	} else {
		views, err = decodeViews(encoded, len(all))
	}
	if err != nil {
		m.Host.Log.Warn("cannot decode the reassignment response of the source shard", "shard", from, "error", err)
		return nil
	}
	return views
}

// viewsOfSeals decodes the response of peercall.Source. That has no sizes, so the lag is estimated from the last read.
func (m *mover) viewsOfSeals(all []moveStep, encoded []byte) ([]sourceView, error) {
	seals, err := decodeSeals(encoded, len(all))
	views := make([]sourceView, len(seals))
	for i, seal := range seals {
		if t := all[i].move.Truncation; t != nil && seal.Stage != shard.Open {
			if err := seal.Manifest.Truncate(truncationOf(t)); err != nil {
				return nil, err
			}
		}
		offsets := min(max(seal.Manifest.End-m.end(partitionOf(all[i].id)), 0), math.MaxInt32)
		offsetBytes := cmp.Or(all[i].copy.offsetBytes, int64(limits.TailBytes.On(m.Host))+1)
		views[i] = sourceView{Seal: seal, lag: offsets * offsetBytes, stateBytes: int64(len(seal.Manifest.Producers))}
	}
	return views, err
}

func truncationOf(t *catalog.Truncation) partition.Truncation {
	out := partition.Truncation{End: t.End}
	for _, o := range t.Open {
		out.Open = append(out.Open, partition.ProducerState{ID: o.ProducerID, Epoch: o.Epoch, TransactionStart: o.First})
	}
	return out
}
