package backup

import (
	"fmt"
	"slices"

	"millrace/net/wire"
	"millrace/node/internal/buckets"
	"millrace/node/internal/core"
	"millrace/node/store"
	"millrace/partition/history"
	"millrace/partition/remote"
)

const (
	// maxCopyParts limits the size of a copy, and so what an interruption wastes.
	maxCopyParts = 32
	// Of the previous backup's small last copies, more than maxSmallCopies are written again as one.
	maxSmallCopies = 32
)

// errOvertaken means that the log no longer has the records of the cut, so the backup needs a new one.
const errOvertaken = buckets.Refusal("the partition was compacted or truncated during the backup")

// copier backs up one led partition.
type copier struct {
	*Service
	job    *partitionJob
	result *partitionResult
	at     store.Partition
	cut    *partitionCut
	// dir is the prefix of the partition's copies.
	dir string
	// previousSame is the result of continuesPrevious, once previousCompared is set.
	previousCompared, previousSame bool
}

// copyPartition makes the bucket complete up to the cut. An extent is reused only if it is found intact.
func (s *Service) copyPartition(j *partitionJob, r *partitionResult) error {
	image := s.broker.Store.Catalog()
	at, _, err := s.imports.Leading(image, j.ID)
	if err != nil {
		return err
	}
	if err := core.AwaitEntry(s.tasks, at.Shard, at.Shard.ReadIndex()); err != nil {
		return err
	}
	if !s.stillLeads(at) {
		return wire.ErrNotLeaderOrFollower
	}
	c := &copier{Service: s, job: j, result: r, at: at, cut: j.Cut, dir: remote.Dir(remote.Copies, j.ID.Topic, j.ID.Index)}
	t, _ := image.StoredTopic(j.ID.Topic)
	compacted, p := s.broker.TopicConfig(image, t).Compact, &r.Stored
	*p = storedPartition{Start: c.cut.End, Tiered: c.cut.End, End: c.cut.End}
	if c.cut.Start < c.cut.End {
		if err := c.copyRecords(compacted); err != nil {
			return err
		}
	}
	p.LastEpoch, p.LeaderEpoch, p.Queues = c.cut.Epoch, at.LeaderEpoch, c.cut.Queues
	p.History = recordedOnly(at.Log.View().History().Until(c.cut.End))
	if history.Compare(p.History, c.cut.Last).Conflicts() {
		return errOvertaken
	}
	if compacted {
		p.LastEpoch = -1
	}
	r.Report.Start, r.Report.End, r.Report.Open = p.Start, p.End, c.cut.Stable < c.cut.End
	return nil
}

func (c *copier) copyRecords(compacted bool) error {
	if err := c.bucket.Owns(); err != nil { // this broker's bucket may be another one
		return err
	}
	if err := c.nameTiered(); err != nil {
		return err
	}
	var earlier []earlierCopy
	if !compacted { // copies from before and after a compaction do not fit together
		var err error
		if earlier, err = c.earlierCopies(); err != nil {
			return err
		}
	}
	for p := &c.result.Stored; p.End < c.cut.End; {
		if err := c.check(); err != nil {
			return err
		}
		e, err := c.nextCopy(earlier)
		start := min(c.at.Log.View().LogStart, c.cut.End)
		if err != nil && start > p.End { // retention was faster
			*p = storedPartition{Start: start, Tiered: start, End: start}
			continue
		}
		if err != nil {
			return err
		}
		p.End, p.Copies = e.End, append(p.Copies, e)
	}
	return c.check()
}

// check returns an error if the backup has ended, or the log no longer has the records of the cut.
func (c *copier) check() error {
	state, v, end := c.bucket.Backups(c.broker.Store.Catalog()), c.at.Log.View(), c.cut.End
	if c.job.ended(&state) {
		return errEnded
	}
	if v.Dropped {
		return wire.ErrNotLeaderOrFollower
	}
	rewritten := v.LogStart < end && v.EpochOf(end-1) != c.cut.Epoch
	if v.End < end || rewritten {
		return errOvertaken
	}
	if v.CompactionReach() > max(end, v.LogStart) { // a record may have been removed for one after the cut
		return errOvertaken
	}
	return nil
}

// ended reports whether the backup of a job is over.
func (j *partitionJob) ended(state *buckets.Backups) bool {
	if state.Begun != j.Backup {
		return state.Begun > j.Backup // otherwise this broker's metadata lags
	}
	return state.Running == nil
}

// nameTiered begins the stored partition with the tiered extents whose transactions had all ended at the cut. It has an
// unreadable extent uploaded again, or else records a failure.
func (c *copier) nameTiered() error {
	p, dir, checked := &c.result.Stored, c.at.ID.RemoteDir(), map[remote.Upload]error{}
	var listed map[remote.Upload]listedUpload
	for again := true; again; {
		v := c.at.Log.View()
		start, list := min(v.LogStart, c.cut.End), v.Remote.Below(c.cut.Stable)
		*p, again = storedPartition{Start: start, Tiered: start, End: start}, false
		if list == nil || c.bucket != c.buckets.Tier {
			return nil
		}
		p.Tiered, p.End = list.End(), list.End()
		p.Extents = list.Encode(nil)
		if c.job.Quick && listed == nil {
			var err error
			if listed, err = listUploads(c.bucket.Readable(), dir); err != nil {
				return err
			}
		}
		for _, e := range list.Extents {
			if cause, known := checked[e.Upload]; known {
				if cause != nil {
					p.Failure = fmt.Sprintf("offsets %d to %d are unreadable, and its leader does not have them: %v", e.Start, e.End-1, cause)
				}
				continue
			}
			err := c.verify(dir, &e, listed[e.Upload].parts)
			checked[e.Upload] = err
			if remote.Unreadable(err) {
				base, _ := decodeExtents(c.job.Stored.Extents) // readManifest has checked its checksum
				c.result.BaseDamaged = c.result.BaseDamaged || slices.Contains(base, e)
				again, err = true, c.tiering.Repair(c.at.ID, &e)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// verify checks an extent of which a listing has shown some parts.
func (c *copier) verify(dir string, e *remote.Extent, parts int) error {
	if c.job.Quick && parts == e.Parts {
		return nil
	}
	if err := c.check(); err != nil {
		return err
	}
	return remote.Verify(c.bucket.Client, dir, e)
}
