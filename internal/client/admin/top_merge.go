package admin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

const (
	// minFamily is how many similar client IDs must have come and gone to be shown as one client.
	minFamily = 5
	// maxTopTopics limits TopClient.Topics.
	maxTopTopics = 8
)

// usagePart is an entry of one broker's report. Brokers cover different times, so only rates can be added.
type usagePart struct {
	broker  int32
	seconds float64
	*adminapi.ClientUsage
}

// usageParts are all entries about one client.
type usageParts []usagePart

// rate returns a count per second, over all brokers.
func (parts usageParts) rate(count func(usagePart) int64) (sum float64) {
	for _, p := range parts {
		sum += float64(count(p)) / p.seconds
	}
	return sum
}

// peak returns a count per second at the broker where that is highest. Quotas apply to each broker.
func (parts usageParts) peak(count func(usagePart) int64) (highest float64) {
	rates := map[int32]float64{}
	for _, p := range parts {
		rates[p.broker] += float64(count(p)) / p.seconds
		highest = max(highest, rates[p.broker])
	}
	return highest
}

// gone reports whether the client has closed all its connections.
func (parts usageParts) gone() bool {
	return !slices.ContainsFunc(parts, func(p usagePart) bool { return p.Connections > 0 })
}

func newTop(q TopQuery, reports map[int32]*adminapi.ClientsReport, missing []MissingBroker) *Top {
	t := &Top{Clients: []TopClient{}, Brokers: slices.Sorted(maps.Keys(reports)), Missing: missing, Notes: []string{}}
	clients := map[adminapi.ClientIdentity]usageParts{}
	for _, id := range t.Brokers {
		r := reports[id]
		t.Seconds = max(t.Seconds, r.Seconds)
		t.OwnOnly = t.OwnOnly || r.OwnOnly
		for i := range r.Clients {
			usage := &r.Clients[i]
			clients[usage.ClientIdentity] = append(clients[usage.ClientIdentity], usagePart{id, r.Seconds, usage})
		}
	}
	joinFamilies(clients)
	unsure := 0
	for identity, parts := range clients {
		c := newTopClient(identity, parts)
		switch {
		case q.Topic == "" || c.narrowTo(q.Topic):
			t.Clients = append(t.Clients, c)
		case slices.ContainsFunc(parts, func(p usagePart) bool { return p.TopicsOmitted }):
			unsure++
		}
	}
	t.order(q)
	t.addNotes(reports, unsure)
	return t
}

// joinFamilies merges the clients that have come and gone under generated IDs. An application that creates a producer
// for each send would otherwise be hundreds of idle clients.
func joinFamilies(clients map[adminapi.ClientIdentity]usageParts) {
	families := map[adminapi.ClientIdentity][]adminapi.ClientIdentity{}
	for identity, parts := range clients {
		if family := identity.Family(); family != identity && parts.gone() {
			families[family] = append(families[family], identity)
		}
	}
	for family, members := range families {
		if len(members) < minFamily && clients[family] == nil {
			continue
		}
		slices.SortFunc(members, compareIdentities)
		for _, member := range members {
			clients[family] = append(clients[family], clients[member]...)
			delete(clients, member)
		}
	}
}

func compareIdentities(a, b adminapi.ClientIdentity) int {
	return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.Address, b.Address),
		cmp.Compare(a.Library, b.Library), cmp.Compare(a.Version, b.Version))
}

func newTopClient(identity adminapi.ClientIdentity, parts usageParts) TopClient {
	c := TopClient{
		ClientIdentity: identity,
		Connects:       parts.rate(func(p usagePart) int64 { return p.Connects }),
		BytesIn:        parts.rate(func(p usagePart) int64 { return p.BytesIn }),
		BytesOut:       parts.rate(func(p usagePart) int64 { return p.BytesOut }),
		Requests:       parts.rate(func(p usagePart) int64 { return p.Requests }),
		Produces:       parts.rate(func(p usagePart) int64 { return p.Produces }),
		Fetches:        parts.rate(func(p usagePart) int64 { return p.Fetches }),
		Errors:         parts.rate(func(p usagePart) int64 { return p.Errors }),
		Throttled:      parts.rate(func(p usagePart) int64 { return p.Throttled }),
		Topics:         busiestTopics(parts),
	}
	if c.Throttled > 0 {
		nanos := parts.rate(func(p usagePart) int64 { return p.ThrottleNanos })
		c.ThrottleMs = nanos / c.Throttled / float64(time.Millisecond)
	}
	var records recordRates
	for _, p := range parts {
		c.Brokers = append(c.Brokers, p.broker)
		c.Connections += p.Connections
		c.WaitSeconds = max(c.WaitSeconds, p.WaitSeconds)
		records.add(&p.RecordCounts, p.seconds)
	}
	slices.Sort(c.Brokers)
	c.Brokers = slices.Compact(c.Brokers)
	c.TopBatches = records.batchSizes()
	c.Quota = byteQuota(identity, parts)
	c.Advice = advise(&c, parts)
	if c.Throttled > 0 || c.WaitSeconds > 0 {
		c.withdrawQuotas()
	}
	return c
}

