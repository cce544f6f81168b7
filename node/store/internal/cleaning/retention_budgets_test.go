package cleaning

import (
	"testing"

	"millrace/partition"
)

// A hold keeps every segment, and a broker refuses a partition that has too many.
func TestEarlyRollsUnderAHoldMakeFewSegments(t *testing.T) {
	const week, bytesPerCheck = 7 * 86_400_000, 1000
	for name, roll := range map[string]EarlyRoll{
		"by age":  {AgeMs: 1000, Bytes: noEarlyRoll.Bytes},
		"by size": {AgeMs: noEarlyRoll.AgeMs, Bytes: minRollBytes},
	} {
		var active partition.SegmentInfo
		var bytes, segments int64
		for wall := int64(0); wall < week; wall += namespaceCheckEvery.Milliseconds() {
			active.Bytes += bytesPerCheck
			bytes += bytesPerCheck
			if roll.due(&active, bytes, 0, wall) {
				active = partition.SegmentInfo{FirstWall: wall}
				segments++
			}
		}
		if segments < 10 || segments > 80 {
			t.Errorf("%s: got %d segments in a week, want 10 to 80", name, segments)
		}
	}
}
