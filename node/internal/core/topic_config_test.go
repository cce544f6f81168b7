package core

import (
	"encoding/binary"
	"fmt"
	"testing"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host"
)

// oneTask is enough of host.Tasks for a Snapshot.
type oneTask struct{ host.Tasks }

func (oneTask) Yield() {}

func cachingSettings() *Settings {
	s := newSettings(Config{NodeID: 1}, nil)
	s.topicConfigs = host.NewSnapshot(oneTask{}, new(topicConfigCache))
	return s
}

func topicWithRetention(id, ms int) *catalog.Topic {
	t := &catalog.Topic{Name: fmt.Sprint(id), Configs: catalog.Configs{{Name: "retention.ms", Value: fmt.Sprint(ms)}}}
	binary.LittleEndian.PutUint64(t.ID[:], uint64(id))
	return t
}

func TestTopicConfigCacheIsCurrentAndBounded(t *testing.T) {
	s, image := cachingSettings(), new(catalog.Image)
	for ms := range 1000 {
		topic := topicWithRetention(ms/2, ms) // each topic is altered once, and is then deleted
		if got := s.TopicConfig(image, topic).RetentionMs; got != int64(ms) {
			t.Fatalf("got retention.ms %d, want %d", got, ms)
		}
		cache := s.topicConfigs.Load()
		s.TopicConfig(image, topic)
		if s.topicConfigs.Load() != cache {
			t.Fatal("the second call has computed the config, want it cached")
		}
		if cache.Len() > spareTopicConfigs {
			t.Fatalf("got %d entries, want at most %d", cache.Len(), spareTopicConfigs)
		}
	}
}

// BenchmarkTopicConfig looks up topics with overrides in turn, as Produce does once for each topic of a request.
func BenchmarkTopicConfig(b *testing.B) {
	for _, size := range []struct{ used, all int }{{1, 1}, {10, 10_000}, {100, 10_000}} {
		s, image := cachingSettings(), new(catalog.Image)
		var topics []*catalog.Topic
		for id := range size.all {
			t := topicWithRetention(id, 1000)
			topics = append(topics, t)
			image.Topics = image.Topics.Set(ordered.String(t.Name), t)
			s.TopicConfig(image, t)
		}
		b.Run(fmt.Sprintf("%d of %d", size.used, size.all), func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				s.TopicConfig(image, topics[i%size.used*(size.all/size.used)])
			}
		})
	}
}
