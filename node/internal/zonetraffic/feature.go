package zonetraffic

import (
	"millrace/internal/api/adminapi"
	"millrace/node/access"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/routelimit"
	"millrace/node/internal/zones"
	"millrace/node/store"
)

// Service reports a broker's traffic between zones.
type Service struct {
	core.Feature
	broker     *core.Broker
	routeLimit *routelimit.Service
	// started is when the broker began to count.
	started host.Instant
}

// New returns the feature.
func New(b *core.Broker, routeLimit *routelimit.Service) *Service {
	s := &Service{broker: b, routeLimit: routeLimit}
	s.Feature = core.Feature{
		Name: "zones", Init: s.init, Metrics: s.metrics,
		AdminCalls: []core.AdminCall{core.Admin(adminapi.CallZones, core.OnCluster(access.Describe), s.report)},
	}
	return s
}

func (s *Service) init() error {
	if s.broker.Config.Rack != "" {
		s.started = s.broker.Host.Clock.Now()
	}
	return nil
}

func (s *Service) metrics(*store.Overview) []core.Metric {
	var families core.Families
	total := families.Add("millrace_zone_bytes_total", core.MetricCounter,
		"Bytes exchanged with brokers, producers and consumers, by cause and path: cross_zone, same_zone, bucket, or unknown. Only with broker.rack.")
	byTopic := families.Add("millrace_topic_zone_bytes_total", core.MetricCounter,
		"The records among them by topic, for up to 10,000 topics, without the path same_zone.")
	var sum zones.Bytes
	topics := s.broker.Store.Zones().Read()
	for _, t := range topics {
		for cause := range zones.Causes {
			for path := range zones.Paths {
				bytes := t.Bytes[cause][path]
				sum[cause][path] += bytes
				if t.Topic != nil && bytes > 0 && path != zones.SameZone {
					byTopic.Sample(float64(bytes), "cause", cause.String(), "path", path.String(), "topic", t.Topic.Name)
				}
			}
		}
	}
	for cause := range zones.Causes {
		for path := range zones.Paths {
			possible := path != zones.Bucket || cause == zones.Replication
			if len(topics) > 0 && possible {
				total.Sample(float64(sum[cause][path]), "cause", cause.String(), "path", path.String())
			}
		}
	}
	return families.List()
}
