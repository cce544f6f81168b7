package commit

import (
	"testing"
	"time"

	"millrace/internal/table/iceberg"
	"millrace/node/host"
)

func TestSnapshotsOfAWrongClockExpireAfterTheirRetention(t *testing.T) {
	const yearMs = 365 * 86_400_000
	m := &iceberg.Metadata{}
	for id := range int64(3) {
		m.Snapshots = append(m.Snapshots, iceberg.Snapshot{ID: id + 1, SequenceNumber: id + 1, TimestampMs: yearMs})
	}
	var future futureSnapshots
	for i, want := range []int{0, 0, 2} {
		elapsed := time.Duration(i) * 59 * time.Second
		dated := future.redate(m, elapsed.Milliseconds(), host.Instant(elapsed))
		if got := len(dueSnapshots(dated, elapsed.Milliseconds(), time.Minute, hold{})); got != want {
			t.Errorf("after %v: got %d due snapshots, want %d", elapsed, got, want)
		}
	}
}
