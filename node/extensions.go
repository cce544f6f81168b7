package node

import (
	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
)

// Millrace extends some Kafka APIs with tagged fields, which other clients and brokers skip. Most of them carry JSON.

// TellTag is the tagged field that requests extended information and carries it in the response. In DescribeGroups, from
// version 5 on, each group of the response has a ToldGroup, for both group protocols.
const TellTag = adminapi.TellTag

// BalanceTag is the tagged field of AlterPartitionReassignments that lets the balancer choose the reassignments. The request
// names no topics; the response has a ToldBalance under TellTag.
const BalanceTag = adminapi.BalanceTag

// DetailsTag is the tagged field of DescribeCluster that requests a ClusterDetails, and carries it in the response.
const DetailsTag = adminapi.DetailsTag

// ExpectTag is the tagged field of a partition in Produce, from version 9 on, that makes the append conditional. Its value is an
// int64: the offset that the batch must get, plus one. If the partition's next offset is another one, the error is
// OFFSET_OUT_OF_RANGE and the response's base offset is that next offset. It needs feature level 6.
const ExpectTag = adminapi.ExpectTag

// The values of BalanceTag.
const (
	// BalanceNow plans at once, and includes partitions that were reassigned within the last hour.
	BalanceNow = adminapi.BalanceNow
	// BalanceDryRun only returns that plan.
	BalanceDryRun = adminapi.BalanceDryRun
)

// AskBalance is the payload that asks DescribeLogDirs for a ToldBalance.
const AskBalance = adminapi.AskBalance

// What UnregisterBroker does with the data directory of a lost broker.
const (
	// GoneForReplace declares the directory lost. The broker stays registered and can return with an empty one.
	GoneForReplace = adminapi.GoneForReplace
	// GoneForGood declares the directory lost and unregisters the broker.
	GoneForGood = adminapi.GoneForGood
)

// Extensions of DescribeGroups.
type (
	// ToldGroup is the state, the recent rebalances and the consumer lag of a group.
	ToldGroup = adminapi.GroupInfo
	// ToldRebalance is a rebalance and its cause.
	ToldRebalance = adminapi.RebalanceInfo
	// ToldWaiter is a member that the group is waiting for.
	ToldWaiter = adminapi.PendingMember
	// ToldLag is the consumer lag of a group in one partition.
	ToldLag = adminapi.LagInfo
)

// Extensions of DescribeLogDirs and of the reassignment APIs.
type (
	// ToldSpace is the state of a broker's disk.
	ToldSpace = adminapi.DiskStatus
	// ToldBalance is the state of the balancer.
	ToldBalance = adminapi.BalanceStatus
	// ToldBroker is the load of one broker.
	ToldBroker = adminapi.BrokerLoad
	// ToldRelocation is a change of a partition's replicas or preferred leader.
	ToldRelocation = adminapi.Relocation
	// ToldReason is the reason for a set of reassignments.
	ToldReason = adminapi.MoveReason
	// ToldMove is the progress of a reassignment.
	ToldMove = adminapi.MoveProgress
)

// Extensions of DescribeCluster.
type (
	// Health is the state of the cluster as one broker sees it.
	Health = health.Report
	// BrokerHealth reports whether a broker can be stopped safely.
	BrokerHealth = health.Broker
	// ReplicaSet is an input of DeriveHealth.
	ReplicaSet = health.ReplicaSet
	// Problem is a current problem, or one that stopping a broker would cause.
	Problem = health.Problem
	// ProblemSeverity is "error", "warning", or "blocker" for what stopping a broker would cause.
	ProblemSeverity = health.Severity
	// ProblemSubject is what a Problem concerns.
	ProblemSubject = health.Subject
	// ClusterDetails is the responding broker's version, and the details of all brokers.
	ClusterDetails = adminapi.ClusterDetails
	// RegistryAddress is where a broker serves the Schema Registry.
	RegistryAddress = adminapi.RegistryAddress
	// BrokerDetails is a broker's peer address and whether it is draining.
	BrokerDetails = adminapi.BrokerDetails
)

// Extensions of DeleteTopics.
type (
	// DeletedTopicsRequest lists, restores or purges deleted topics.
	DeletedTopicsRequest = adminapi.DeletedTopicsRequest
	// DeletedTopicsResult is the response to a DeletedTopicsRequest.
	DeletedTopicsResult = adminapi.DeletedTopicsResult
	// DeletedTopic is a topic that can be restored.
	DeletedTopic = adminapi.DeletedTopic
)

// The actions of a DeletedTopicsRequest.
const (
	ListDeleted     = adminapi.ListDeleted
	UndeleteDeleted = adminapi.UndeleteDeleted
	PurgeDeleted    = adminapi.PurgeDeleted
)

// Extensions of ElectLeaders.
type (
	// AskRecovery requests the recovery of partitions that have lost their quorum.
	AskRecovery = adminapi.RecoveryRequest
	// ToldRecovery is the response to AskRecovery.
	ToldRecovery = adminapi.RecoveryResult
	// ToldStranded is a set of partitions with the same replicas that has lost its quorum.
	ToldStranded = adminapi.StrandedShard
)

// DeriveHealth computes the health of a cluster whose brokers do not report it. up are the brokers that respond and are not fenced.
func DeriveHealth(brokers, up []int32, quorum ReplicaSet, partitions []ReplicaSet) Health {
	return health.Derive(brokers, up, quorum, partitions)
}
