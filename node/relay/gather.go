package relay

import (
	"bytes"
	"cmp"
	"slices"

	"millrace/internal/base/tasks"
	"millrace/node/host"
	"millrace/wal"
)

// Watcher is told when the outcome of its tickets is known. Uploaded must not block.
type Watcher interface{ Uploaded() }

// Outcome is the state of a Ticket.
type Outcome uint8

// Unless the outcome is Pending or Stored, the payload must take the link.
const (
	Pending Outcome = iota
	Stored
	// Skipped: the payload's object or section was too small to pay for its requests, or its upload alone has failed.
	Skipped
	// Failed: the upload has failed or timed out, and the routes are closed.
	Failed
)

// Ticket is a payload's place in an object.
type Ticket struct {
	// Payload is a copy of the bytes, which must not be modified. Resending from it needs no disk, which may be stalled.
	Payload []byte

	object   *object
	section  *section
	position int
}

// Covers reports whether the payload is meant for a follower.
func (t *Ticket) Covers(node int32) bool { return slices.Contains(t.section.nodes, node) }

// Reference returns the outcome and, if that is Stored, what a follower passes to Relay.Fetch.
func (t *Ticket) Reference() ([]byte, Outcome) {
	outcome, _ := t.object.outcome.Try()
	if outcome != Stored {
		return nil, outcome
	}
	id := cmp.Or(t.section.mergedInto, t.section).id
	if id.size == 0 {
		return nil, Skipped
	}
	return reference{id, t.section.offset + t.position, len(t.Payload)}.encode(), Stored
}

// object is an object in progress. Until it is detached, Relay.sending guards it. Afterwards it belongs to its task, and
// tickets may read its sections once the outcome is set.
type object struct {
	bytes    int
	sections []*section
	watchers []Watcher
	detached *host.Future[struct{}]
	outcome  *host.Future[Outcome]
}

// section is the payloads of an object that go to the same followers.
type section struct {
	nodes  []int32
	pieces [][]byte
	bytes  int
	// id stays zero if the section is left out of the object.
	id sectionID
	// mergedInto, if not nil, has the payloads from offset on.
	mergedInto *section
	offset     int
}

// Offer asks for a payload to reach some followers through the bucket. It returns nil if all of them must get it over the
// link. It waits for no request, and does not retain its arguments.
func (r *Relay) Offer(p wal.Payload, nodes []int32, w Watcher) (ticket *Ticket) {
	now := r.host.Clock.Now()
	if r.tasks.Stopped() {
		return nil
	}
	refusal := r.o.Allowed()
	r.sending.Do(func() {
		heavy := r.traffic.observe(p.Size()*len(nodes), now)
		if !r.traffic.rising() {
			return
		}
		nodes = r.openRoutes(nodes, refusal, now)
		if !heavy || len(nodes) == 0 || !r.makeRoom(p.Size()) {
			return
		}
		// A part of the payload may pin a much larger request, so it is copied.
		ticket = r.open.add(bytes.Join(p.Parts, nil), nodes, w)
		if r.open.bytes >= r.o.ObjectBytes {
			r.detach(r.open)
		}
	})
	return ticket
}

// makeRoom reserves memory for a payload and its encrypted copy, and opens an object if there is none.
func (r *Relay) makeRoom(size int) bool {
	if !r.reserve(r.stats.UploadMemory, 2*size) {
		return false
	}
	if r.open != nil {
		return true
	}
	o := &object{detached: host.NewFuture[struct{}](r.host.Tasks), outcome: host.NewFuture[Outcome](r.host.Tasks)}
	if !r.tasks.Go("relay.upload", func() { r.complete(o) }) {
		r.stats.UploadMemory.Add(-2 * int64(size))
		return false
	}
	r.open = o
	return true
}

func (r *Relay) detach(o *object) {
	if r.open == o {
		r.open = nil
		o.detached.Set(struct{}{})
	}
}

func (o *object) add(payload []byte, nodes []int32, w Watcher) *Ticket {
	i := slices.IndexFunc(o.sections, func(s *section) bool { return slices.Equal(s.nodes, nodes) })
	if i < 0 {
		i = len(o.sections)
		o.sections = append(o.sections, &section{nodes: nodes})
	}
	s := o.sections[i]
	ticket := &Ticket{Payload: payload, object: o, section: s, position: s.bytes}
	s.pieces = append(s.pieces, payload)
	s.bytes += len(payload)
	o.bytes += len(payload)
	if !slices.Contains(o.watchers, w) {
		o.watchers = append(o.watchers, w)
	}
	return ticket
}

// complete is the task of an object: it waits for more payloads, uploads them, and publishes the outcome.
func (r *Relay) complete(o *object) {
	tasks.Await(r.tasks, o.detached, r.o.Linger)
	var paying []*section
	r.sending.Do(func() {
		r.detach(o)
		paying = r.paying(o.sections)
		r.traffic.sealed(len(paying) > 0, r.host.Clock.Now())
	})
	if o.bytes < r.o.ObjectBytes { // a full object has few GETs per byte, and its readers no memory to spare
		paying = mergeSections(paying)
	}
	name, data, err := r.encrypt(paying)
	for _, s := range o.sections {
		s.pieces = nil
	}
	r.stats.UploadMemory.Add(int64(len(data) - 2*o.bytes))
	outcome := Skipped
	if err == nil && len(paying) > 0 {
		outcome, err = Stored, r.upload(name, data)
	}
	if err != nil {
		outcome = r.uploadFailed(err)
	}
	o.outcome.Set(outcome)
	for _, w := range o.watchers {
		w.Uploaded()
	}
}

// paying returns the sections that save more than their GETs cost, or none if together they do not pay for the PUT.
func (r *Relay) paying(all []*section) (paying []*section) {
	saved := 0
	for _, s := range all {
		if gain := s.bytes - r.o.PutCost/getsPerPut; gain > 0 {
			saved += gain * len(s.nodes)
			paying = append(paying, s)
		}
	}
	if saved < r.o.PutCost {
		return nil
	}
	return paying
}

// mergeSections appends each section to a larger one that all its followers read anyway, which saves their GETs. That is the
// case of a mixed shard beside those in bucket. It returns the remaining sections.
func mergeSections(all []*section) (kept []*section) {
	slices.SortStableFunc(all, func(a, b *section) int { return cmp.Compare(b.bytes, a.bytes) })
	for _, s := range all {
		i := slices.IndexFunc(kept, func(larger *section) bool { return larger.readBy(s.nodes) })
		if i < 0 {
			kept = append(kept, s)
			continue
		}
		into := kept[i]
		s.mergedInto, s.offset = into, into.bytes
		into.pieces = append(into.pieces, s.pieces...)
		into.bytes += s.bytes
	}
	return kept
}

func (s *section) readBy(nodes []int32) bool {
	return !slices.ContainsFunc(nodes, func(node int32) bool { return !slices.Contains(s.nodes, node) })
}
