package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"millrace/node/internal/core"
)

// TestRoutes fixes what is promised to clients: the versions of each API, and the rights that it needs.
func TestRoutes(t *testing.T) {
	const want = `
0 Produce 3-13 TOPIC:WRITE, TRANSACTIONAL_ID:WRITE
1 Fetch 4-18 TOPIC:READ
2 ListOffsets 1-11 TOPIC:DESCRIBE
3 Metadata 0-13 TOPIC:DESCRIBE, TOPIC:CREATE or CLUSTER:CREATE
8 OffsetCommit 2-10 GROUP:READ, TOPIC:READ
9 OffsetFetch 1-10 GROUP:DESCRIBE, TOPIC:DESCRIBE
10 FindCoordinator 0-6 GROUP:DESCRIBE, TRANSACTIONAL_ID:DESCRIBE
11 JoinGroup 0-9 GROUP:READ
12 Heartbeat 0-4 GROUP:READ
13 LeaveGroup 0-5 GROUP:READ
14 SyncGroup 0-5 GROUP:READ
15 DescribeGroups 0-6 GROUP:DESCRIBE
16 ListGroups 0-5 CLUSTER:DESCRIBE or GROUP:DESCRIBE
17 SaslHandshake 0-1 open
18 ApiVersions 0-5 open
19 CreateTopics 2-7 CLUSTER:CREATE or TOPIC:CREATE
20 DeleteTopics 1-6 CLUSTER:DELETE or TOPIC:DELETE
21 DeleteRecords 0-2 TOPIC:DELETE
22 InitProducerId 0-5 TRANSACTIONAL_ID:WRITE or CLUSTER:IDEMPOTENT_WRITE or TOPIC:WRITE
23 OffsetForLeaderEpoch 2-4 TOPIC:DESCRIBE or CLUSTER:CLUSTER_ACTION
24 AddPartitionsToTxn 0-5 TRANSACTIONAL_ID:WRITE, TOPIC:WRITE
25 AddOffsetsToTxn 0-4 TRANSACTIONAL_ID:WRITE, GROUP:READ
26 EndTxn 0-5 TRANSACTIONAL_ID:WRITE
27 WriteTxnMarkers 1-2 CLUSTER:ALTER or CLUSTER:CLUSTER_ACTION
28 TxnOffsetCommit 0-6 TRANSACTIONAL_ID:WRITE, GROUP:READ
29 DescribeAcls 1-3 CLUSTER:DESCRIBE
30 CreateAcls 1-3 CLUSTER:ALTER
31 DeleteAcls 1-3 CLUSTER:ALTER
32 DescribeConfigs 1-4 TOPIC:DESCRIBE_CONFIGS, GROUP:DESCRIBE_CONFIGS, CLUSTER:DESCRIBE_CONFIGS
33 AlterConfigs 0-2 TOPIC:ALTER_CONFIGS, GROUP:ALTER_CONFIGS, CLUSTER:ALTER_CONFIGS
34 AlterReplicaLogDirs 1-2 CLUSTER:ALTER
35 DescribeLogDirs 1-5 CLUSTER:DESCRIBE
36 SaslAuthenticate 0-2 open
37 CreatePartitions 0-3 TOPIC:ALTER
38 CreateDelegationToken 1-3 USER:CREATE_TOKENS
39 RenewDelegationToken 1-2 open
40 ExpireDelegationToken 1-2 open
41 DescribeDelegationToken 1-3 DELEGATION_TOKEN:DESCRIBE or USER:DESCRIBE_TOKENS
42 DeleteGroups 0-3 GROUP:DELETE
43 ElectLeaders 0-2 CLUSTER:ALTER
44 IncrementalAlterConfigs 0-1 TOPIC:ALTER_CONFIGS, GROUP:ALTER_CONFIGS, CLUSTER:ALTER_CONFIGS
45 AlterPartitionReassignments 0-1 CLUSTER:ALTER
46 ListPartitionReassignments 0-0 CLUSTER:DESCRIBE
47 OffsetDelete 0-0 GROUP:DELETE, TOPIC:READ
48 DescribeClientQuotas 0-1 CLUSTER:DESCRIBE_CONFIGS
49 AlterClientQuotas 0-1 CLUSTER:ALTER_CONFIGS
50 DescribeUserScramCredentials 0-0 CLUSTER:DESCRIBE
51 AlterUserScramCredentials 0-0 CLUSTER:ALTER
55 DescribeQuorum 0-2 CLUSTER:DESCRIBE
57 UpdateFeatures 0-2 CLUSTER:ALTER
60 DescribeCluster 0-2 open
61 DescribeProducers 0-0 TOPIC:READ
64 UnregisterBroker 0-0 CLUSTER:ALTER
65 DescribeTransactions 0-0 TRANSACTIONAL_ID:DESCRIBE, TOPIC:DESCRIBE
66 ListTransactions 0-2 TRANSACTIONAL_ID:DESCRIBE
68 ConsumerGroupHeartbeat 0-1 GROUP:READ, TOPIC:DESCRIBE
69 ConsumerGroupDescribe 0-1 GROUP:DESCRIBE, TOPIC:DESCRIBE
71 GetTelemetrySubscriptions 0-0 open
72 PushTelemetry 0-0 open
74 ListConfigResources 0-1 CLUSTER:DESCRIBE_CONFIGS
75 DescribeTopicPartitions 0-0 TOPIC:DESCRIBE
76 ShareGroupHeartbeat 1-1 GROUP:READ, TOPIC:DESCRIBE
77 ShareGroupDescribe 1-1 GROUP:DESCRIBE, TOPIC:DESCRIBE
78 ShareFetch 1-2 GROUP:READ, TOPIC:READ
79 ShareAcknowledge 1-2 GROUP:READ, TOPIC:READ
80 AddRaftVoter 0-1 CLUSTER:ALTER
81 RemoveRaftVoter 0-0 CLUSTER:ALTER
88 StreamsGroupHeartbeat 0-1 GROUP:READ, TOPIC:DESCRIBE, TOPIC:CREATE or CLUSTER:CREATE
89 StreamsGroupDescribe 0-1 GROUP:DESCRIBE, TOPIC:DESCRIBE
90 DescribeShareGroupOffsets 0-1 GROUP:DESCRIBE, TOPIC:DESCRIBE
91 AlterShareGroupOffsets 0-0 GROUP:READ, TOPIC:READ
92 DeleteShareGroupOffsets 0-0 GROUP:DELETE, TOPIC:READ
93 StreamsGroupTopologyDescriptionUpdate 0-0 GROUP:READ
94 UnregisterController 0-0 CLUSTER:ALTER`
	var got strings.Builder
	for key := range int16(200) {
		for _, r := range routes() {
			if r.API.Key == key {
				fmt.Fprintf(&got, "\n%d %s %d-%d %s", key, r.API.Name, r.Min, r.Max, r.Requires)
			}
		}
	}
	if got.String() != want {
		t.Errorf("routes are %s", &got)
	}
}

// routeOf returns the route of an API key.
func routeOf(key int16) *core.Route {
	all := routes()
	return &all[slices.IndexFunc(all, func(r core.Route) bool { return r.API.Key == key })]
}
