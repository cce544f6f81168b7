package admin

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"millrace/internal/api/adminapi"
)

func usageOf(id string, counts adminapi.ClientCounts, symptoms ...adminapi.Symptom) adminapi.ClientUsage {
	identity := adminapi.ClientIdentity{User: "ann", ClientID: id, Address: "10.0.0.1"}
	return adminapi.ClientUsage{ClientIdentity: identity, ClientCounts: counts, Symptoms: symptoms, Connections: 1}
}

// topOf merges the clients of brokers 1, 2 and so on, which each cover 10 seconds.
func topOf(q TopQuery, brokers ...[]adminapi.ClientUsage) *Top {
	reports := map[int32]*adminapi.ClientsReport{}
	for i, clients := range brokers {
		reports[int32(i+1)] = &adminapi.ClientsReport{Seconds: 10, Clients: clients}
	}
	return newTop(q, reports, nil)
}

func topNames(top *Top) (names []string) {
	for i := range top.Clients {
		names = append(names, top.Clients[i].Name())
	}
	return names
}

func TestTopAddsRatesOfDifferentTimes(t *testing.T) {
	records := adminapi.RecordCounts{Batches: 100, ProducedBytes: 60e6, ProducedRecords: 1000}
	u := usageOf("app", adminapi.ClientCounts{BytesIn: 60e6, Throttled: 10, ThrottleNanos: 2e9, RecordCounts: records})
	u.Produces, u.Topics = 100, []adminapi.TopicUsage{{Topic: "t", RecordCounts: records}}
	top := newTop(TopQuery{}, map[int32]*adminapi.ClientsReport{
		1: {Seconds: 10, Clients: []adminapi.ClientUsage{u}},
		2: {Seconds: 15, Clients: []adminapi.ClientUsage{u}, Overflowed: true, Unattributed: adminapi.ClientCounts{Requests: 150}},
	}, []MissingBroker{{3, countsNoClients}})
	c := top.Clients[0]
	got := fmt.Sprintf("%v %d %.0f %.0f %.0f %.0f %s", c.Brokers, c.Connections, c.BytesIn, c.Topics[0].BytesIn, c.BatchBytes, c.ThrottleMs, c.Quota.Command)
	if want := "[1 2] 2 10000000 10000000 600000 200 "; got != want {
		t.Errorf("got %s, want %s, with no command for a throttled client", got, want)
	}
	u.Throttled = 0
	reports := map[int32]*adminapi.ClientsReport{
		1: {Seconds: 10, Clients: []adminapi.ClientUsage{u}}, 2: {Seconds: 15, Clients: []adminapi.ClientUsage{u}},
	}
	quota := newTop(TopQuery{}, reports, nil).Clients[0].Quota
	const command = "millrace quota set --user ann --client-id app --produce 3MB"
	if quota.Command != command || !strings.Contains(quota.Scope, "for each broker") {
		t.Errorf("without a throttle: got %+v, want %s, for each broker", quota, command)
	}
	for _, want := range []string{
		"broker 3 are unknown: it does not count clients", "broker 2 had too many clients", "have 10 requests",
	} {
		if !strings.Contains(strings.Join(top.Notes, "\n"), want) {
			t.Errorf("got the notes %q, want %q", top.Notes, want)
		}
	}
}

func TestTopJoinsOnlyClientsThatHaveGone(t *testing.T) {
	short := adminapi.Symptom{Kind: adminapi.SymptomShortConnections, Count: 1}
	brokers := make([][]adminapi.ClientUsage, 3)
	for i := range 9 {
		gone := usageOf(fmt.Sprint("producer-", i), adminapi.ClientCounts{BytesIn: 100, Connects: 1}, short)
		gone.Connections = 0
		brokers[i%3] = append(brokers[i%3], gone, usageOf(fmt.Sprint("producer-10", i), adminapi.ClientCounts{BytesIn: 200}))
	}
	top := topOf(TopQuery{}, brokers...)
	first := top.Clients[0]
	if top.Matched != 10 || first.Name() != "producer-*" || len(first.Advice) != 1 || first.Advice[0].Kind != AdviceProducerPerSend {
		t.Errorf("got %q, the first with %+v; want producer-* with advice, and 9 others", topNames(top), first.Advice)
	}
}

