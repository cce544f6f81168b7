package source

import (
	"testing"

	"millrace/net/wire"
)

func TestGroupOf(t *testing.T) {
	for name, test := range map[string]struct {
		group, partition wire.ErrorCode
		committed        int64
		offsets          int
		fails            bool
	}{
		"committed":        {committed: 3, offsets: 1},
		"never committed":  {committed: -1},
		"in a transaction": {partition: wire.ErrUnstableOffsetCommit, committed: -1, offsets: 1},
		"deleted":          {group: wire.ErrGroupIdNotFound, committed: -1},
		"topic denied":     {partition: wire.ErrTopicAuthorizationFailed, committed: -1, fails: true},
		"group denied":     {group: wire.ErrGroupAuthorizationFailed, committed: -1, fails: true},
	} {
		partitions := []wire.OffsetFetchResponsePartitions{{CommittedOffset: test.committed, ErrorCode: test.partition}}
		response := wire.OffsetFetchResponseGroup{ErrorCode: test.group, Topics: []wire.OffsetFetchResponseTopics{{Name: "t", Partitions: partitions}}}
		g, err := groupOf(response, "Empty")
		if len(g.Offsets) != test.offsets || (err != nil) != test.fails {
			t.Errorf("%s: got %+v and error %v, want %d offsets and failure=%v", name, g.Offsets, err, test.offsets, test.fails)
		}
	}
}
