package shard

import (
	"encoding/binary"
	"errors"
	"fmt"

	"millrace/internal/base/sections"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/history"
)

// Import is one step of an import, which copies a partition's records from another cluster or from a backup.
type Import struct {
	// State is the import state after the step. A step with a higher State.Number begins or ends an import, and all its
	// other fields except Base and ResetProducers are ignored. Ending an import aborts the open transactions.
	State partition.ImportState
	// Base is the epoch base in the catalog. It replaces the partition's epoch base if it is higher.
	Base int32
	// From and To are the log end offsets before and after the step. If Log is set, the step is rejected unless Log is
	// still the partition's log and ends at From.
	From, To int64
	Log      *partition.Log
	// Batches have offsets in [From, To). The caller must have validated them.
	Batches  []byte
	LogStart int64
	// History is that of the source. The added offsets take its IDs; those beyond its end get history.NoID. The caller
	// must have established that the log is a prefix of the source. A step whose History conflicts with the log's fails
	// with INVALID_REQUEST.
	History history.History
	// Manifest, if not nil, has remote extents for an empty log to take over, and the queues that replace those of the
	// partition. A step with an inconsistent manifest fails with INVALID_REQUEST.
	Manifest *partition.Manifest
	// ResetProducers, in the step that ends an import, discards the producer state. The caller must ensure that the
	// cluster has feature level 7.
	ResetProducers bool
	roll           bool
	// outline, if not nil, is the partition.Outline of Batches. A step with one has no Manifest.
	outline []byte
}

// Import replicates an import step. A partition has at most one in flight, so that admission can check it against the
// applied state. A concurrent step, or one that does not continue that state, fails with OffsetConflict. The shard
// retains hold until it is done with the batches. The caller waits for the WriteLimit of a moving partition.
func (s *Shard) Import(id partition.ID, step Import, hold *host.Buffer) *Pending {
	if place, held := s.migrating.Peek().Get(id); held {
		s.host.Clock.Sleep(place.Traffic.Limit.Charge(s.host.Clock, len(step.Batches)))
	}
	if hold != nil {
		hold.Retain()
	}
	return s.request(&request{
		kind: kindImport, partition: id, step: &step, batch: batch.Info{Bytes: step.Batches}, hold: hold, acks: -1,
	})
}

// The flags of an import record.
const (
	importActive = 1 << iota
	importMatched
	importRoll
	importResetProducers
	importFenced
	importOutlined
)

func (x *Import) encode() []byte {
	flags := byte(0)
	for i, set := range []bool{x.State.Active, x.State.Matched, x.roll, x.ResetProducers, x.State.Fenced, x.outline != nil} {
		if set {
			flags |= 1 << i
		}
	}
	b := binary.AppendUvarint([]byte{flags}, x.State.Number)
	b = binary.AppendVarint(b, int64(x.Base))
	b = binary.AppendVarint(b, x.LogStart)
	if x.Manifest != nil {
		b = x.Manifest.Encode(b)
	}
	return append(b, x.outline...)
}

func decodeImport(rec *record) (Import, error) {
	f := sections.Fields{Left: rec.command}
	flags := f.Byte()
	x := Import{State: partition.ImportState{
		Number: f.Unsigned(), Active: flags&importActive != 0, Matched: flags&importMatched != 0,
	},
		Base: f.Int32(), LogStart: f.Signed(), From: rec.baseOffset, To: rec.value, roll: flags&importRoll != 0}
	x.ResetProducers = flags&importResetProducers != 0
	x.State.Fenced = flags&importFenced != 0
	if f.Bad {
		return x, errMalformed
	}
	if len(f.Left) == 0 {
		return x, nil
	}
	if rec.outlined() {
		x.outline = f.Left
		return x, nil
	}
	m, err := partition.DecodeManifest(f.Left)
	x.Manifest = &m
	return x, err
}

// checkManifest returns an error if the step's manifest cannot be applied. Once committed, such a step would stop every
// replica.
func (x *Import) checkManifest() error {
	if x.Manifest == nil {
		return nil
	}
	m, err := partition.DecodeManifest(x.Manifest.Encode(nil))
	if err != nil {
		return err
	}
	if m.Remote != nil && m.LogStart > m.Remote.End() {
		return fmt.Errorf("the manifest's log start is %d, but its last extent ends at %d", m.LogStart, m.Remote.End())
	}
	return nil
}

// stepInFlight reports whether an import step of this term is neither applied nor refused.
func (p *hostedPartition) stepInFlight(term uint64) bool {
	if p.admission.term != term || p.admission.step == nil {
		return false
	}
	_, done := p.admission.step.Try()
	return !done
}

const fencedMessage = "The topic is fenced, because it has failed over to another cluster: write there, " +
	"or run `millrace mirror unfence`."

// refuseImported reports whether an import keeps a request from being proposed, and with what result. Batches and log
// start changes fail while an import is active, a step is in flight or the partition is read-only; during an active
// import, a marker succeeds without being written. Changes of remote extents fail while a step that raises the epoch
// base is in flight.
func (a *admitter) refuseImported(q *request, p *hostedPartition) (Result, bool) {
	active := p.log.ImportState().Active
	switch {
	case q.kind == kindRemote && p.stepInFlight(a.term) && p.admission.rebases:
		return Result{Error: wire.ErrFencedLeaderEpoch}, true
	case q.kind != kindBatch && q.kind != kindLogStart:
	case q.marker != nil && active:
		return Result{}, true // succeed without a marker: the source's marker or the import's end closes it
	case q.kind == kindBatch && q.marker == nil && p.log.ImportState().Fenced: // open transactions can still end
		return Result{Error: wire.ErrPolicyViolation, Message: fencedMessage}, true
	case active && p.settings.ReadOnly != "":
		return Result{Error: wire.ErrPolicyViolation, Message: p.settings.ReadOnly}, true
	case active || p.settings.ReadOnly != "" || p.stepInFlight(a.term):
		return Result{Error: wire.ErrNotLeaderOrFollower, Message: "the partition is becoming writable or read-only"}, true
	}
	return Result{}, false
}

