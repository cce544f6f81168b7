package zonetraffic

import (
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/zones"
)

// report names topics, which DESCRIBE on the cluster allows.
func (s *Service) report(c *core.Request, _ *struct{}) (*adminapi.ZoneReport, error) {
	b := s.broker
	meter := b.Store.Zones()
	if meter == nil {
		return &adminapi.ZoneReport{}, nil
	}
	r := &adminapi.ZoneReport{
		Zone: b.Config.Rack, Incarnation: b.Store.Identity().Incarnation.String(), Seconds: c.Now().Sub(s.started).Seconds(),
		Route: s.routeModel(),
	}
	if b.Relay != nil {
		stats := b.Relay.Stats()
		r.Requests = adminapi.BucketRequests{Put: stats.Puts.Load(), Get: stats.Gets.Load(), Delete: stats.Deletes.Load(), List: stats.Lists.Load()}
	}
	image, readers := b.Store.Catalog(), map[int32]bool{}
	for _, t := range meter.Read() {
		if t.Topic == nil {
			r.Other = trafficOf(t.Bytes)
			continue
		}
		topic := adminapi.ZoneTopic{
			ID: t.Topic.ID.String(), Name: t.Topic.Name, Route: image.RouteOf(t.Topic).String(), ZoneTraffic: trafficOf(t.Bytes),
			LatencyLimited: s.routeLimit.Limits(image, t.Topic),
		}
		if !catalog.IsInternal(t.Topic.Name) {
			topic.Mixed, topic.Bucket = s.shares(t.Topic, b.TopicConfig(image, t.Topic).MinInsyncReplicas, readers)
		}
		r.Topics = append(r.Topics, topic)
	}
	r.Route.Readers = len(readers)
	return r, nil
}

// routeModel derives the relay's limits from the configs, because a broker without a bucket has no relay to ask.
func (s *Service) routeModel() adminapi.RouteModel {
	o := s.broker.RelayOptions().WithDefaults()
	linger := o.Linger.Seconds()
	return adminapi.RouteModel{LingerSeconds: linger, ObjectBytes: int64(o.ObjectBytes), MinBytesPerSecond: float64(o.Threshold()) / linger}
}

func trafficOf(b zones.Bytes) adminapi.ZoneTraffic {
	of := func(c zones.Cause) adminapi.ZoneBytes {
		return adminapi.ZoneBytes{
			CrossZone: b[c][zones.CrossZone], SameZone: b[c][zones.SameZone], Unknown: b[c][zones.UnknownZone], Bucket: b[c][zones.Bucket],
		}
	}
	return adminapi.ZoneTraffic{
		Replication: of(zones.Replication), Repair: of(zones.Repair), Producers: of(zones.Producers), Consumers: of(zones.Consumers),
	}
}

// shares returns what each route could send through the bucket, if the partitions of a topic have equal traffic. It adds their
// followers in other zones to readers.
func (s *Service) shares(t *catalog.Topic, minInSync int, readers map[int32]bool) (mixed, bucket adminapi.RouteShare) {
	var distant, late tally
	for _, p := range s.ledPartitions(t) {
		followers := 0
		for _, node := range p.Replicas {
			if s.broker.Store.Zones().PathToBroker(node) == zones.CrossZone {
				readers[node] = true
				followers++
			}
		}
		distant.add(followers)
		late.add(outsideQuorum(len(p.Replicas), followers, minInSync))
	}
	return late.shareOf(distant), distant.shareOf(distant)
}

// ledPartitions returns the partitions that this broker leads. If there are none, its bytes are from an earlier leadership, and
// it returns those that it could lead.
func (s *Service) ledPartitions(t *catalog.Topic) []*catalog.Partition {
	var led, hosted []*catalog.Partition
	self := s.broker.Config.NodeID
	for _, p := range t.Partitions {
		if !slices.Contains(p.Replicas, self) {
			continue
		}
		hosted = append(hosted, p)
		if leader, known := s.broker.Store.Leader(p.Shard); known && leader.Node == self {
			led = append(led, p)
		}
	}
	if len(led) == 0 {
		return hosted
	}
	return led
}

// outsideQuorum returns how many of the followers in other zones an acknowledgement does not need.
func outsideQuorum(replicas, distant, minInSync int) int {
	quorum := min(max(replicas/2+1, minInSync), replicas)
	return min(distant, replicas-quorum)
}

// tally counts followers, and the partitions that have any.
type tally struct{ followers, partitions float64 }

func (t *tally) add(followers int) {
	if followers > 0 {
		t.followers += float64(followers)
		t.partitions++
	}
}

func (t tally) shareOf(all tally) adminapi.RouteShare {
	if t.followers == 0 {
		return adminapi.RouteShare{}
	}
	return adminapi.RouteShare{Share: t.followers / all.followers, Followers: t.followers / t.partitions}
}
