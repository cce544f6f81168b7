package hosted

import (
	"math"
	"testing"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/partition/partitiontest"
	"millrace/sim"
	"millrace/wal"
)

// fakeReplica hosts partitions without Raft, a WAL or another task. A test decides when requests are proposed, and when
// their entries commit or are lost. It starts as the serving leader of a shard with one replica.
type fakeReplica struct {
	*Handle
	t          testing.TB
	partitions *Partitions
	admitter   *Admitter
	state      ReplicaState
	quorum     Quorum
	// proposed are the entries after the applied one. refusals wait for the confirmation of the leadership.
	proposed []*Proposal
	refusals []Refusal
}

// first and second are the partitions that a fakeReplica starts with.
var first, second = partition.ID{Topic: [16]byte{1}}, partition.ID{Topic: [16]byte{1}, Index: 1}

// inReplica runs a test on a simulated node.
func inReplica(t testing.TB, test func(r *fakeReplica)) {
	t.Helper()
	w := sim.New(1, sim.Options{})
	defer w.Close()
	w.AddNode("n").Boot(func(h host.Host) {
		defer w.Stop()
		if err := h.Disk.Mkdir(entry.PartitionsDir); err != nil {
			w.Fail(err)
			return
		}
		r := &fakeReplica{
			t: t, state: ReplicaState{Term: 1, Leading: true, Serving: true},
			quorum: Quorum{Members: 1, InSync: 1, Majority: 1},
		}
		o := &Options{
			Partitions: partition.NewShared(h, partition.Options{}),
			Space:      host.NewSnapshot(h.Tasks, &Space{Produce: true, Coordinate: true, Grow: true}),
		}
		o.SetDefaults(h)
		r.partitions, r.admitter = New(Environment{
			Host: h, Replica: r, Inbox: r, Metrics: new(NewMetrics(h.Tasks)),
			Inflight: NewInflightBytes(math.MaxInt32, host.NewCounter(h.Tasks)),
		}, o)
		r.Handle = r.partitions.Handle()
		r.do(r.Adopt(first, -1))
		r.do(r.Adopt(second, -1))
		test(r)
	})
	if err := w.Run(); err != nil {
		t.Error(err)
	}
}

func (r *fakeReplica) State() ReplicaState            { return r.state }
func (r *fakeReplica) Quorum() Quorum                 { return r.quorum }
func (r *fakeReplica) Unreplicated() (uint64, uint64) { return 1, 0 }
func (r *fakeReplica) Wake()                          {}
func (r *fakeReplica) IncompleteChanged(int)          {}
func (r *fakeReplica) RequestRepair(partition.ID)     {}
func (r *fakeReplica) RequestArchiving()              {}

func (r *fakeReplica) Entry(index uint64) (wal.Entry, bool) {
	if index <= r.state.Applied || index > r.state.Applied+uint64(len(r.proposed)) {
		return wal.Entry{}, false
	}
	p := r.proposed[index-r.state.Applied-1]
	return wal.Entry{Index: index, Term: r.state.Term, Data: p.Data, Payload: p.Payload}, true
}

func (r *fakeReplica) Put(q *Request) bool {
	r.admitter.Enqueue(q)
	return true
}

func (r *fakeReplica) Post(run func(*Partitions)) bool {
	run(r.partitions)
	return true
}

// propose admits the whole backlog.
func (r *fakeReplica) propose() {
	round := r.admitter.Build(r.admitter.Waiting())
	r.proposed, r.refusals = append(r.proposed, round.Proposals...), append(r.refusals, round.Refusals...)
	if len(r.proposed) == 0 {
		complete(round.Duplicates)
		return
	}
	last := r.proposed[len(r.proposed)-1]
	last.Waits = append(last.Waits, round.Duplicates...)
}

// commitOne applies the oldest proposed entry, and completes its requests.
func (r *fakeReplica) commitOne() {
	e, _ := r.Entry(r.state.Applied + 1)
	if r.partitions.NeedsDisk(e) {
		reads := r.partitions.PlanReads(e.Index, e.Index, math.MaxInt)
		reads.Run(nil) // all payloads are in memory
		r.partitions.TakeReads(reads)
		defer r.partitions.ReleaseReads()
	}
	waits := r.proposed[0].Waits
	r.noError(r.partitions.Apply(e, waits))
	r.state.Applied, r.proposed = e.Index, r.proposed[1:]
	r.partitions.FinishApply()
	r.noError(r.partitions.Check(false))
	complete(waits)
}

// commit proposes the backlog, applies all entries, and confirms the leadership.
func (r *fakeReplica) commit() {
	r.propose()
	for len(r.proposed) > 0 {
		r.commitOne()
	}
	for _, refusal := range r.refusals {
		refusal.Pending.Set(refusal.Result)
	}
	r.refusals = nil
}

// leadAgain loses the leadership with all unapplied entries, and wins the next term.
func (r *fakeReplica) leadAgain() {
	r.partitions.StepDown()
	r.proposed, r.refusals = nil, nil
	r.state.Term++
	r.partitions.Elected(r.host.Clock.Now())
	r.partitions.BeginServing()
}

func complete(waits []Waiter) {
	for _, w := range waits {
		w.Pending.Set(w.Result)
	}
}

func (r *fakeReplica) noError(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Errorf("got %v, want no error", err)
	}
}

// want commits everything, and checks the error code of a request.
func (r *fakeReplica) want(what string, p *Pending, code wire.ErrorCode) Result {
	r.t.Helper()
	r.commit()
	result, done := p.Try()
	if !done || result.Error != code {
		r.t.Errorf("%s: got %v %q (completed: %t), want %v", what, result.Error, result.Message, done, code)
	}
	return result
}

// do is want for a request that prepares a test, and must succeed.
func (r *fakeReplica) do(p *Pending) {
	r.t.Helper()
	r.want("a preparing request", p, wire.ErrNone)
}

// wantPending proposes the backlog, and checks that a request has no result yet.
func (r *fakeReplica) wantPending(what string, p *Pending) {
	r.t.Helper()
	r.propose()
	if result, done := p.Try(); done {
		r.t.Errorf("%s: got %+v, want no result yet", what, result)
	}
}

// view returns what readers see of the first partition.
func (r *fakeReplica) view() *partition.View {
	place, _ := r.Held(first)
	return place.Log.View()
}

// produce submits a batch for the first partition, with acks=all.
func (r *fakeReplica) produce(p partitiontest.Producer, values ...string) *Pending {
	b, err := partitiontest.Batch(p, values...)
	r.noError(err)
	return r.Append(first, b, nil, -1)
}