func TestTopAdvice(t *testing.T) {
	const client = "millrace quota set --user ann --client-id app "
	counts := adminapi.ClientCounts{BytesIn: 1e6, BusyNanos: 5e7, Connects: 200, FetchedBytes: 5e8}
	for _, c := range []struct {
		symptom     adminapi.SymptomKind
		few, many   int64
		api         string
		producerIDs int64
		want        AdviceKind
		command     string
	}{
		{adminapi.SymptomTinyBatches, 499, 500, "", 0, AdviceTinyBatches, client + "--produce 50KB"},
		{adminapi.SymptomShortConnections, 4, 100, "", 1, AdviceConnectionPerSend, "millrace quota set --ip 10.0.0.1 --connections 10"},
		{adminapi.SymptomShortConnections, 4, 100, "", 100, AdviceProducerPerSend, "millrace quota set --ip 10.0.0.1 --connections 10"},
		{adminapi.SymptomNewProducerIDs, 4, 5, "", 5, AdviceProducerPerSend, client + "--requests 0.25"},
		{adminapi.SymptomSingleCommits, 49, 50, "", 0, AdviceCommitPerRecord, client + "--requests 0.25"},
		{adminapi.SymptomErrorLoop, 9, 10, "Metadata", 0, AdviceErrorLoop, client + "--requests 0.25"},
		{adminapi.SymptomErrorLoop, 9, 10, "Produce", 0, AdviceErrorLoop, client + "--produce 50KB"},
		{adminapi.SymptomOldRecords, 499_999, 5e8, "", 0, AdviceOldRecords, client + "--consume 25MB"},
	} {
		counts.ProducerIDs = c.producerIDs
		adviceFor := func(count int64) []Advice {
			s := adminapi.Symptom{Kind: c.symptom, Count: count, API: c.api}
			return topOf(TopQuery{}, []adminapi.ClientUsage{usageOf("app", counts, s)}).Clients[0].Advice
		}
		if got := adviceFor(c.few); len(got) != 0 {
			t.Errorf("%d of %s: got %+v, want no advice", c.few, c.symptom, got)
		}
		if got := adviceFor(c.many); len(got) != 1 || got[0].Kind != c.want || got[0].Quota.Command != c.command {
			t.Errorf("%d of %s: got %+v, want %s with %q", c.many, c.symptom, got, c.want, c.command)
		}
	}
}

func TestTopGivesNoAdviceForFewEventsAfterARestart(t *testing.T) {
	failed := usageOf("app", adminapi.ClientCounts{}, adminapi.Symptom{Kind: adminapi.SymptomErrorLoop, Count: 2})
	reports := map[int32]*adminapi.ClientsReport{1: {Seconds: 1, Clients: []adminapi.ClientUsage{failed}}}
	if got := newTop(TopQuery{}, reports, nil).Clients[0].Advice; len(got) != 0 {
		t.Errorf("got %+v for two errors, want no advice", got)
	}
}

func TestTopLimitsTheBytesOfAProducerThatOnlyFails(t *testing.T) {
	failing := usageOf("app", adminapi.ClientCounts{Produces: 100, Errors: 100, BytesIn: 1e6})
	const want = "--produce 50KB"
	if got := topOf(TopQuery{}, []adminapi.ClientUsage{failing}).Clients[0].Quota.Command; !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want it to end in %q", got, want)
	}
}

func TestTopQuotaNeverLimitsAllAnonymousClients(t *testing.T) {
	for _, c := range []struct {
		who  adminapi.ClientIdentity
		want string
	}{
		{adminapi.ClientIdentity{User: "ANONYMOUS", ClientID: "-it's $x"},
			`millrace quota set --user ANONYMOUS --client-id '-it'\''s $x' --produce 1MB`},
		{adminapi.ClientIdentity{User: "ANONYMOUS"}, ""},
		{adminapi.ClientIdentity{User: "ANONYMOUS", ClientID: "a\x1b[2J"}, ""},
		{adminapi.ClientIdentity{User: "ANONYMOUS", ClientID: "producer-", Prefix: true}, ""},
		{adminapi.ClientIdentity{User: "CN=a b", ClientID: "producer-", Prefix: true},
			"millrace quota set --user 'CN=a b' --produce 1MB"},
	} {
		if got := clientQuota(c.who, "produce", "1MB"); got.Command != c.want || got.Scope == "" {
			t.Errorf("%+v: got %+v, want %q and a scope", c.who, got, c.want)
		}
	}
}

func TestTopSortsFiltersAndKeepsAdvice(t *testing.T) {
	batches := func(n, bytes int64) adminapi.RecordCounts {
		return adminapi.RecordCounts{Batches: n, ProducedBytes: bytes}
	}
	big := usageOf("big", adminapi.ClientCounts{BytesIn: 9000, Requests: 1, RecordCounts: batches(2, 9000)})
	big.Topics = []adminapi.TopicUsage{{Topic: "other", RecordCounts: batches(1, 8990)}, {Topic: "t", RecordCounts: batches(1, 10)}}
	small := usageOf("small", adminapi.ClientCounts{BytesIn: 500, Requests: 5, RecordCounts: batches(5, 500)})
	small.Topics = []adminapi.TopicUsage{{Topic: "t", RecordCounts: small.RecordCounts}}
	failing := usageOf("failing", adminapi.ClientCounts{Requests: 99, Errors: 99},
		adminapi.Symptom{Kind: adminapi.SymptomErrorLoop, Count: 99, Topic: "missing"})
	for _, c := range []struct {
		q    TopQuery
		want []string
	}{
		{TopQuery{}, []string{"big", "small", "failing"}},
		{TopQuery{Sort: "requests"}, []string{"failing", "small", "big"}},
		{TopQuery{Sort: "batch"}, []string{"small", "big", "failing"}},
		{TopQuery{Limit: 1}, []string{"big", "failing"}},
		{TopQuery{Topic: "t"}, []string{"small", "big"}},
		{TopQuery{Topic: "missing"}, []string{"failing"}},
	} {
		if got := topNames(topOf(c.q, []adminapi.ClientUsage{big, small, failing})); !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %q, want %q", c.q, got, c.want)
		}
	}
}
