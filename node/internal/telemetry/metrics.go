package telemetry

import (
	"slices"
	"strings"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/store"
)

func (s *Service) metrics(*store.Overview) []core.Metric {
	if s.used.Peek() == 0 {
		return append(new(table).metrics(), exported(nil)...)
	}
	var own []core.Metric
	var clients []instance
	s.locked(func(t *table, _ host.Instant) { own, clients = t.metrics(), t.reporting() })
	return append(own, exported(clients)...)
}

// metrics describes the collection of client metrics.
func (t *table) metrics() []core.Metric {
	rejected := core.Metric{Name: "millrace_telemetry_rejected_pushes_total", Help: "PushTelemetry requests that were rejected, by error.", Kind: core.MetricCounter}
	for _, code := range []wire.ErrorCode{
		wire.ErrInvalidRecord, wire.ErrInvalidRequest, wire.ErrTelemetryTooLarge, wire.ErrThrottlingQuotaExceeded,
		wire.ErrUnknownSubscriptionId, wire.ErrUnsupportedCompressionType,
	} {
		rejected.Samples = append(rejected.Samples, core.Sample{Labels: [][2]string{{"error", code.String()}}, Value: float64(t.rejected[code])})
	}
	dropped := core.Metric{Name: "millrace_telemetry_dropped_points_total", Help: "Data points that clients pushed and that are not exported, by reason.", Kind: core.MetricCounter}
	for reason := unsubscribed; reason <= brokerLimit; reason++ {
		dropped.Samples = append(dropped.Samples, core.Sample{Labels: [][2]string{{"reason", reason.String()}}, Value: float64(t.dropped[reason])})
	}
	return []core.Metric{
		rejected, dropped,
		{Name: "millrace_telemetry_pushes_total", Help: "PushTelemetry requests that were accepted.", Kind: core.MetricCounter, Samples: []core.Sample{{Value: float64(t.pushes)}}},
		core.GaugeMetric("millrace_telemetry_instances", "Client instances that have asked this broker for a subscription or pushed metrics.", float64(t.instances.Len())),
		core.GaugeMetric("millrace_telemetry_series", "Series of client metrics that this broker exports.", float64(t.series)),
	}
}

// exported returns the metrics that clients have pushed, after a family that identifies the clients.
func exported(clients []instance) []core.Metric {
	list := []core.Metric{{Name: "millrace_telemetry_last_push_timestamp_seconds", Kind: core.MetricGauge,
		Help: "Unix time of a client instance's latest push, with its software, address and user."}}
	index := map[string]int{}
	for _, i := range clients {
		identifying := [][2]string{{clientLabel, i.client}, {instanceLabel, i.id.String()}}
		list[0].Samples = append(list[0].Samples, core.Sample{Value: float64(i.report.at.UnixMilli()) / 1000, Labels: slices.Concat(identifying, [][2]string{
			{"client_software_name", i.software}, {"client_software_version", i.version}, {"client_source_address", clip(i.host)}, {"principal", clip(i.user)},
		})})
		for _, s := range i.report.series {
			at, ok := index[s.family]
			if !ok {
				family := core.Metric{Name: s.family, Help: "Pushed by clients (KIP-714).", Kind: core.MetricGauge}
				if strings.HasSuffix(s.family, counterSuffix) {
					family.Kind = core.MetricCounter
				}
				at, index[s.family], list = len(list), len(list), append(list, family)
			}
			all := slices.Concat(identifying, s.labels)
			slices.SortFunc(all, compareNames)
			list[at].Append(all, s.value)
		}
	}
	return list
}
