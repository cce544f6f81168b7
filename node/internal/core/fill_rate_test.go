package core

import (
	"math"
	"strconv"
	"testing"

	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/store"
	"millrace/partition"
)

// TestFillRate asks how fast partitions are copied while the rates of both sides change.
func TestFillRate(t *testing.T) {
	image := &catalog.Image{}
	set := func(kind catalog.ResourceType, name, config, value string) {
		t.Helper()
		next, result := catalog.Apply(image, image.Index+1, catalog.SetConfigs{Type: kind, Name: name, Changes: []catalog.ConfigChange{{Name: config, Value: value}}})
		if result.Error != 0 {
			t.Fatal(result.Message)
		}
		image = next
	}
	apply := func(c catalog.Command) catalog.Result {
		t.Helper()
		next, result := catalog.Apply(image, image.Index+1, c)
		if result.Error != 0 {
			t.Fatal(result.Message)
		}
		image = next
		return result
	}
	for node := range int32(3) {
		apply(catalog.RegisterBroker{Node: node, Directory: catalog.ID{byte(node + 1)}, Incarnation: catalog.ID{byte(node + 1)}})
	}
	topic := apply(catalog.CreateTopic{ID: catalog.ID{9}, Name: "t", Partitions: 2, Replication: 3}).Topic
	id := partition.ID{Topic: topic.ID, Index: 1}
	s := newSettings(Config{NodeID: 2}, nil)
	want := func(id partition.ID, from int32, rate int64) {
		t.Helper()
		if got := s.fillRate(image, id, from); got != rate {
			t.Errorf("%v from %d at %d bytes a second, want %d", id, from, got, rate)
		}
	}
	want(id, 0, store.DefaultFillRate)
	for node, rate := range map[string]int{"0": 3000, "1": 1000, "2": 2000} {
		set(catalog.ResourceBroker, node, config.LeaderRate, strconv.Itoa(rate))
		set(catalog.ResourceBroker, node, config.FollowerRate, strconv.Itoa(10*rate))
	}
	want(id, 0, store.DefaultFillRate) // no replica is throttled
	set(catalog.ResourceTopic, "t", config.ThrottledLeaders, "1:0,1:1")
	want(id, 0, 3000)
	want(id, 1, 1000)
	want(id, 2, store.DefaultFillRate)
	want(id, -1, store.DefaultFillRate)
	set(catalog.ResourceTopic, "t", config.ThrottledLeaders, "*")
	want(id, 2, store.DefaultFillRate) // its own files
	set(catalog.ResourceTopic, "t", config.ThrottledLeaders, "1:0,1:1")
	set(catalog.ResourceTopic, "t", config.ThrottledFollowers, "*")
	set(catalog.ResourceBroker, "2", config.FollowerRate, "0")
	want(id, 0, 1)
	want(partition.ID{Topic: topic.ID}, 1, 1)
	s = newSettings(Config{NodeID: 2, FillRate: -1}, nil)
	want(partition.ID{Topic: catalog.ID{7}}, 1, math.MaxInt64)
	s = newSettings(Config{NodeID: 1, FillRate: 5000}, nil)
	want(id, 0, 3000)
	want(partition.ID{Topic: topic.ID}, 2, 5000)
}
