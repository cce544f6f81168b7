package trial

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
)

// monitorClient subscribes to a client's metrics and pushes two. The broker must export exactly the subscribed one.
func monitorClient(r *round) {
	const prefix, value = "org.apache.kafka.consumer.", 42
	r.setConfigs(catalog.ResourceClientMetrics, r.name, "metrics", prefix, "interval.ms", "60000",
		"match", "client_id="+r.name+"-.*")
	r.expectConfig(catalog.ResourceClientMetrics, r.name, "metrics", prefix, config.MetricsSource)
	r.step("push client metrics", func() error {
		r.c.Close() // brokers advertise the telemetry APIs only while there is a subscription
		addr := r.c.Any()
		push := &wire.PushTelemetryRequest{Metrics: encodeGauges(r.name, value, prefix+"gauge", "unsubscribed")}
		err := request(r.c, addr, &wire.GetTelemetrySubscriptionsRequest{}, func(a *wire.GetTelemetrySubscriptionsResponse) error {
			push.ClientInstanceId, push.SubscriptionId = a.ClientInstanceId, a.SubscriptionId
			return cmp.Or(a.ErrorCode.Err(), mustEqual("the subscription", a.RequestedMetrics, []string{prefix}))
		})
		if err != nil {
			return err
		}
		if err := request(r.c, addr, push, func(a *wire.PushTelemetryResponse) error { return a.ErrorCode.Err() }); err != nil {
			return err
		}
		q := &adminapi.ActivityRequest{Clients: &adminapi.TelemetryQuery{Group: r.name}}
		report, err := adminapi.CallActivity.Invoke(adminTransport(r.c, addr), q)
		if err != nil {
			return err
		}
		instance := push.ClientInstanceId.String()
		var metrics []adminapi.TelemetryValue
		for _, c := range report.Clients {
			if c.Instance == instance {
				metrics = c.Metrics
			}
		}
		if err := differs("the number of series", len(metrics), 1); err != nil {
			return err
		}
		return expectMetric(r.brokerAt(addr), metrics[0].Name, instance, value)
	})
}

// encodeGauges returns an OTLP MetricsData message of a group's member, in which all gauges have the same value.
func encodeGauges(group string, value float64, names ...string) []byte {
	const fixed64, delimited = 1, 2 // Protobuf's wire types
	field := func(number byte, parts ...[]byte) []byte {
		body := slices.Concat(parts...)
		return append(binary.AppendUvarint([]byte{number<<3 | delimited}, uint64(len(body))), body...)
	}
	point := binary.LittleEndian.AppendUint64([]byte{4<<3 | fixed64}, math.Float64bits(value))
	gauge := field(5, field(1, point))
	var metrics [][]byte
	for _, name := range names {
		metrics = append(metrics, field(2, field(1, []byte(name)), gauge))
	}
	attribute := field(1, field(1, []byte("group_id")), field(2, field(1, []byte(group))))
	resource, scope := field(1, attribute), field(2, metrics...)
	return field(1, resource, scope)
}
