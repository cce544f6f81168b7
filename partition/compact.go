package partition

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"millrace/partition/batch"
)

// compactStep is the approximate size in bytes of a compaction's reads and writes.
const compactStep = 1 << 20

// Compaction is one compaction run over a log. One task at a time may use it; Run is meant for a background task.
//
// The first pass scans the dirty range and maps each key to its last offset. It stops early if the map fills up,
// leaving the rest to the next run. The second pass rewrites the log up to that point without the superseded records.
// It installs the new files in steps, oldest first (CompactOptions.Install); TakeCompaction installs the last ones.
type Compaction struct {
	log     *Log
	view    *View
	backlog CompactionBacklog
	config  CompactionConfig
	// producerLastOffsets maps each known producer id to the last offset of its last batch. Run computes it from
	// producers, outside the owner's task.
	producerLastOffsets map[int64]int64
	producers           ProducersImage
	// wall is the start time of the run, in Unix milliseconds.
	wall    int64
	options CompactOptions
	keys    *keyMap
	// batchKeys is scratch space for the key hashes of the current batch.
	batchKeys []hashedKey
	// end is the offset at which the first pass stopped. Records at or above it are always kept.
	end     int64
	aborted map[int64][]AbortedTransaction
	// open holds the producers for which the second pass has seen a transactional batch, but not yet its marker.
	open map[int64]bool
	// outputs are the files that are not installed yet. uninstalled is the size of the segments that were processed
	// since the last step was installed.
	outputs     []*compactionOutput
	uninstalled int64
	// compactedTo is the offset below which the log is compacted once outputs are installed. It never passes a group of
	// segments that was skipped.
	compactedTo int64
	// complete is set when the run has processed every group that it had to.
	complete bool
	// pins are the input segments that the second pass has not reached, in offset order.
	pins  []*segment
	stats CompactStats
}

// compactionOutput is a compacted file, with the segments that it replaces.
type compactionOutput struct {
	segmentBuilder
	replaces []*rolledSegment
}

// CompactOptions are the limits of a compaction run.
type CompactOptions struct {
	// MapBytes limits the size of the key map.
	MapBytes int64
	// Safe is the offset below which tombstones and markers with an expired delete horizon may be removed. Below it,
	// all other replicas are compacted too and their delete horizons have passed (View.Settled).
	Safe int64
	// Pace is called with the size of each read and write before it starts. It may sleep to throttle the run, or return
	// false to cancel it.
	Pace func(bytes int) bool
	// SkipDirty leaves the dirty range as it is. The run then reads only the segments in which a delete horizon has
	// passed or must be shortened.
	SkipDirty bool
	// MergeMs, unless it is 0, limits the time between the entries of the segments that are merged into one. A segment
	// expires with its newest record, so merging keeps the older ones from retention.
	MergeMs int64
	// Install, if set, is called with the files of each step but the last. It must pass step to TakeCompaction or
	// abandon it, and return once a durable checkpoint has installed the files. Without it the whole run is one step.
	Install func(step *Compaction) error
	// Space, if set, limits the disk space of the output.
	Space CompactionSpace
}

// CompactionSpace is the disk space that a compaction may use.
type CompactionSpace interface {
	// Fits reports whether so many more bytes may be written now.
	Fits(bytes int64) bool
	// Reclaim waits, for a limited time, until the files that earlier steps replaced are deleted.
	Reclaim()
}

// CompactStats are the statistics of a compaction run.
type CompactStats struct {
	// Read and Written count the bytes of the second pass.
	Read, Written int64
	// Records counts the records examined, Kept those retained, and Tombstones the tombstones among the retained.
	Records, Kept, Tombstones int64
	// [From, To) is the offset range that this run compacted for the first time.
	From, To int64
	// Files is the number of files that were replaced.
	Files int
	// Full is true if the key map filled up before the end of the dirty range.
	Full bool
	// Needed is the size of the smallest output that was skipped for lack of disk space; 0 if none was.
	Needed int64
}

// ErrEnded is returned by a compaction that CompactOptions.Pace cancelled.
var ErrEnded = errors.New("compaction was cancelled")

// errKeyMapFull stops the first pass.
var errKeyMapFull = errors.New("the key map is full")

