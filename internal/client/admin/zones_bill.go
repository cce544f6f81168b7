package admin

import (
	"cmp"
	"slices"

	"millrace/internal/api/adminapi"
)

const secondsPerMonth = 30 * 24 * 3600

// ZonePrices are in any one currency.
type ZonePrices struct {
	// GB is the price of 10^9 bytes between zones, for both ends together.
	GB float64 `json:"gb"`
	// ThousandPuts is also the price of LIST requests. DELETE requests are free.
	ThousandPuts float64 `json:"thousandPuts"`
	ThousandGets float64 `json:"thousandGets"`
}

func (p ZonePrices) ofBytes(bytes float64) float64 { return bytes / 1e9 * p.GB }

func (p ZonePrices) ofRequests(puts, gets float64) float64 {
	return (puts*p.ThousandPuts + gets*p.ThousandGets) / 1000
}

// ZoneBill is a cluster's traffic between zones, and its cost.
type ZoneBill struct {
	// PeriodSeconds is zero if each broker is counted from its start.
	PeriodSeconds float64    `json:"periodSeconds"`
	Prices        ZonePrices `json:"prices"`
	// Complete reports whether every broker is counted.
	Complete bool         `json:"complete"`
	Brokers  []ZoneBroker `json:"brokers"`
	// Topics have traffic in the period, or are limited by latency. The most expensive is first.
	Topics []ZoneLine `json:"topics"`
	// Other is adminapi.ZoneReport.Other, with the requests that carried no records.
	Other    ZoneLine                `json:"other"`
	Total    ZoneLine                `json:"total"`
	Requests adminapi.BucketRequests `json:"requests"`
}

// ZoneBroker says whether a broker's traffic is part of a bill.
type ZoneBroker struct {
	ID   int32  `json:"broker"`
	Zone string `json:"zone,omitempty"`
	// Seconds is the time that its counts cover. NotCounted is the reason why it has none.
	Seconds    float64 `json:"seconds,omitempty"`
	NotCounted string  `json:"notCounted,omitempty"`
	// TooLight lists the routes with which it would stay on links, because its traffic does not pay for the requests.
	TooLight []string `json:"tooLight,omitempty"`
}

// ZoneLine is the traffic and cost of a topic, or a sum. Costs omit the bytes whose zone is unknown.
type ZoneLine struct {
	Topic string `json:"topic,omitempty"`
	Route string `json:"route,omitempty"`
	// LatencyLimited is as in adminapi.ZoneTopic. MonthlySaving.Bucket is then what tuning the producers would save.
	LatencyLimited bool `json:"latencyLimited,omitempty"`
	adminapi.ZoneTraffic
	// Puts and Gets divide the requests among the topics, by their bytes through the bucket.
	Puts float64 `json:"puts"`
	Gets float64 `json:"gets"`
	// Cost is that of the period, and MonthlyCost that of 30 days at the same rate.
	Cost        float64 `json:"cost"`
	MonthlyCost float64 `json:"monthlyCost"`
	// MonthlySaving estimates by how much MonthlyCost would fall if all topics had a route. It may be negative.
	MonthlySaving RouteSavings `json:"monthlySaving"`
}

// RouteSavings has an amount for each value of replication.route.
type RouteSavings struct {
	Link   float64 `json:"link"`
	Mixed  float64 `json:"mixed"`
	Bucket float64 `json:"bucket"`
}

// MissesSavings reports whether the topic has a route that should have saved much more than it did.
func (l ZoneLine) MissesSavings() bool {
	missed := map[string]float64{"mixed": l.MonthlySaving.Mixed, "bucket": l.MonthlySaving.Bucket}[l.Route]
	tookLinks := 4*l.Replication.CrossZone > l.Replication.Bucket
	return tookLinks && missed > l.MonthlyCost/5
}

