package hosted

import (
	"errors"
	"fmt"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/shard/internal/entry"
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
	// ResetProducers, in the step that ends an import, discards the producer state.
	ResetProducers bool
	// roll and outline are set by admission; see entry.ImportStep.
	roll    bool
	outline []byte
}

// encode returns the body of the import step's record.
func (x *Import) encode() []byte {
	step := entry.ImportStep{
		State: x.State, Base: x.Base, LogStart: x.LogStart, Roll: x.roll, ResetProducers: x.ResetProducers,
		Manifest: x.Manifest, Outline: x.outline,
	}
	return step.Encode()
}

// Import replicates an import step. A partition has at most one in flight, so that admission can check it against the
// applied state. A concurrent step, or one that does not continue that state, fails with OffsetConflict. The shard
// retains hold until it is done with the batches. The caller waits for the WriteLimit of a moving partition.
func (h *Handle) Import(id partition.ID, step Import, hold *host.Buffer) *Pending {
	if place, held := h.migrating.Peek().Get(id); held {
		h.host.Clock.Sleep(place.Traffic.Limit.Charge(h.host.Clock, len(step.Batches)))
	}
	if hold != nil {
		hold.Retain()
	}
	return h.request(&Request{
		kind: entry.KindImport, partition: id, step: &step, batch: batch.Info{Bytes: step.Batches},
		hold: hold, acks: -1,
	})
}

// checkManifest returns an error if the import step's manifest cannot be applied. Once committed, such a step would
// stop every replica.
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
// import, a transaction marker succeeds without being written. Changes of remote extents fail while a step that raises
// the epoch base is in flight.
func (a *Admitter) refuseImported(q *Request, p *hostedPartition) (Result, bool) {
	active := p.log.ImportState().Active
	switch {
	case q.kind == entry.KindRemote && p.stepInFlight(a.term) && p.admission.rebases:
		return Result{Error: wire.ErrFencedLeaderEpoch}, true
	case q.kind != entry.KindBatch && q.kind != entry.KindLogStart:
	case q.marker != nil && active:
		return Result{}, true // succeed without a marker: the source's marker or the import's end closes it
	case q.kind == entry.KindBatch && q.marker == nil && p.log.ImportState().Fenced: // open transactions can still end
		return Result{Error: wire.ErrPolicyViolation, Message: fencedMessage}, true
	case active && p.settings.ReadOnly != "":
		return Result{Error: wire.ErrPolicyViolation, Message: p.settings.ReadOnly}, true
	case active || p.settings.ReadOnly != "" || p.stepInFlight(a.term):
		return Result{
			Error:   wire.ErrNotLeaderOrFollower,
			Message: "the partition is becoming writable or read-only",
		}, true
	}
	return Result{}, false
}

func (a *Admitter) admitImport(q *Request, into *Proposal) {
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
			x.Batches, x.To, err = p.log.AbortMarkers(leaderEpoch(max(p.Base, x.Base), a.term), a.wall)
		}
	case !previous.Active || !x.State.Active || (x.Log != nil && (x.Log != p.log || x.From != p.log.End())):
		err = errors.New("the step does not continue the log")
	default:
		x.State.Matched = x.State.Matched || previous.Matched
		if h, err := batch.Parse(x.Batches); err == nil {
			incoming := partition.Incoming{
				LastOffset: x.To - 1, MaxTimestamp: h.MaxTimestamp, Bytes: int64(len(x.Batches)),
			}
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
	appended.step, appended.rebases = q.pending, x.Base > p.Base
	a.addImportHistory(p, &x, x.State.Number > previous.Number, into)
	a.addPayload(q, into, x.Batches)
	into.add(&entry.Record{
		Kind: entry.KindImport, Partition: p.id, Number: p.Home, BaseOffset: x.From, Value: x.To, Bytes: len(x.Batches),
		Body: x.encode(),
	}, q)
}
