package holds

import (
	"fmt"
	"slices"
	"testing"

	"millrace/node/catalog"
	"millrace/node/store"
)

// holding returns a group's holds of some bytes in each of the first partitions of a topic. "" is the topic's table.
func holding(group string, topic byte, partitions int32, bytes int64) (held []store.Held) {
	t := &catalog.Topic{ID: catalog.ID{topic}, Name: fmt.Sprint("t", topic)}
	for index := range partitions {
		held = append(held, store.Held{Topic: t, Partition: index, Group: group, Bytes: bytes})
	}
	return held
}

func TestTheLargestHoldersAreRefused(t *testing.T) {
	const disk = 1_000_000
	var many []store.Held
	for topic := range byte(20) {
		many = append(many, holding("g", 10+topic, 1, 10_000+int64(topic))...)
	}
	forgotten := holding("g", 1, 12, 50_000)
	for _, c := range []struct {
		name               string
		held               []store.Held
		topics, partitions int
	}{
		{"nothing", nil, 0, 0},
		{"less than a twentieth", holding("g", 1, 7, 7000), 0, 0},
		{"two queues hold the same records", append(holding("a", 1, 1, 30_000), holding("b", 1, 1, 30_000)...), 0, 0},
		{"a table", holding("", 1, 12, 50_000), 0, 0},
		{"a thousand small partitions", holding("g", 1, 1000, 600), 1, 1000},
		{"a small queue beside a large one", append(holding("h", 2, 1, 20_000), forgotten...), 1, 12},
		{"a second substantial one", append(holding("h", 2, 1, 60_000), forgotten...), 2, 13},
		{"many similar ones", many, 20, 20},
		{"many beside a large and a tiny one", slices.Concat(many, forgotten, holding("h", 2, 1, 100)), 21, 32},
	} {
		refused, partitions := refusedTopics(c.held, disk), 0
		for _, topic := range refused {
			partitions += len(topic.Partitions)
		}
		if len(refused) != c.topics || partitions != c.partitions {
			t.Errorf("%s: got %d partitions of %d topics refused, want %d of %d",
				c.name, partitions, len(refused), c.partitions, c.topics)
		}
	}
}
