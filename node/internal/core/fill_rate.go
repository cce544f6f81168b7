package core

import (
	"strconv"

	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/store"
	"millrace/partition"
)

// fillRate returns the rate limit for copying a partition from another broker: Config.FillRate, and for throttled replicas the
// rates of both brokers.
func (s *Settings) fillRate(image *catalog.Image, id partition.ID, from int32) int64 {
	rate := s.Config.FillRate
	if rate <= 0 {
		rate = store.DefaultFillRate
	}
	t, ok := image.StoredTopic(id.Topic)
	if !ok || from < 0 || from == s.Config.NodeID {
		return rate
	}
	here := s.Layers(image)
	if here.Set(config.FollowerRate) && config.Throttled(t.Configs, config.ThrottledFollowers, id.Index, s.Config.NodeID) {
		rate = min(rate, here.Int(config.FollowerRate))
	}
	there := config.Layers{
		Broker:  image.Configs(catalog.ResourceBroker, strconv.Itoa(int(from))),
		Cluster: image.Configs(catalog.ResourceBroker, ""),
	}
	if there.Set(config.LeaderRate) && config.Throttled(t.Configs, config.ThrottledLeaders, id.Index, from) {
		rate = min(rate, there.Int(config.LeaderRate))
	}
	return max(rate, 1)
}
