package rehearsal

import (
	"strings"

	"millrace/sim"
)

// Work is a kind of work that uses a volume.
type Work string

// The kinds of work.
const (
	WorkWAL        Work = "wal"
	WorkZeroing    Work = "zeroing" // of new WAL files
	WorkSegments   Work = "segments"
	WorkCopies     Work = "copies" // for catch-up and reassignments, at both ends
	WorkFetches    Work = "fetches"
	WorkCompaction Work = "compaction"
	WorkStartup    Work = "startup"
	WorkOther      Work = "other"
)

// KindsOfWork returns all kinds, in the order of reports.
func KindsOfWork() []Work {
	return []Work{WorkWAL, WorkZeroing, WorkSegments, WorkCopies, WorkFetches, WorkCompaction, WorkStartup, WorkOther}
}

// workByTask assigns the broker's tasks by a part of their names. The first match counts. The tests fail if a
// renamed task leaves a kind of work empty.
var workByTask = []struct {
	name string
	work Work
}{
	{"wal.file-manager", WorkZeroing},
	{"wal.", WorkWAL},
	{"segment ", WorkSegments},
	{"replica-repair", WorkCopies},
	{"reassignment", WorkCopies},
	{"loader", WorkCopies},
	{"peer-", WorkCopies},
	{"server.", WorkFetches},
	{"log-cleaner", WorkCompaction},
	{"prefetch-copy", WorkCopies},
	{"prefetch-read", WorkFetches},
	{"prefetch-compaction", WorkCompaction},
	{"main", WorkStartup},
}

func workOf(r sim.VolumeRequest) Work {
	for _, task := range workByTask {
		if strings.Contains(r.Task, task.name) {
			return task.work
		}
	}
	return WorkOther
}
