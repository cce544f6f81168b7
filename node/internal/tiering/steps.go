package tiering

import (
	"errors"

	"millrace/net/wire"
	"millrace/node/internal/buckets"
	"millrace/node/internal/core"
	"millrace/partition/remote"
)

// maxLedger limits the retired uploads of a partition, which every checkpoint repeats. It is reached only while their
// deletion cannot be recorded.
const maxLedger = 4096

// action is one step of a worker.
type action int

const (
	idle action = iota
	// abandonUpload also gives a partition its ledger.
	abandonUpload
	describeTopic
	turnTieringOff
	unfreezeList
	publishList
	sweepObjects
	uploadSegments
	rollSegment
	mergeExtents
)

// situation is what decides a partition's next step.
type situation struct {
	// unsettled means that the ledger is missing, or has an upload of an earlier attempt.
	unsettled bool
	// hasExtents and frozen describe the remote list.
	hasExtents, frozen bool
	// turningOff means that the topic is no longer tiered, and that its remote records may be deleted.
	turningOff bool
	// published means that the bucket has the current list.
	published           bool
	uploadDue, mergeDue bool
	// These need a lock or the clock, and are called only if they matter. described means that the bucket has the
	// current topic object.
	described, sweepDue, rollDue func() bool
}

// action orders the steps. A restore needs the topic's description and the list before the extents that follow them.
func (s situation) action() action {
	switch {
	case s.unsettled:
		return abandonUpload
	case (s.uploadDue || s.hasExtents) && !s.described():
		return describeTopic
	case s.turningOff && s.hasExtents:
		return turnTieringOff
	case s.frozen:
		return unfreezeList
	case !s.published:
		return publishList
	case s.sweepDue() && s.hasExtents:
		return sweepObjects
	case s.uploadDue:
		return uploadSegments
	case s.rollDue():
		return rollSegment
	case s.mergeDue:
		return mergeExtents
	}
	return idle
}

// next returns the partition's next step, or nil. No upload of this broker is in progress.
func (w *worker) next(at led) func() error {
	v, configs := at.view, at.policy.Tiering
	b, merged := at.policy.backlog(v, w.broker.Host.Clock.Wall().UnixMilli()), at.policy.merge(v)
	s := situation{
		unsettled:  (v.Ledger == nil || v.Ledger.Pending != nil),
		hasExtents: v.Remote != nil,
		frozen:     v.Remote != nil && v.Remote.Frozen,
		turningOff: !configs.Enabled && w.deletesRemoteRecords(w.broker.Store.Policies.Local()),
		published:  w.published == listVersionOf(at),
		uploadDue:  b.next.end > 0,
		mergeDue:   merged.end > 0 && !mayBeTruncated(v),
		described:  func() bool { return w.isDescribed(at) },
		sweepDue:   func() bool { return w.now() >= w.sweepAt },
		rollDue:    func() bool { return w.rollDue(b) },
	}
	if next := s.action(); next != idle {
		return func() error { return w.take(next, at, b.next, merged) }
	}
	return nil
}

func (w *worker) take(a action, at led, segments, extents span) error {
	switch a {
	case abandonUpload:
		return w.change(at, remote.Change{Kind: remote.Abandon})
	case describeTopic:
		return w.describe(at)
	case turnTieringOff:
		return w.turnOff(at)
	case unfreezeList:
		return w.change(at, remote.Change{Kind: remote.Unfreeze})
	case publishList:
		return w.publish(at)
	case sweepObjects:
		return w.sweep(at)
	case uploadSegments:
		return w.upload(at, segments)
	case rollSegment:
		return w.roll(at)
	}
	return w.upload(at, extents)
}

func (w *worker) rollDue(b backlog) bool {
	if w.now() < w.retryAt {
		return false
	}
	return b.roll || (b.rollSmall && w.now().Sub(w.rolledAt) >= w.rollPause)
}

// roll closes the active segment. Requests cost money, so the pause between small segments doubles while records trickle in.
func (w *worker) roll(at led) error {
	interval, now := w.buckets.Interval(), w.now()
	if now.Sub(w.rolledAt) > 1200*interval {
		w.rollPause = 0
	}
	w.rolledAt, w.rollPause = now, min(max(2*w.rollPause, 10*interval), 600*interval)
	w.retryAt = now.Add(interval) // a busy partition must not be rolled after each batch
	return core.AwaitEntry(w.client.Tasks, at.Shard, at.Shard.Roll(at.ID))
}

func (w *worker) upload(at led, s span) error {
	if g := at.view.Ledger; g != nil && len(g.Retired) >= maxLedger {
		return errors.New("uploads wait until earlier deletions are recorded in the bucket")
	}
	writer := w.client.NewWriter(at.ID.RemoteDir(), s.start, at.LeaderEpoch)
	writer.Check = func() error {
		if now, code := w.broker.Store.Lookup(at.ID.Topic, at.ID.Index); code != wire.ErrNone || now.LeaderEpoch != at.LeaderEpoch {
			return wire.ErrNotLeaderOrFollower
		}
		if refusal, lost := errors.AsType[buckets.Refusal](w.bucket.Status().Err); lost {
			return refusal
		}
		return nil
	}
	writer.SetTag(at.policy.claim.Tag())
	if err := w.change(at, remote.Change{Kind: remote.Begin, Extent: remote.Extent{Upload: writer.Upload()}}); err != nil {
		writer.Abandon()
		return err
	}
	e, err := at.Log.UploadTo(writer, s.end, s.wall, 0)
	if err != nil {
		return err
	}
	if mayBeTruncated(at.Log.View()) {
		return errors.New("a mirror began to compare the partition with its source during the upload")
	}
	return w.change(at, remote.Change{Kind: remote.Add, Extent: e})
}

func (s *Service) change(at led, c remote.Change) error {
	return core.AwaitEntry(s.client.Tasks, at.Shard, at.Shard.ChangeRemote(at.ID, at.LeaderEpoch, c))
}