func (l *ZoneLine) add(other ZoneLine) {
	l.Add(other.ZoneTraffic, 1)
	l.Puts += other.Puts
	l.Gets += other.Gets
	l.Cost += other.Cost
	l.MonthlyCost += other.MonthlyCost
	l.MonthlySaving.Link += other.MonthlySaving.Link
	l.MonthlySaving.Mixed += other.MonthlySaving.Mixed
	l.MonthlySaving.Bucket += other.MonthlySaving.Bucket
}

func newZoneBill(samples []zoneSample, prices ZonePrices) *ZoneBill {
	bill := &ZoneBill{Prices: prices, Complete: true, Topics: []ZoneLine{}}
	positions := map[string]int{}
	getsPerByte := getsPerRelayedByte(samples)
	for _, s := range samples {
		broker := ZoneBroker{ID: s.broker.ID, Zone: s.broker.Rack}
		if s.err != nil {
			broker.NotCounted, bill.Complete = s.err.Error(), false
			bill.Brokers = append(bill.Brokers, broker)
			continue
		}
		p := newBrokerPricing(s.report, prices, getsPerByte)
		broker.Seconds, broker.TooLight = s.report.Seconds, p.tooLight()
		bill.Brokers = append(bill.Brokers, broker)
		bill.Requests.Add(s.report.Requests, 1)
		bill.Other.add(p.otherLine())
		for _, t := range s.report.Topics {
			if t.ZoneTraffic == (adminapi.ZoneTraffic{}) && !t.LatencyLimited {
				continue
			}
			if _, listed := positions[t.ID]; !listed {
				positions[t.ID] = len(bill.Topics)
				bill.Topics = append(bill.Topics, ZoneLine{Topic: t.Name, Route: t.Route})
			}
			line := &bill.Topics[positions[t.ID]]
			line.add(p.topicLine(t))
			line.LatencyLimited = line.LatencyLimited || t.LatencyLimited
		}
	}
	bill.Total = bill.Other
	for _, l := range bill.Topics {
		bill.Total.add(l)
	}
	slices.SortFunc(bill.Topics, func(a, b ZoneLine) int {
		return cmp.Or(cmp.Compare(b.MonthlyCost, a.MonthlyCost), cmp.Compare(a.Topic, b.Topic))
	})
	return bill
}

// brokerPricing prices one broker's report. Topics share the objects of a broker, so the requests and the decision to stay on
// links are the broker's.
type brokerPricing struct {
	report *adminapi.ZoneReport
	prices ZonePrices
	// monthly converts an amount of the report's period to one of 30 days.
	monthly float64
	// relayed is the bytes of all topics that went through the bucket.
	relayed int64
	// gets are the GETs that those bytes caused on the followers.
	gets          float64
	mixed, bucket routeEstimate
}

// relayedBytes returns the bytes that a broker has sent through the bucket.
func relayedBytes(r *adminapi.ZoneReport) int64 {
	bytes := r.Other.Sum().Bucket
	for _, t := range r.Topics {
		bytes += t.Sum().Bucket
	}
	return bytes
}

// getsPerRelayedByte returns the cluster's GETs for each byte through the bucket, or 0 if there were no such bytes. The bytes
// are counted by leaders, and the GETs by followers.
func getsPerRelayedByte(samples []zoneSample) float64 {
	var gets, bytes int64
	for _, s := range samples {
		if s.err == nil {
			gets += s.report.Requests.Get
			bytes += relayedBytes(s.report)
		}
	}
	if bytes == 0 {
		return 0
	}
	return float64(gets) / float64(bytes)
}

func newBrokerPricing(r *adminapi.ZoneReport, prices ZonePrices, getsPerByte float64) brokerPricing {
	p := brokerPricing{
		report: r, prices: prices, monthly: secondsPerMonth / max(r.Seconds, 0.001), relayed: relayedBytes(r),
		mixed:  estimateRoute(r, prices, func(t adminapi.ZoneTopic) adminapi.RouteShare { return t.Mixed }),
		bucket: estimateRoute(r, prices, func(t adminapi.ZoneTopic) adminapi.RouteShare { return t.Bucket }),
	}
	p.gets = float64(r.Requests.Get) // those of probes
	if getsPerByte > 0 {
		p.gets = getsPerByte * float64(p.relayed)
	}
	return p
}

