package trial

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/access"
)

// The topic of monitor has these partitions and records, and its group has this lag.
const (
	monitoredPartitions = 3
	monitoredRecords    = 5
	monitoredLag        = 2
)

// monitor creates a topic, a group, a quota, an ACL and client metrics, and checks what the describe and list APIs and
// the metrics report about them (O9).
func monitor(r *round) {
	id := r.createTopic(r.name, monitoredPartitions)
	r.write("records", r.records(monitoredRecords)...)
	r.atCoordinator(groupKey, "commit", func(addr string) error {
		return r.commit(addr, id, monitoredRecords-monitoredLag, "")
	})
	r.change("set a quota", func() error { return r.c.SetQuota(r.name, "producer_byte_rate", 12345) })
	monitorGroups(r)
	monitorTopic(r, id)
	if r.t.plan.Broker.Properties["authorizer.class.name"] != "" {
		monitorACL(r)
	}
	monitorClient(r)
	quotas := &wire.DescribeClientQuotasRequest{
		Strict: true, Components: []wire.DescribeClientQuotasRequestComponentData{{
			EntityType: "client-id", Match: &r.name,
		}},
	}
	r.checkNowAndLater(func() {
		query(r, quotas, func(a *wire.DescribeClientQuotasResponse) error {
			var rates []float64
			for _, e := range a.Entries {
				rates = append(rates, e.Values[0].Value)
			}
			return cmp.Or(a.ErrorCode.Err(), mustEqual("the quotas", rates, []float64{12345}))
		})
	})
}

func monitorTopic(r *round, id wire.UUID) {
	var indexes []int32
	q := &wire.DescribeTopicPartitionsRequest{
		Topics: []wire.DescribeTopicPartitionsRequestTopicRequest{{Name: r.name}}, ResponsePartitionLimit: 2,
	}
	for range 2 {
		query(r, q, func(a *wire.DescribeTopicPartitionsResponse) error {
			topic := a.Topics[0]
			if err := cmp.Or(topic.ErrorCode.Err(), mustEqual("the topic id", topic.TopicId, id)); err != nil {
				return err
			}
			for _, p := range topic.Partitions {
				indexes = append(indexes, p.PartitionIndex)
			}
			q.Cursor = (*wire.DescribeTopicPartitionsRequestCursor)(a.NextCursor)
			return nil
		})
	}
	r.step("compare the pages", func() error { return mustEqual("the partitions", indexes, []int32{0, 1, 2}) })
	query(r, &wire.MetadataRequest{Topics: []wire.MetadataRequestTopic{{
		TopicId: id,
	}}}, func(a *wire.MetadataResponse) error {
		return cmp.Or(a.Topics[0].ErrorCode.Err(),
			mustEqual("the partitions by topic id", len(a.Topics[0].Partitions), monitoredPartitions))
	})
	query(r, wire.NewListConfigResourcesRequest(), func(a *wire.ListConfigResourcesResponse) error {
		own := func(x wire.ListConfigResourcesResponseConfigResource) bool { return x.ResourceName == r.name }
		return cmp.Or(a.ErrorCode.Err(),
			mustEqual("the topic is listed", slices.ContainsFunc(a.ConfigResources, own), true))
	})
	r.atLeader("compare the sizes", func(addr string) error {
		report, err := adminapi.CallActivity.Invoke(adminTransport(r.c, addr),
			&adminapi.ActivityRequest{Load: true, Topics: []string{r.name}})
		if err != nil {
			return err
		}
		return request(r.c, addr, &wire.DescribeLogDirsRequest{}, func(a *wire.DescribeLogDirsResponse) error {
			sizes := map[string]int64{}
			for _, topic := range a.Results[0].Topics {
				for _, p := range topic.Partitions {
					sizes[topic.Name] += p.PartitionSize
				}
			}
			return cmp.Or(differs("the topic is empty", sizes[r.name] == 0, false),
				differs("the size in the activity report", report.Topics[r.name].Bytes, sizes[r.name]))
		})
	})
}

