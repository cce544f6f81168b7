package main

// groups say what is worth knowing of APIs that belong together. An API that is served and stands in none gets a line of its own.
var groups = []struct{ apis, about string }{
	{"Produce", "durable before the acknowledgement, in a cluster on a majority; `min.insync.replicas`; who leads is told to who asked another " +
		"(KIP-951); none, gzip, snappy, lz4, zstd; idempotent producers. Advertised from 0, because librdkafka looks for that; 0–2 are refused, as in Kafka"},
	{"Fetch", "sessions, long polls, topic ids; from any replica, and the nearest by rack (KIP-392); records leave by sendfile or from memory, never copied"},
	{"ListOffsets OffsetForLeaderEpoch", "all special timestamps; never from a leader that has been replaced"},
	{"Metadata DescribeTopicPartitions DescribeCluster ApiVersions", "with auto-creation of topics"},
	{"CreateTopics DeleteTopics CreatePartitions DeleteRecords", "also with replicas chosen by hand"},
	{"ElectLeaders DescribeQuorum UpdateFeatures UnregisterBroker", "unclean elections where the topic has `unclean.leader.election.enable`"},
	{"DescribeConfigs AlterConfigs IncrementalAlterConfigs ListConfigResources DescribeLogDirs", "every topic config of Kafka's, and the broker configs " +
		"that mean something here: [configuration.md](configuration.md); retention by time and size, compaction, and both"},
	{"FindCoordinator JoinGroup SyncGroup Heartbeat LeaveGroup OffsetCommit OffsetFetch OffsetDelete DescribeGroups ListGroups DeleteGroups",
		"classic consumer groups, on `__consumer_offsets` in Kafka's record formats"},
	{"ConsumerGroupHeartbeat ConsumerGroupDescribe", "consumer groups of KIP-848"},
	{"InitProducerId DescribeProducers", "idempotent producers, and transactional ones"},
	{"AddPartitionsToTxn AddOffsetsToTxn TxnOffsetCommit EndTxn WriteTxnMarkers DescribeTransactions ListTransactions", "transactions of KIP-98 and KIP-890, from level 2 of the cluster on"},
	{"AlterUserScramCredentials DescribeUserScramCredentials", "users and their SCRAM credentials, from level 3 of the cluster on"},
	{"DescribeClientQuotas AlterClientQuotas", "quotas of users, client ids and addresses, from level 3 of the cluster on"},
	{"DescribeAcls CreateAcls DeleteAcls", "access entries by the rules of Kafka's StandardAuthorizer, from level 3 of the cluster on; hosts can be networks, and one that could never match is refused"},
	{"SaslHandshake SaslAuthenticate", "logins by PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER; sessions end and are begun anew (KIP-368)"},
	{"CreateDelegationToken RenewDelegationToken ExpireDelegationToken DescribeDelegationToken", "delegation tokens, from level 3 of the cluster on, where delegation.token.secret.key is set"},
	{"AddRaftVoter RemoveRaftVoter", "which brokers decide about metadata, from level 4 of the cluster on; all of them have it"},
	{"AlterPartitionReassignments ListPartitionReassignments", "moves of partitions to other brokers, from level 4 of the cluster on"},
	{"AlterReplicaLogDirs", "a broker has one directory, where all replicas are: other ones are not found"},
}
