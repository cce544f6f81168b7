package main

// groups are related APIs, with a note for the page. A supported API that is in no group gets a row of its own.
var groups = []struct{ apis, about string }{
	{"Produce", "records are on disk before the acknowledgement, with `acks=all` on a majority of replicas; `min.insync.replicas`; leader hints " +
		"(KIP-951); none, gzip, snappy, lz4, zstd; idempotent producers. Advertised from version 0, which librdkafka looks for; 0–2 are rejected, as in Kafka"},
	{"Fetch", "fetch sessions, long polling, topic ids; fetching from any replica, and from the nearest by rack (KIP-392); zero-copy, by sendfile or from memory"},
	{"ListOffsets OffsetForLeaderEpoch", "all special timestamps; never served by a deposed leader"},
	{"Metadata DescribeTopicPartitions DescribeCluster ApiVersions", "with automatic topic creation"},
	{"CreateTopics DeleteTopics CreatePartitions DeleteRecords", "including explicit replica assignments"},
	{"ElectLeaders DescribeQuorum UpdateFeatures UnregisterBroker UnregisterController", "unclean elections only on request"},
	{"DescribeConfigs AlterConfigs IncrementalAlterConfigs ListConfigResources DescribeLogDirs", "all of Kafka's topic configs, and the broker configs " +
		"that apply to Millrace: [configuration.md](configuration.md); retention by time and size, compaction, or both"},
	{"FindCoordinator JoinGroup SyncGroup Heartbeat LeaveGroup OffsetCommit OffsetFetch OffsetDelete DescribeGroups ListGroups DeleteGroups",
		"classic consumer groups, stored in `__consumer_offsets` in Kafka's record formats"},
	{"ConsumerGroupHeartbeat ConsumerGroupDescribe", "the consumer group protocol (KIP-848)"},
	{"ShareGroupHeartbeat ShareGroupDescribe ShareFetch ShareAcknowledge DescribeShareGroupOffsets AlterShareGroupOffsets DeleteShareGroupOffsets",
		"[share groups](queues.md) (KIP-932), with their state in the partition itself"},
	{"StreamsGroupHeartbeat StreamsGroupDescribe StreamsGroupTopologyDescriptionUpdate",
		"streams groups (KIP-1071), with topology descriptions that need no plugin"},
	{"InitProducerId DescribeProducers", "idempotent and transactional producers"},
	{"AddPartitionsToTxn AddOffsetsToTxn TxnOffsetCommit EndTxn WriteTxnMarkers DescribeTransactions ListTransactions", "transactions (KIP-98, KIP-890)"},
	{"AlterUserScramCredentials DescribeUserScramCredentials", "users and their SCRAM credentials"},
	{"DescribeClientQuotas AlterClientQuotas", "quotas for users, client ids and IP addresses"},
	{"DescribeAcls CreateAcls DeleteAcls", "ACLs with the rules of Kafka's StandardAuthorizer; a host may be a CIDR network, and one that could never match is rejected"},
	{"SaslHandshake SaslAuthenticate", "SASL authentication with PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER; re-authentication (KIP-368)"},
	{"CreateDelegationToken RenewDelegationToken ExpireDelegationToken DescribeDelegationToken", "delegation tokens, if `delegation.token.secret.key` is set"},
	{"AddRaftVoter RemoveRaftVoter", "changes to the controller quorum; every broker has the metadata, voter or not"},
	{"AlterPartitionReassignments ListPartitionReassignments", "partition reassignment"},
	{"GetTelemetrySubscriptions PushTelemetry", "[client telemetry](client-telemetry.md) (KIP-714), without a plugin"},
	{"AlterReplicaLogDirs", "a broker has one log directory; any other is reported as not found"},
}