func (p brokerPricing) tooLight() (routes []string) {
	if p.mixed.tooLight {
		routes = append(routes, "mixed")
	}
	if p.bucket.tooLight {
		routes = append(routes, "bucket")
	}
	return routes
}

// line prices traffic with a fraction of the broker's requests. It also returns the cost of these requests.
func (p brokerPricing) line(t adminapi.ZoneTraffic, fraction float64) (l ZoneLine, requests float64) {
	all := p.report.Requests
	l = ZoneLine{ZoneTraffic: t, Puts: fraction * float64(all.Put), Gets: fraction * p.gets}
	requests = p.prices.ofRequests(l.Puts+fraction*float64(all.List), l.Gets)
	l.Cost = p.prices.ofBytes(float64(t.Sum().CrossZone)) + requests
	l.MonthlyCost = l.Cost * p.monthly
	return l, requests
}

func (p brokerPricing) otherLine() ZoneLine {
	fraction := 1.0 // probes and deletions
	if p.relayed > 0 {
		fraction = float64(p.report.Other.Sum().Bucket) / float64(p.relayed)
	}
	l, _ := p.line(p.report.Other, fraction)
	return l
}

func (p brokerPricing) topicLine(t adminapi.ZoneTopic) ZoneLine {
	l, requests := p.line(t.ZoneTraffic, float64(t.Sum().Bucket)/float64(max(p.relayed, 1)))
	now := p.prices.ofBytes(float64(t.Replication.CrossZone)) + requests
	bytes := distantBytes(t)
	l.MonthlySaving = RouteSavings{
		Link:   (now - p.prices.ofBytes(bytes)) * p.monthly,
		Mixed:  (now - p.mixed.cost(bytes, t.Mixed, p.prices)) * p.monthly,
		Bucket: (now - p.bucket.cost(bytes, t.Bucket, p.prices)) * p.monthly,
	}
	return l
}

// distantBytes returns the bytes that a topic's followers in other zones got, by any route.
func distantBytes(t adminapi.ZoneTopic) float64 {
	return float64(t.Replication.CrossZone + t.Replication.Bucket)
}

// routeEstimate is what a broker would do if all topics had the same route, and their traffic were steady.
type routeEstimate struct {
	tooLight bool
	// perUploadedByte is the cost of the requests, divided by the bytes of the objects.
	perUploadedByte float64
}

func estimateRoute(r *adminapi.ZoneReport, prices ZonePrices, shareOf func(adminapi.ZoneTopic) adminapi.RouteShare) routeEstimate {
	var downloaded, uploaded float64
	for _, t := range r.Topics {
		if s := shareOf(t); s.Share > 0 {
			downloaded += distantBytes(t) * s.Share
			uploaded += distantBytes(t) * s.Share / s.Followers
		}
	}
	if uploaded == 0 {
		return routeEstimate{}
	}
	if downloaded < r.Route.MinBytesPerSecond*r.Seconds {
		return routeEstimate{tooLight: true}
	}
	objects := max(r.Seconds/r.Route.LingerSeconds, uploaded/float64(r.Route.ObjectBytes))
	return routeEstimate{perUploadedByte: prices.ofRequests(objects, objects*float64(r.Route.Readers)) / uploaded}
}

// cost returns the cost of sending bytes to followers in other zones.
func (e routeEstimate) cost(bytes float64, s adminapi.RouteShare, prices ZonePrices) float64 {
	if e.tooLight || s.Share == 0 {
		return prices.ofBytes(bytes)
	}
	return prices.ofBytes(bytes*(1-s.Share)) + bytes*s.Share/s.Followers*e.perUploadedByte
}