func (a *admitter) admitImport(q *request, into *proposal) {
	p, x := a.partitions.byID[q.partition], *q.step
	previous := p.log.ImportState()
	var err error
	switch {
	case p.stepInFlight(a.term) || x.State.Number < previous.Number:
		err = errors.New("another step has come first")
	case x.State.Number > previous.Number:
		x = Import{State: x.State, Base: x.Base}
		if previous.Active && !x.State.Active {
			x.From, x.ResetProducers = p.log.End(), q.step.ResetProducers
			x.Batches, x.To, err = p.log.AbortMarkers(leaderEpoch(max(p.base, x.Base), a.term), a.wall)
		}
	case !previous.Active || !x.State.Active || (x.Log != nil && (x.Log != p.log || x.From != p.log.End())):
		err = errors.New("the step does not continue the log")
	default:
		x.State.Matched = x.State.Matched || previous.Matched
		if h, err := batch.Parse(x.Batches); err == nil {
			incoming := partition.Incoming{LastOffset: x.To - 1, MaxTimestamp: h.MaxTimestamp, Bytes: int64(len(x.Batches))}
			x.roll = p.log.RollNeeded(incoming, p.settings.Roll, a.wall)
		}
		x.outline = a.outline(&x, p.log)
	}
	if err != nil {
		q.answer(Result{Error: OffsetConflict, Message: err.Error()})
		return
	}
	if err := x.checkHistory(p.log.History()); err != nil {
		q.answer(Result{Error: wire.ErrInvalidRequest, Message: err.Error()})
		return
	}
	if err := x.checkManifest(); err != nil {
		q.answer(Result{Error: wire.ErrInvalidRequest, Message: err.Error()})
		return
	}
	if x.roll && a.refuseRoll(q) {
		return
	}
	appended := a.admissionFor(p, a.term)
	appended.step, appended.rebases = q.pending, x.Base > p.base
	a.addImportHistory(p, &x, x.State.Number > previous.Number, into)
	a.addPayload(q, into, x.Batches)
	into.add(&record{
		kind: kindImport, partition: p.id, number: p.home, baseOffset: x.From, value: x.To, bytes: len(x.Batches),
		command: x.encode(),
	}, q)
}

// takeImport decodes an import record with its batches, and finds its partition. p is nil after an error, or if the
// partition is not hosted or has a different home.
func (s *partitions) takeImport(rec *record, bytes *payloadCursor) (p *hostedPartition, x Import, err error) {
	if x, err = decodeImport(rec); err == nil && rec.hasPayload() && (!bytes.lost || !rec.outlined()) {
		x.Batches, err = bytes.take(rec.bytes)
	}
	p = s.byID[rec.partition]
	if err != nil || p == nil || p.home != rec.number {
		return nil, x, err
	}
	return p, x, nil
}

func (r *replica) applyImport(index uint64, rec *record, bytes *payloadCursor, wall int64, result *Result) error {
	s := r.partitions
	p, x, err := s.takeImport(rec, bytes)
	if p == nil {
		*result = Result{Error: wire.ErrUnknownTopicOrPartition}
		return err
	}
	if x.Manifest != nil {
		if err := p.log.AdoptRemote(x.Manifest); err != nil {
			return err
		}
		s.queues.set(p.id, x.Manifest.Queues)
	}
	if x.LogStart > p.log.View().LogStart {
		s.frees(index)
	}
	if bytes.lost && rec.outlined() {
		if err := p.log.SkipOutline(x.outline, wall); err != nil {
			return err
		}
	}
	if err := p.log.Import(x.Batches, x.To, x.LogStart, x.roll, wall); err != nil {
		return err
	}
	if x.ResetProducers {
		p.log.ResetProducers()
	}
	p.log.SetImportState(x.State)
	p.admission = admission{} // now stale; safe to reset, as no batch is admitted while a step is in flight
	if x.Base > p.base {
		p.base = x.Base
		s.updatePlace(p)
	}
	r.showChanged(p)
	return nil
}

// applyImport appends the batches of an unapplied import step if they continue the local log, and their offsets and
// leader epochs match the snapshot's manifest.
func (a *pendingSnapshot) applyImport(hosted *partitions, rec *record, bytes *payloadCursor, wall int64) error {
	p, x, err := hosted.takeImport(rec, bytes)
	m := a.manifests[rec.partition]
	if p == nil || m == nil || m.home != p.home || x.From != p.log.End() || x.To > m.End || x.LogStart > m.LogStart {
		return err
	}
	end := x.LogStart
	if batch.Batches(x.Batches, func(h *batch.Header, _ []byte) error {
		end = h.LastOffset() + 1
		if m.EpochOf(h.LastOffset()) != h.LeaderEpoch {
			return errMalformed
		}
		return nil
	}) != nil || end < x.To {
		return nil
	}
	hosted.touch(p)
	followHistory(p, m.History(), x.To)
	return p.log.Import(x.Batches, x.To, x.LogStart, x.roll, wall)
}
