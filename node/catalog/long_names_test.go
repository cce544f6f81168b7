package catalog

import (
	"math"
	"strings"
	"testing"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/quota"
)

func TestLongNamesFitInCheckpoints(t *testing.T) { checkLongNames(t) }

func checkLongNames(t testing.TB) {
	image, _ := Apply(Empty(), 1, Format{ClusterID: "c", Level: level.Newest})
	long := strings.Repeat("x", math.MaxInt16-1)
	longestKept := long[:MaxRecordKey-len("config/32/")]
	for _, name := range []string{long + "a", long + "b", longestKept} {
		entity := quota.Entity{User: quota.Whom{Scope: quota.Named, Name: name}}
		image, _ = Apply(image, 2, SetQuotas{[]QuotaChange{{Entity: entity, Key: "producer_byte_rate", Rate: 1}}})
		image, _ = Apply(image, 3, SetConfigs{Type: ResourceGroup, Name: name, Changes: []ConfigChange{{Name: "k"}}})
	}
	records, keys := Records(Empty(), image), map[string]bool{}
	for _, r := range records {
		if len(r.Key) > MaxRecordKey || keys[r.Key] {
			t.Fatalf("got the key %.20s of %d bytes, want a unique one of at most %d", r.Key, len(r.Key), MaxRecordKey)
		}
		keys[r.Key] = true
	}
	if !keys["config/32/"+longestKept] {
		t.Fatalf("a key of %d bytes has changed, want it as in earlier checkpoints", MaxRecordKey)
	}
	for _, r := range Records(image, Empty()) {
		if !keys[r.Key] {
			t.Fatalf("got a deletion of %.20s, want the key that was written", r.Key)
		}
	}
	restored, err := Restore(records, level.Newest)
	if err != nil || restored.Quotas.Len() != 3 || len(restored.Configs(ResourceGroup, long+"b")) != 1 {
		t.Fatalf("got an incomplete image (%v), want all quotas and configs", err)
	}
	if _, result := Apply(image, 4, NewDocument(long, 0, "v")); result.Error != wire.ErrInvalidRequest {
		t.Fatalf("a document with a long key: got %v, want %v", result.Error, wire.ErrInvalidRequest)
	}
}
