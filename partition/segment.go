package partition

import (
	"fmt"

	"millrace/node/host"
)

const (
	logSuffix   = ".log"
	indexSuffix = ".index"
)

// segmentName returns the path of a segment's files without the suffix. Generation 0 is omitted from the name.
func segmentName(dir string, base, generation int64) string {
	if generation == 0 {
		return fmt.Sprintf("%s/%020d", dir, base)
	}
	return fmt.Sprintf("%s/%020d-%d", dir, base, generation)
}

// segment is the reference-counted identity of a segment file, shared between tasks. Its size and timestamps are in
// SegmentInfo.
//
// The log holds ref while the segment belongs to it, and so does each reader. After the last release the files are
// closed, and deleted if deleteOnRelease is set.
type segment struct {
	base, generation int64

	name   string
	shared *Shared
	ref    *host.Ref
	// dirRef keeps the partition's directory from being removed before this segment's files.
	dirRef *host.Ref
	// handle is the file opened for reading, or nil. Only the file cache task stores it.
	handle *host.Snapshot[handle]
	// deleteOnRelease has the files deleted after the last release of ref. Its setter must still hold a reference.
	deleteOnRelease bool
	// charge is set while the file is a compaction's pending output, or was replaced by one.
	charge spaceCharge
	// stale describes the contents of a deleted segment whose file may become a spare; otherwise it is zero. The log
	// sets it before releasing ref.
	stale staleContents
	// previousBytes is the final size of the preceding segment. It limits the size of the spare that this one may
	// reuse.
	previousBytes int64
	// unverifiedBytes is the length of the file's prefix that was written before the log was opened. It may have been
	// corrupted while the node was down, so it is verified on first read.
	unverifiedBytes int64
	// sparse takes the place of unverifiedBytes in a sparse segment.
	sparse *sparseCheck
	// walEnd is the offset after the last batch that SyncStaged synced to this file. The WAL may refer to the file for
	// batches below it. Only the owner uses it.
	walEnd int64
	// neededForReplay is set from Open until Replayed if recovered WAL entries refer to the file. Only the owner uses
	// it.
	neededForReplay bool
	// overlong is true if the file had extra bytes after its last batch when the segment was published as rolled. It is
	// truncated later, and perhaps again after a crash, so it must not be hard-linked.
	overlong bool
	// exists is true once the file has been created. Only the task that writes the file uses it.
	exists  bool
	pending pendingFiles
	writer  *writer
}

// newSegment returns a segment with one reference. It takes over a reference to dirRef that the caller has acquired.
func newSegment(s *Shared, w *writer, dir string, dirRef *host.Ref, base, generation int64, exists bool) *segment {
	g := &segment{base: base, generation: generation, name: segmentName(dir, base, generation), shared: s, dirRef: dirRef,
		exists: exists, writer: w}
	g.handle = host.NewSnapshot[handle](s.host.Tasks, nil)
	g.ref = host.NewRef(s.host.Tasks, g.onReleased)
	return g
}

// onReleased runs after the last release of ref. It asks the file cache and the writer to close the segment's files.
func (g *segment) onReleased() {
	g.shared.files.post(filesOp{evict: g})
	g.writer.post(writeOp{kind: endSegment, seg: g})
}