// monitorGroups describes all groups of the round's coordinator, and checks the lag of its own in each report.
func monitorGroups(r *round) {
	describe := &wire.DescribeGroupsRequest{MillraceTell: true, IncludeAuthorizedOperations: true}
	r.atCoordinator(groupKey, "list groups", func(addr string) error {
		return request(r.c, addr, wire.NewListGroupsRequest(), func(a *wire.ListGroupsResponse) error {
			describe.Groups = nil
			for _, g := range a.Groups {
				describe.Groups = append(describe.Groups, g.GroupId)
			}
			return cmp.Or(a.ErrorCode.Err(), differs("the group is listed", slices.Contains(describe.Groups, r.name), true))
		})
	})
	r.atCoordinator(groupKey, "describe groups", func(addr string) error {
		return request(r.c, addr, describe, func(a *wire.DescribeGroupsResponse) error {
			var info adminapi.GroupInfo
			if err := json.Unmarshal(a.Groups[slices.Index(describe.Groups, r.name)].MillraceTold, &info); err != nil {
				return err
			}
			if len(info.Lag) != 1 {
				return violation("got the lags %+v, want that of one partition", info.Lag)
			}
			return differs("the lag", info.Lag[0].Lag, monitoredLag)
		})
	})
	r.atCoordinator(groupKey, "scrape the lag", func(addr string) error {
		return expectMetric(r.brokerAt(addr), "millrace_group_lag_records", r.name, monitoredLag)
	})
	r.atCoordinator(groupKey, "list the topic's consumers", func(addr string) error {
		q := &adminapi.ActivityRequest{Consumers: true, Lag: true, History: true, Topics: []string{r.name}}
		report, err := adminapi.CallActivity.Invoke(adminTransport(r.c, addr), q)
		if err != nil {
			return err
		}
		lags := map[string]int64{}
		for _, g := range report.Consumers[r.name] {
			lags[g.Group] = g.Records
		}
		return differs("the lags", lags, map[string]int64{r.name: monitoredLag})
	})
	r.atCoordinator(groupKey, "list the topic's readers", func(addr string) error {
		report, err := adminapi.CallReaders.Invoke(adminTransport(r.c, addr), &adminapi.ReadersRequest{Topics: []string{r.name}, Lag: true})
		if err != nil {
			return err
		}
		lags := map[string]int64{}
		for _, reader := range report.Readers[r.name] {
			if reader.Kind == adminapi.ReaderConsumerGroup && !reader.LagIncomplete {
				lags[reader.Name] = reader.Lag
			}
		}
		return differs("the lags of the readers", lags, map[string]int64{r.name: monitoredLag})
	})
}

// expectMetric scrapes a broker, and compares the sample of a family that has the given label value. Every series must
// be unique, or Prometheus would reject it, and no counter may be negative.
func expectMetric(b *broker, family, label string, want float64) error {
	return b.call("harness: scrape", func(running *node.Broker) error {
		got, seen := math.NaN(), map[string]bool{}
		for _, m := range running.Metrics() {
			for _, s := range m.Samples {
				series := fmt.Sprint(m.Name, s.Labels)
				if seen[series] || (m.Kind == node.MetricCounter && s.Value < 0) {
					return violation("the series %s with the value %v is repeated, or a negative counter", series, s.Value)
				}
				seen[series] = true
				if m.Name == family && slices.ContainsFunc(s.Labels, func(l [2]string) bool { return l[1] == label }) {
					got = s.Value
				}
			}
		}
		return differs(family, got, want)
	})
}

// monitorACL denies a prefix of topic names, which must then be listed and enforced.
func monitorACL(r *round) {
	const matchAny, match, prefixed, deny = 1, 2, 4, 2
	prefix, topic := r.name+"-denied", r.name+"-denied-topic"
	create := &wire.CreateAclsRequest{Creations: []wire.CreateAclsRequestAclCreation{{
		ResourceType: int8(access.Topic), ResourceName: prefix, ResourcePatternType: prefixed,
		Principal: access.Anonymous, Host: "*", Operation: int8(access.All), PermissionType: deny,
	}}}
	r.change("create an ACL", func() error {
		return request(r.c, r.c.Any(), create, func(a *wire.CreateAclsResponse) error {
			return a.Results[0].ErrorCode.Err()
		})
	})
	describe := &wire.DescribeAclsRequest{
		ResourceTypeFilter: matchAny, ResourceNameFilter: &topic, PatternTypeFilter: match,
		Operation: matchAny, PermissionType: deny,
	}
	query(r, describe, func(a *wire.DescribeAclsResponse) error {
		return cmp.Or(a.ErrorCode.Err(), mustEqual("the matching resources", len(a.Resources), 1))
	})
	r.step("look up a denied topic", func() error {
		return mustRefuse(r.c.Refresh(topic), wire.ErrTopicAuthorizationFailed)
	})
}
