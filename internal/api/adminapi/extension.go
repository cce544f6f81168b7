package adminapi

// Millrace extends some Kafka APIs with tagged fields, which other clients and brokers skip. Most of them carry JSON.

// TellTag is the tagged field that requests extended information and carries it in the response. In DescribeGroups,
// from version 5 on, each group of the response has a GroupInfo, for both group protocols.
const TellTag = 19794

// BalanceTag is the tagged field of AlterPartitionReassignments that lets the balancer choose the reassignments. The
// request names no topics; the response has a BalanceStatus under TellTag.
const BalanceTag = TellTag + 1

// DetailsTag is the tagged field of DescribeCluster that requests a ClusterDetails, and carries it in the response.
const DetailsTag = TellTag + 1

// ExpectTag is the tagged field of a partition in Produce that makes the append conditional. node.ExpectTag has its
// format.
const ExpectTag = TellTag
