package routelimit

import (
	"strings"
	"time"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
)

// A topic returns to the bucket after a hold time without reports. If it is limited again within maxHold, its next hold is
// holdFactor times as long, so that a periodic job does not move it back and forth.
const (
	firstHold  = time.Minute
	holdFactor = 8
	maxHold    = 8 * time.Hour
)

// record is the value of a catalog.RouteLimited document.
type record struct {
	Topic catalog.ID    `json:"topic"`
	Hold  time.Duration `json:"hold"`
}

// recorded returns the keys of the catalog.RouteLimited documents.
func recorded(image *catalog.Image) (keys []string) {
	image.Documents.From(catalog.RouteLimited, func(key ordered.String, _ *catalog.Document) bool {
		ours := strings.HasPrefix(string(key), catalog.RouteLimited)
		if ours {
			keys = append(keys, string(key))
		}
		return ours
	})
	return keys
}

// topicHistory is what a controller remembers of a limited topic. A new controller starts each hold time anew.
type topicHistory struct {
	reported host.Instant
	hold     time.Duration
}

// controller keeps the documents. It belongs to the service's task.
type controller struct {
	broker *core.Broker
	topics ordered.Map[catalog.ID, topicHistory]
}

// step records the reported topics, and releases those whose hold time has passed.
func (c *controller) step(reported []catalog.ID) {
	if !c.broker.IsController() {
		c.topics = ordered.Map[catalog.ID, topicHistory]{}
		return
	}
	now := c.broker.Host.Clock.Now()
	for id, h := range c.topics.All {
		if now.Sub(h.reported) > h.hold+maxHold {
			c.topics = c.topics.Delete(id)
		}
	}
	for _, id := range reported {
		if err := c.limit(id, now); err != nil {
			return // the next step repeats it
		}
	}
	for _, key := range recorded(c.broker.Store.Catalog()) {
		if err := c.releaseIfDue(key, now); err != nil {
			return
		}
	}
}

// inBucket returns a topic if it exists and asks for the bucket.
func inBucket(image *catalog.Image, id catalog.ID) (*catalog.Topic, bool) {
	t, exists := image.TopicByID(id)
	return t, exists && image.RouteOf(t) == catalog.RouteBucket
}

func (c *controller) limit(id catalog.ID, now host.Instant) error {
	image := c.broker.Store.Catalog()
	t, ok := inBucket(image, id)
	if !ok {
		return nil
	}
	key := catalog.RouteLimited + id.String()
	var r record
	if image.Document(key, &r) == 0 {
		before, _ := c.topics.Get(id)
		r = record{id, min(max(firstHold, holdFactor*before.hold), maxHold)}
		if err := c.broker.Change(catalog.NewDocument(key, 0, r)); err != nil {
			return err
		}
		c.broker.Host.Log.Warn("a topic takes the route mixed, because the bucket's latency limits its producers", "topic", t.Name, "hold", r.Hold)
	}
	c.topics = c.topics.Set(id, topicHistory{now, r.Hold})
	return nil
}

func (c *controller) releaseIfDue(key string, now host.Instant) error {
	image := c.broker.Store.Catalog()
	var r record
	remove := catalog.SetDocument{Key: key, Version: image.Document(key, &r)}
	t, ok := inBucket(image, r.Topic)
	if !ok {
		c.topics = c.topics.Delete(r.Topic)
		return c.broker.Change(remove)
	}
	h, known := c.topics.Get(r.Topic)
	if !known {
		c.topics = c.topics.Set(r.Topic, topicHistory{now, r.Hold})
		return nil
	}
	if now.Sub(h.reported) < r.Hold {
		return nil
	}
	if err := c.broker.Change(remove); err != nil {
		return err
	}
	c.broker.Host.Log.Info("a topic returns to the route bucket", "topic", t.Name)
	return nil
}
