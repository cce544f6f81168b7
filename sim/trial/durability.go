package trial

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"millrace/node/host"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// An acks=all response promises that the records survive even if all brokers lose power at that instant. Whenever a
// broker sends such a response, the durability checker inspects what is durable on the disks. The inspection only
// reads, and does not affect the trace.

// requestID identifies a request by its client's address and its correlation id.
type requestID struct {
	from        string
	correlation int32
}

// durabilityChecker checks that acknowledged batches are durable on a majority of their replicas.
type durabilityChecker struct {
	trial *trial
	nodes []*diskInspector
	// inFlight holds the produce requests without a response. inspections holds the state of the disks when each recent
	// response was sent.
	inFlight    map[requestID]bool
	inspections map[requestID]*inspection
	order       []requestID // keys of inspections, oldest first
	last        *inspection
	number      int
	// acked lists the batches acknowledged with acks=all. checked counts those that the last inspection has verified.
	acked   map[*partitionLog][]*client.Batch
	checked map[*partitionLog]int
	// onInspection, if not nil, is called with every inspection.
	onInspection func(t *trial, x *inspection)
	// externalTails counts, for coverage, how often a partition's last batch in the WAL had its payload in a segment.
	externalTails int
	// compared counts the acknowledgements at which the disks were inspected.
	compared int
}

// inspection is the data that would survive a power failure of all brokers at one instant.
type inspection struct {
	number int
	logs   []*partitionLog
	owners []owningShard   // parallel to logs
	nodes  [][]replicaView // indexed by broker, then parallel to logs
}

// replicaView is the durable data of one partition on one broker, as of one inspection.
type replicaView struct {
	node string
	// The durableLog is shared with later inspections. Only its batches with since <= inspection belong to this view.
	*durableLog
	inspection int
	// excused is set if an injected fault may have destroyed the replica's data. It then counts as having every batch.
	excused bool
}

// maxInspections is how many inspections are kept for responses that have not reached their clients yet.
const maxInspections = 32

func newDurabilityChecker(t *trial, onInspection func(*trial, *inspection)) *durabilityChecker {
	return &durabilityChecker{
		trial:        t,
		onInspection: onInspection,
		inFlight:     make(map[requestID]bool),
		inspections:  make(map[requestID]*inspection),
		acked:        make(map[*partitionLog][]*client.Batch),
		checked:      make(map[*partitionLog]int),
	}
}

// produceHook returns the callback that registers an actor's produce requests, or nil for a producer without acks=all.
func (o *durabilityChecker) produceHook(a ActorPlan) func(from string, correlation int32) {
	if a.Kind == "producer" && a.Acks != -1 {
		return nil
	}
	return func(from string, correlation int32) { o.inFlight[requestID{from, correlation}] = true }
}

// onSend is called whenever a node sends bytes. If they are the response to a registered produce request, it inspects
// the disks, unless trial.majorityLost is set.
func (o *durabilityChecker) onSend(to string, parts []host.Part) {
	if len(o.inFlight) == 0 || len(parts) == 0 || len(parts[0].Bytes) < 8 {
		return
	}
	// A response starts with its size and its correlation id, four bytes each.
	id := requestID{to, int32(binary.BigEndian.Uint32(parts[0].Bytes[4:]))}
	if !o.inFlight[id] {
		return
	}
	delete(o.inFlight, id)
	if o.trial.majorityLost {
		return
	}
	o.compared++
	all := o.inspect()
	o.checkAcknowledged(all)
	o.inspections[id], o.order = all, append(o.order, id)
	if len(o.order) > maxInspections {
		delete(o.inspections, o.order[0])
		o.order = o.order[1:]
	}
}

// checkAcknowledged checks that all previously acknowledged batches are durable in an inspection. If a partition has
// only grown since the last inspection, only the newly acknowledged batches are checked. It skips batches that
// DeleteRecords may have deleted.
func (o *durabilityChecker) checkAcknowledged(all *inspection) {
	for i, l := range all.logs {
		batches := o.acked[l]
		if o.last != nil && all.extends(o.last, i) {
			batches = batches[o.checked[l]:]
		}
		o.checked[l] = len(o.acked[l])
		for _, b := range batches {
			if b.Offset >= l.maxStart {
				o.check(l, b, all, "acknowledged before")
			}
		}
	}
	o.last = all
}

// extends reports whether partition i certainly still has all durable data that it had in an earlier inspection.
func (x *inspection) extends(earlier *inspection, i int) bool {
	if i >= len(earlier.logs) || earlier.logs[i] != x.logs[i] || len(earlier.nodes) < len(x.nodes) {
		return false
	}
	if x.owners[i].holder != earlier.owners[i].holder {
		return false // other replicas must have the batches now
	}
	for n := range x.nodes {
		now, previous := &x.nodes[n][i], &earlier.nodes[n][i]
		if now.durableLog != previous.durableLog || now.excused != previous.excused {
			return false
		}
	}
	return true
}

// finished records a batch whose acks=all response has reached the client, and checks it against the inspection made
// when that response was sent, if that is still kept and l belongs to trial.topics.
func (o *durabilityChecker) finished(l *partitionLog, b *client.Batch) {
	o.acked[l] = append(o.acked[l], b)
	if all, ok := o.inspections[requestID{b.Local, b.Correlation}]; ok && slices.Contains(o.trial.partitions(), l) {
		o.check(l, b, all, "acknowledged at that instant")
	}
}

