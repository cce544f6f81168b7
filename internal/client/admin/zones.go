package admin

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
)

// zoneSample is one broker's counters, or the reason why there are none.
type zoneSample struct {
	broker Broker
	report *adminapi.ZoneReport
	err    error
}

// Zones measures the traffic between zones for a period, and prices it. A period of zero means since each broker's start.
func (k Client) Zones(ctx context.Context, period time.Duration, prices ZonePrices) (*ZoneBill, error) {
	samples, err := k.sampleZones(ctx)
	if err != nil {
		return nil, err
	}
	counting := false
	for _, s := range samples {
		counting = counting || s.err == nil
	}
	if period > 0 && counting {
		select {
		case <-time.After(period):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		later, err := k.sampleZones(ctx)
		if err != nil {
			return nil, err
		}
		samples = subtractSamples(later, samples)
	}
	bill := newZoneBill(samples, prices)
	bill.PeriodSeconds = period.Seconds()
	return bill, nil
}

// sampleZones asks all registered brokers, also those that are fenced.
func (k Client) sampleZones(ctx context.Context) ([]zoneSample, error) {
	ctx, cancel := context.WithTimeout(ctx, k.timeout)
	defer cancel()
	cluster, err := k.listBrokers(ctx)
	if err != nil {
		return nil, err
	}
	var ids []int32
	for _, b := range cluster.Brokers {
		if !b.Fenced {
			ids = append(ids, b.ID)
		}
	}
	replies := askEach(ctx, ids, func(ctx context.Context, id int32) (*adminapi.ZoneReport, error) {
		return Call(ctx, k, id, adminapi.CallZones, &struct{}{})
	})
	var samples []zoneSample
	for _, b := range cluster.Brokers {
		s := zoneSample{broker: b, report: replies[b.ID].value, err: replies[b.ID].err}
		switch {
		case errors.Is(s.err, kerr.ClusterAuthorizationFailed):
			return nil, s.err
		case b.Fenced:
			s.err = errors.New("it is down or fenced")
		case s.err == nil && s.report.Zone == "":
			s.err = errors.New("it has no broker.rack")
		}
		samples = append(samples, s)
	}
	return samples, nil
}

// subtractSamples returns what each broker has counted between two samples.
func subtractSamples(later, earlier []zoneSample) (all []zoneSample) {
	before := map[int32]zoneSample{}
	for _, s := range earlier {
		before[s.broker.ID] = s
	}
	for _, s := range later {
		first, listed := before[s.broker.ID]
		delete(before, s.broker.ID)
		switch {
		case s.err != nil:
		case !listed:
			s.err = errors.New("it joined during the period")
		case first.err != nil:
			s.err = first.err
		case first.report.Incarnation != s.report.Incarnation:
			s.err = errors.New("it restarted during the period")
		default:
			subtractReport(s.report, first.report)
		}
		all = append(all, s)
	}
	for _, s := range earlier {
		if _, left := before[s.broker.ID]; left {
			all = append(all, zoneSample{broker: s.broker, err: errors.New("it left during the period")})
		}
	}
	return all
}

// subtractReport subtracts an earlier report of the same incarnation from r. The earlier counts of a topic that was deleted
// meanwhile have moved to Other.
func subtractReport(r, earlier *adminapi.ZoneReport) {
	r.Seconds -= earlier.Seconds
	r.Requests.Add(earlier.Requests, -1)
	r.Other.Add(earlier.Other, -1)
	current := map[string]*adminapi.ZoneTraffic{}
	for i := range r.Topics {
		current[r.Topics[i].ID] = &r.Topics[i].ZoneTraffic
	}
	for _, t := range earlier.Topics {
		from := current[t.ID]
		if from == nil || decreased(*from, t.ZoneTraffic) { // an undeleted topic counts from zero
			from = &r.Other
		}
		from.Add(t.ZoneTraffic, -1)
	}
}

func decreased(later, earlier adminapi.ZoneTraffic) bool {
	later.Add(earlier, -1)
	for _, b := range []adminapi.ZoneBytes{later.Replication, later.Repair, later.Producers, later.Consumers} {
		if min(b.CrossZone, b.SameZone, b.Unknown, b.Bucket) < 0 {
			return true
		}
	}
	return false
}
