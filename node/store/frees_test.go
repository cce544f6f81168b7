package store

import (
	"testing"

	"millrace/internal/base/level"
	"millrace/node/catalog"
)

// TestFirstGroupOnANearlyFullDisk checks that __consumer_offsets, which is created on first use, can still be created
// on a nearly full disk.
func TestFirstGroupOnANearlyFullDisk(t *testing.T) {
	m := &metadata{knows: level.Newest}
	for _, c := range []struct {
		name           string
		internal, want bool
	}{
		{"__consumer_offsets", true, true}, {"__consumer_offsets", false, false}, {"events", true, false},
	} {
		command := catalog.Encode(catalog.CreateTopic{Name: c.name, ID: catalog.ID{1}, Partitions: 1, Replication: 1},
			level.Newest)
		if got := m.Frees(command, c.internal); got != c.want {
			t.Errorf("%+v: got %v, want %v", c, got, c.want)
		}
	}
}

// TestCheckedCommandsOnANearlyFullDisk checks that authorization by ACLs does not change which commands are refused.
func TestCheckedCommandsOnANearlyFullDisk(t *testing.T) {
	m := &metadata{knows: level.Newest}
	for _, c := range []struct {
		command catalog.Command
		want    bool
	}{
		{catalog.CreateTopic{Name: "events", ID: catalog.ID{1}, Partitions: 1, Replication: 1}, false},
		{catalog.CreateTopic{Name: "__consumer_offsets", ID: catalog.ID{1}, Partitions: 1, Replication: 1}, true},
		{catalog.CreateTopicOnce{Name: "events"}, false},
		{catalog.CreateTopicOnce{Name: "__consumer_offsets"}, true},
		{catalog.CreatePartitions{}, false},
		{catalog.DeleteTopic{}, true},
	} {
		command := catalog.Encode(catalog.Checked{Command: c.command}, level.Newest)
		if got := m.Frees(command, true); got != c.want {
			t.Errorf("%T%+v: got %v, want %v", c.command, c.command, got, c.want)
		}
	}
}