// check fails the run unless a batch is durable on a majority of its replicas, or trial.offDisks is true for it. A
// replica also counts if it is excused, or if its log starts after the batch's base offset.
func (o *durabilityChecker) check(l *partitionLog, b *client.Batch, all *inspection, when string) {
	crc, known := b.CRC()
	// With LogAppendTime the broker rewrites the timestamp, which changes the CRC.
	known = known && !l.topic.plan.AppendTime
	have, excused, replicas := 0, 0, int(l.topic.plan.Replicas)
	i, nodes := slices.Index(all.logs, l), all.nodes
	if i < 0 {
		nodes = nil // the partition was unknown at the time of the inspection
	} else if all.owners[i].replicas > 0 {
		replicas = o.expectedReplicas(l, all.owners[i].replicas)
	}
	onHolder := false
	for n, node := range nodes {
		r := &node[i]
		end := b.Offset + int64(len(b.Records))
		k, found := r.at(b.Offset)
		matches := found && k.next == end && (!known || k.crc == crc)
		if matches || r.copied(b.Offset, end) || b.Offset < r.start {
			have++
		} else if r.excused && !o.lostBefore(n, b) {
			excused++
		} else {
			continue
		}
		onHolder = onHolder || all.owners[i].holder == n+1
	}
	durable := have > replicas/2 || o.trial.offDisks(l, b.Offset)
	if o.trial.exempt(checks.ExemptGrantHolder, !durable && onHolder && !l.topic.plan.needsTwoCopies()) {
		return
	}
	if o.trial.exempt(checks.ExemptFaultyDisk, !durable && have+excused > replicas/2) || durable {
		return
	}
	var text strings.Builder
	for _, node := range nodes {
		fmt.Fprintf(&text, "\n  %s", node[i].describe(b.Offset))
	}
	id, _ := parseValue(b.Records[0].Value)
	o.trial.violate(checks.D2,
		"%v: offsets %d to %d (record %v and %d more), %s with acks=all, would survive on %d of %d replicas if all nodes lost power now:%s",
		l, b.Offset, b.Offset+int64(len(b.Records))-1, id, len(b.Records)-1, when, have, replicas, text.String())
}

// needsTwoCopies reports whether the topic is created with a min.insync.replicas above 1.
func (p *TopicPlan) needsTwoCopies() bool {
	i := slices.Index(p.Configs, "min.insync.replicas")
	return i >= 0 && p.Configs[i+1] != "1"
}

// expectedReplicas returns the replication factor of which a majority must have a batch. actual, the size of the
// partition's shard, only selects among the factors that clients have requested.
func (o *durabilityChecker) expectedReplicas(l *partitionLog, actual int) int {
	t := o.trial
	factors := t.oracle.requestedFactors(l)
	requested := slices.Contains(factors, actual)
	if t.exempt(checks.ExemptLoneSurvivor, !requested && t.oracle.lostHalf(l)) || requested {
		return actual
	}
	return slices.Max(factors)
}

// lostBefore reports whether the nth broker was lost for good before a batch was sent, and so never had a copy.
func (o *durabilityChecker) lostBefore(n int, b *client.Batch) bool {
	since := o.nodes[n].lostSince
	id, _ := parseValue(b.Records[0].Value)
	return since > 0 && since <= o.trial.oracle.values[id].inspections
}

// at returns the durable batch with the given base offset.
func (r *replicaView) at(offset int64) (durableBatch, bool) {
	k, ok := r.batches[offset]
	return k, ok && k.since <= r.inspection
}

// copied reports whether a reassignment has durably copied offsets [from, to) from another shard.
func (r *replicaView) copied(from, to int64) bool {
	return slices.ContainsFunc(r.copies, func(c copiedRange) bool {
		return c.since <= r.inspection && c.from <= from && to <= c.to
	})
}

// describe lists the replica's durable offsets, and the batch at offset, for a failure message.
func (r *replicaView) describe(offset int64) string {
	bases := make([]int64, 0, len(r.batches))
	for base := range r.batches { //host:ordered sorted below
		if _, there := r.at(base); there {
			bases = append(bases, base)
		}
	}
	slices.Sort(bases)
	var spans []string
	for i := 0; i < len(bases); {
		from, first := bases[i], r.batches[bases[i]]
		next := first.next
		for i++; i < len(bases) && bases[i] == next && r.batches[next].wal == first.wal; i++ {
			next = r.batches[next].next
		}
		where := "segments"
		if first.wal {
			where = "write-ahead log"
		}
		spans = append(spans, fmt.Sprintf("%s (%s)", describeOffsets(from, next), where))
	}
	for _, c := range r.copies {
		spans = append(spans, fmt.Sprintf("%s (from another shard)", describeOffsets(c.from, c.to)))
	}
	text := "nothing"
	if spans != nil {
		text = strings.Join(spans, ", ")
	}
	if r.start > 0 {
		text += fmt.Sprintf("; log start %d", r.start)
	}
	if k, ok := r.at(offset); ok {
		text += fmt.Sprintf("; at %d a batch of %d records with checksum %08x", offset, k.next-offset, k.crc)
	}
	if r.excused {
		text += "; corrupted or lost by a fault"
	}
	return r.node + ": " + text
}

// inspect returns what would survive a power failure of all brokers now. It also runs checkSingleOwner.
func (o *durabilityChecker) inspect() *inspection {
	t := o.trial
	for _, b := range t.brokers[len(o.nodes):] {
		o.nodes = append(o.nodes, b.newDiskInspector())
	}
	o.number++
	x := &inspection{number: o.number, logs: t.partitions()}
	x.owners = t.oracle.shards.owners(x.logs)
	for _, n := range o.nodes {
		x.nodes = append(x.nodes, n.inspect(x.logs, x.owners, x.number))
	}
	t.oracle.shards.checkSingleOwner(o.nodes)
	if o.onInspection != nil {
		o.onInspection(t, x)
	}
	return x
}