// recordRates are adminapi.RecordCounts per second.
type recordRates struct{ batches, produced, records, fetched float64 }

func (r *recordRates) add(c *adminapi.RecordCounts, seconds float64) {
	r.batches += float64(c.Batches) / seconds
	r.produced += float64(c.ProducedBytes) / seconds
	r.records += float64(c.ProducedRecords) / seconds
	r.fetched += float64(c.FetchedBytes) / seconds
}

func (r *recordRates) batchSizes() TopBatches {
	if r.batches == 0 {
		return TopBatches{}
	}
	return TopBatches{Records: r.records, BatchBytes: r.produced / r.batches, BatchRecords: r.records / r.batches}
}

func busiestTopics(parts usageParts) []TopTopic {
	rates := map[string]recordRates{}
	for _, p := range parts {
		for _, t := range p.Topics {
			sum := rates[t.Topic]
			sum.add(&t.RecordCounts, p.seconds)
			rates[t.Topic] = sum
		}
	}
	topics := []TopTopic{}
	for name, r := range rates {
		topics = append(topics, TopTopic{name, r.produced, r.fetched, r.batchSizes()})
	}
	slices.SortFunc(topics, func(a, b TopTopic) int {
		return cmp.Or(cmp.Compare(b.BytesIn+b.BytesOut, a.BytesIn+a.BytesOut), cmp.Compare(a.Topic, b.Topic))
	})
	return topics[:min(len(topics), maxTopTopics)]
}

// narrowTo replaces the client's bytes and batches by those of a topic, and reports whether it concerns that topic.
func (c *TopClient) narrowTo(topic string) bool {
	var own TopTopic
	i := slices.IndexFunc(c.Topics, func(t TopTopic) bool { return t.Topic == topic })
	if i >= 0 {
		own = c.Topics[i]
	}
	c.BytesIn, c.BytesOut, c.TopBatches = own.BytesIn, own.BytesOut, own.TopBatches
	return i >= 0 || slices.ContainsFunc(c.Advice, func(a Advice) bool { return a.Topic == topic })
}

// order sorts the clients, and applies the limit.
func (t *Top) order(q TopQuery) {
	slices.SortFunc(t.Clients, func(a, b TopClient) int {
		return cmp.Or(cmp.Compare(b.sortValue(q.Sort), a.sortValue(q.Sort)), cmp.Compare(b.Requests, a.Requests),
			compareIdentities(a.ClientIdentity, b.ClientIdentity))
	})
	t.Matched = len(t.Clients)
	if q.Limit > 0 && q.Limit < t.Matched {
		advised := slices.DeleteFunc(t.Clients[q.Limit:], func(c TopClient) bool { return len(c.Advice) == 0 })
		t.Clients = t.Clients[:q.Limit+len(advised)]
	}
}

// addNotes says what the sample lacks. unsure counts the clients that may use the query's topic without being listed.
func (t *Top) addNotes(reports map[int32]*adminapi.ClientsReport, unsure int) {
	for _, m := range t.Missing {
		t.Notes = append(t.Notes, m.note())
	}
	if t.OwnOnly {
		t.Notes = append(t.Notes, "only the clients of your own user are shown: others need DESCRIBE on the cluster")
	}
	var overflowed []int32
	var requests, bytes float64
	for _, id := range t.Brokers {
		if r := reports[id]; r.Overflowed {
			overflowed = append(overflowed, id)
			requests += float64(r.Unattributed.Requests) / r.Seconds
			bytes += float64(r.Unattributed.BytesIn+r.Unattributed.BytesOut) / r.Seconds
		}
	}
	if len(overflowed) > 0 {
		t.Notes = append(t.Notes, human.Brokers(overflowed)+" had too many clients to count each one: "+
			"the lightest are summed under IDs that end in *, or left out")
	}
	if requests > 0 {
		t.Notes = append(t.Notes, fmt.Sprintf("the clients that are left out have %.0f requests and %s a second",
			requests, human.Bytes(int64(bytes))))
	}
	if unsure > 0 {
		t.Notes = append(t.Notes, "too many topics to count each one: "+human.Count(unsure, "further client")+
			" may use this topic lightly")
	}
}
