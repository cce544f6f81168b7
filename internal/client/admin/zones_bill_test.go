package admin

import (
	"errors"
	"math"
	"slices"
	"testing"

	"millrace/internal/api/adminapi"
)

var testPrices = ZonePrices{GB: 0.02, ThousandPuts: 0.005, ThousandGets: 0.0004}

// replicated returns a topic with three replicas in three zones.
func replicated(name string, link, bucket int64) adminapi.ZoneTopic {
	return adminapi.ZoneTopic{
		ID: name, Name: name, Mixed: adminapi.RouteShare{Share: 0.5, Followers: 1}, Bucket: adminapi.RouteShare{Share: 1, Followers: 2},
		Replication: adminapi.ZoneBytes{CrossZone: link, Bucket: bucket},
	}
}

func zoneSampleOf(broker int32, seconds float64, topics ...adminapi.ZoneTopic) zoneSample {
	return zoneSample{broker: Broker{ID: broker}, report: &adminapi.ZoneReport{
		Seconds: seconds, Topics: topics, Route: adminapi.RouteModel{LingerSeconds: 0.25, ObjectBytes: 4e6, MinBytesPerSecond: 2e6, Readers: 2},
	}}
}

func TestZoneCosts(t *testing.T) {
	const seconds = 100
	relayed := zoneSampleOf(1, seconds, replicated("t", 0, 2e9))
	relayed.report.Requests = adminapi.BucketRequests{Put: 400, Get: 800, Delete: 9}
	const requests = 400*0.005/1000 + 800*0.0004/1000
	for name, c := range map[string]struct {
		sample                    zoneSample
		cost, link, mixed, bucket float64
		tooLight                  []string
	}{
		"objects by time":  {zoneSampleOf(1, seconds, replicated("t", 2e9, 0)), 0.04, 0, 0.02 - requests, 0.04 - requests, nil},
		"objects by size":  {zoneSampleOf(1, seconds, replicated("t", 32e9, 0)), 0.64, 0, 0.32 - 10*requests, 0.64 - 10*requests, nil},
		"light":            {zoneSampleOf(1, seconds, replicated("t", 1e8, 0)), 0.002, 0, 0, 0, []string{"mixed", "bucket"}},
		"light when mixed": {zoneSampleOf(1, seconds, replicated("t", 3e8, 0)), 0.006, 0, 0, 0.006 - requests, []string{"mixed"}},
		"shared objects":   {zoneSampleOf(1, seconds, replicated("t", 1.5e8, 0), replicated("u", 1.5e8, 0)), 0.006, 0, 0, 0.006 - requests, []string{"mixed"}},
		"on the route":     {relayed, requests, requests - 0.04, -0.02, 0, nil},
	} {
		bill := newZoneBill([]zoneSample{c.sample}, testPrices)
		l, month := bill.Total, float64(secondsPerMonth/seconds)
		got := []float64{l.Cost, l.MonthlyCost / month, l.MonthlySaving.Link / month, l.MonthlySaving.Mixed / month, l.MonthlySaving.Bucket / month}
		want := []float64{c.cost, c.cost, c.link, c.mixed, c.bucket}
		if !slices.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) < 1e-9 }) {
			t.Errorf("%s: got the costs and savings %v, want %v", name, got, want)
		}
		if got := bill.Brokers[0].TooLight; !slices.Equal(got, c.tooLight) {
			t.Errorf("%s: too light for %v, want %v", name, got, c.tooLight)
		}
	}
}

func TestZonePeriod(t *testing.T) {
	earlier := []zoneSample{
		zoneSampleOf(1, 50, replicated("kept", 100, 0), replicated("deleted", 1000, 0), replicated("idle", 7, 0)),
		zoneSampleOf(2, 50), {broker: Broker{ID: 3}, err: errors.New("no response")}, zoneSampleOf(4, 50),
	}
	later := []zoneSample{
		zoneSampleOf(1, 60, replicated("kept", 130, 0), replicated("new", 20, 0), replicated("idle", 7, 0)),
		zoneSampleOf(2, 70, replicated("kept", 500, 0)), zoneSampleOf(3, 60), zoneSampleOf(5, 1),
	}
	later[0].report.Other.Replication.CrossZone = 1004
	later[1].report.Incarnation = "another"
	bill := newZoneBill(subtractSamples(later, earlier), testPrices)
	var bytes []int64
	for _, l := range append(bill.Topics, bill.Other, bill.Total) {
		bytes = append(bytes, l.Replication.CrossZone)
	}
	if want := []int64{30, 20, 4, 54}; !slices.Equal(bytes, want) || bill.Brokers[0].Seconds != 10 {
		t.Errorf("got the bytes %v in %v s, want %v in 10 s", bytes, bill.Brokers[0].Seconds, want)
	}
	var reasons []string
	for _, b := range bill.Brokers {
		reasons = append(reasons, b.NotCounted)
	}
	want := []string{"", "it restarted during the period", "no response", "it joined during the period", "it left during the period"}
	if !slices.Equal(reasons, want) || bill.Complete {
		t.Errorf("got the reasons %q and complete=%v, want %q and false", reasons, bill.Complete, want)
	}
}

func TestGetsOfFollowersBelongToTheLeadersTopic(t *testing.T) {
	follower := zoneSampleOf(2, 100)
	follower.report.Requests.Get = 400
	bill := newZoneBill([]zoneSample{zoneSampleOf(1, 100, replicated("t", 0, 2e9)), follower}, testPrices)
	if got := bill.Topics[0].Gets; math.Abs(got-400) > 1e-6 || bill.Other.Gets != 0 {
		t.Errorf("got %v GETs for the topic and %v others, want 400 and 0", got, bill.Other.Gets)
	}
}

func TestRouteThatStaysOnLinksMissesSavings(t *testing.T) {
	for want, topic := range map[bool]adminapi.ZoneTopic{true: replicated("t", 2e9, 0), false: replicated("t", 1e6, 2e9)} {
		topic.Route = "bucket"
		if got := newZoneBill([]zoneSample{zoneSampleOf(1, 100, topic)}, testPrices).Topics[0].MissesSavings(); got != want {
			t.Errorf("%+v: got %v, want %v", topic.Replication, got, want)
		}
	}
}
