package reassign

import (
	"testing"

	"millrace/node/shard"
	"millrace/partition"
)

// TestSealsFitOneResponse checks that a response omits manifests beyond maxSealsBytes, since together they could exceed
// a peer frame.
func TestSealsFitOneResponse(t *testing.T) {
	for _, c := range []struct{ bytes, want int }{{100, 5}, {maxSealsBytes / 2, 2}, {maxSealsBytes + 1, 1}} {
		seals, producers := make([]shard.Seal, 5), make([]byte, c.bytes)
		for i := range seals {
			seals[i] = shard.Seal{
				Stage: shard.Expected, Manifest: partition.Manifest{Producers: producers},
			}
		}
		decoded, err := decodeSeals(encodeSeals(seals), len(seals))
		got := 0
		for _, s := range decoded {
			if s.Stage != shard.Open {
				got++
			}
		}
		if err != nil || got != c.want {
			t.Errorf("of manifests with %d bytes got %d and error %v, want %d", c.bytes, got, err, c.want)
		}
	}
}