// BeginCompaction prepares a run over the range that View.CompactionBacklog reports, and pins its input segments. It
// returns nil if there is nothing to do, the log is closed or dropped, or another compaction is pending. Only the owner
// calls it. The run must end with TakeCompaction or Abandon.
func (l *Log) BeginCompaction(c CompactionConfig, wall int64) *Compaction {
	v := l.view.Load()
	d := v.CompactionBacklog(c, wall)
	if l.closed || l.dropped || l.compaction != nil || (d.Offsets <= 0 && !d.Due) {
		return nil
	}
	run := &Compaction{log: l, view: v, backlog: d, config: c, wall: wall, end: d.To, producers: l.producers.Image(),
		open: map[int64]bool{}, compactedTo: d.From}
	for _, r := range v.rolled {
		if r.info.End > v.LogStart && r.info.Base < d.To {
			r.seg.ref.Acquire() // cannot fail: the log holds a reference
			run.pins = append(run.pins, r.seg)
		}
	}
	return run
}

// LetsGo reports whether the run was allowed to remove tombstones or markers.
func (c *Compaction) LetsGo() bool { return c.options.Safe > 0 }

// PermittedBy reports whether a topic's current settings, which are nil if it is no longer compacted, protect no more
// records than those with which the run began.
func (c *Compaction) PermittedBy(current *CompactionConfig) bool {
	return current != nil && current.MinLagMs <= c.config.MinLagMs && current.DeleteRetentionMs <= c.config.DeleteRetentionMs
}

// Expired reports whether a delete horizon in the compacted range has passed. Only then does CompactOptions.Safe
// matter.
func (c *Compaction) Expired() bool { return c.backlog.Expired }

// Futile reports whether a run with these options cannot change anything: it has no dirty range and no delete horizon
// to shorten, and o.Safe permits no removal of tombstones or markers.
func (c *Compaction) Futile(o CompactOptions) bool {
	hasDirty := c.backlog.Offsets > 0 && !o.SkipDirty
	if hasDirty || c.backlog.Overlong {
		return false
	}
	return !slices.ContainsFunc(c.view.rolled, func(r *rolledSegment) bool { return c.mayExpire(&r.info, o.Safe) })
}

// mayExpire reports whether a pass over a compacted segment may remove tombstones or markers below safe. The expired
// ones in a segment that extends beyond safe may all be above it, so such a segment is tried once for each value.
func (c *Compaction) mayExpire(s *SegmentInfo, safe int64) bool {
	compacted := s.End > c.view.LogStart && s.End <= c.backlog.From
	if !compacted || !s.expired(c.wall) || s.Base >= safe {
		return false
	}
	return s.End <= safe || safe > c.view.expiredBelow
}

// Run performs both passes. On error it abandons the run. It returns ErrCorrupt for a corrupt segment, which it also
// reports to Options.OnCorrupt, ErrEnded if cancelled, ErrDropped, or the error of the disk or of o.Install. Steps that
// were installed stay. Lack of space is no error: see CompactStats.Needed.
func (c *Compaction) Run(o CompactOptions) error {
	c.options, c.producerLastOffsets = o, c.producers.lastOffsets()
	if o.SkipDirty {
		c.backlog.To, c.backlog.Offsets, c.end = c.backlog.From, 0, c.backlog.From
	}
	err := c.run()
	if c.log.isDropped() {
		err = ErrDropped
	}
	if err != nil {
		c.Abandon()
		return fmt.Errorf("compact %v: %w", c.log.id, err)
	}
	return nil
}

func (c *Compaction) run() error {
	var points [16]byte
	if _, err := io.ReadFull(c.log.shared.host.Secure, points[:]); err != nil {
		return err
	}
	c.keys = newKeyMap(c.options.MapBytes, c.backlog.From, c.backlog.Offsets,
		binary.LittleEndian.Uint64(points[:]), binary.LittleEndian.Uint64(points[8:]))
	c.findAborted()
	if err := c.mapKeys(); err != nil {
		return err
	}
	err := c.compactGroups()
	c.stats.From, c.stats.To = c.backlog.From, c.compactedTo
	c.keys, c.batchKeys = nil, nil
	return err
}

// Stats returns the statistics of the run.
func (c *Compaction) Stats() CompactStats { return c.stats }

// Abandon deletes the run's output files and unpins its input segments.
func (c *Compaction) Abandon() {
	for _, out := range c.outputs {
		out.abandon()
	}
	c.outputs, c.keys, c.batchKeys = nil, nil, nil
	c.unpin(len(c.pins))
}

