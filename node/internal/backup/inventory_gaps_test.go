package backup

import (
	"slices"
	"testing"

	"millrace/node/internal/buckets"
)

func TestUnaccountedManifests(t *testing.T) {
	v := inventory{highest: 4, entries: []entry{{number: 3}}, deleted: map[int32]bool{1: true}}
	v.state.Unfinished = []int32{4}
	if got, want := v.unaccounted(), []string{buckets.ManifestName(5), buckets.ManifestName(2)}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	v.highest = 1 << 30
	if got := len(v.unaccounted()); got != maxProbed {
		t.Errorf("after many backups: got %d reads, want %d", got, maxProbed)
	}
}