// unpin releases the first n input segments.
func (c *Compaction) unpin(n int) {
	for _, g := range c.pins[:n] {
		g.ref.Release()
	}
	c.pins = c.pins[n:]
}

// mapKeys performs the first pass: it records the last offset of each key in the dirty range, ignoring control batches
// and aborted records. If the key map fills up, it lowers c.end to the first unmapped offset and returns nil.
func (c *Compaction) mapKeys() error {
	if c.backlog.Offsets <= 0 {
		return nil
	}
	for _, r := range c.view.rolled {
		if r.info.End <= c.backlog.From || r.info.Base >= c.backlog.To {
			continue
		}
		err := c.scanSegment(r, c.backlog.From, c.mapBatch, nil)
		if errors.Is(err, errKeyMapFull) {
			c.stats.Full = true
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *Compaction) mapBatch(h *batch.Header, raw []byte, coders *batch.Coders) error {
	if h.Control() || h.LastOffset() < c.backlog.From || c.isAborted(h) {
		return nil
	}
	c.batchKeys = c.batchKeys[:0]
	err := batch.Keys(raw, coders, func(k batch.Keyed) bool {
		if k.Key != nil && k.Offset >= c.backlog.From {
			c.batchKeys = append(c.batchKeys, c.keys.hashed(k))
		}
		return true
	})
	if err != nil {
		return err
	}
	c.keys.prefetch(c.batchKeys)
	for _, k := range c.batchKeys {
		if !c.keys.put(k) {
			c.end = k.offset
			return errKeyMapFull
		}
	}
	return nil
}

// prefetchKeys loads the key map slots for a batch's keys into the CPU cache before the second pass looks them up. It
// skips compressed batches, for which a second decompression would cost more than it saves.
func (c *Compaction) prefetchKeys(h *batch.Header, raw []byte, coders *batch.Coders) error {
	if h.Codec() != batch.None {
		return nil
	}
	c.batchKeys = c.batchKeys[:0]
	err := batch.Keys(raw, coders, func(k batch.Keyed) bool {
		c.batchKeys = append(c.batchKeys, c.keys.hashed(k))
		return true
	})
	c.keys.prefetch(c.batchKeys)
	return err
}

// retain reports whether a record survives compaction.
func (c *Compaction) retain(k batch.Keyed, dropTombstones bool) bool {
	if k.Offset >= c.end {
		return true
	}
	if k.Key == nil {
		return false
	}
	last := c.keys.last(c.keys.hashed(k))
	return k.Offset >= last && !(k.Tombstone && dropTombstones)
}

// filterBatch performs the second pass for one batch: it appends the batch to dst without the records to be removed.
func (c *Compaction) filterBatch(
	dst []byte, h *batch.Header, raw []byte, coders *batch.Coders,
) ([]byte, batch.Filtered, error) {
	if h.BaseOffset >= c.end {
		return append(dst, raw...), batch.Filtered{Records: int(h.Count), Kept: int(h.Count), Same: true}, nil
	}
	clean := h.LastOffset() < c.backlog.From
	horizon, has := h.Horizon()
	expired := clean && has && horizon <= c.wall && h.LastOffset() < c.options.Safe
	f := batch.Filter{Horizon: c.config.horizon(c.wall), Renew: !clean}
	if has && horizon > f.Horizon { // delete.retention.ms was lowered, or the clock was ahead
		f.Renew = true
	}
	if last, known := c.producerLastOffsets[h.ProducerID]; known && h.Idempotent() {
		f.Empty = last == h.LastOffset()
	}
	f.Empty = f.Empty || h.LastOffset()+1 == c.view.End // consumers need the last batch to reach the log end
	switch {
	case h.Control():
		f.Ending = c.markerIsObsolete(h, raw, coders)
		gone := f.Ending && expired
		f.Keep = func(batch.Keyed) bool { return !gone }
	case c.isAborted(h):
		c.open[h.ProducerID] = true
	default:
		if h.Transactional() {
			c.open[h.ProducerID] = true
		}
		if err := c.prefetchKeys(h, raw, coders); err != nil {
			return dst, batch.Filtered{}, err
		}
		f.Keep = func(k batch.Keyed) bool { return c.retain(k, expired) }
	}
	return f.Apply(dst, raw, coders)
}
