package access

import "fmt"

// Resource is a resource type, numbered like Kafka's ResourceType.
type Resource int8

// The resource types.
const (
	Topic           Resource = 2
	Group           Resource = 3
	Cluster         Resource = 4 // a singleton
	TransactionalID Resource = 5
	DelegationToken Resource = 6
	User            Resource = 7
)

var resourceNames = map[Resource]string{
	Topic: "TOPIC", Group: "GROUP", Cluster: "CLUSTER", TransactionalID: "TRANSACTIONAL_ID", DelegationToken: "DELEGATION_TOKEN", User: "USER",
}

// String returns Kafka's name for the resource type.
func (r Resource) String() string {
	if name, ok := resourceNames[r]; ok {
		return name
	}
	return fmt.Sprintf("resource type %d", int8(r))
}

// Operation is an operation on a resource, numbered like Kafka's AclOperation.
type Operation int8

// The operations.
const (
	All             Operation = 2 // in an ACL, matches every operation
	Read            Operation = 3
	Write           Operation = 4
	Create          Operation = 5
	Delete          Operation = 6
	Alter           Operation = 7
	Describe        Operation = 8
	ClusterAction   Operation = 9
	DescribeConfigs Operation = 10
	AlterConfigs    Operation = 11
	IdempotentWrite Operation = 12
	CreateTokens    Operation = 13
	DescribeTokens  Operation = 14
	TwoPhaseCommit  Operation = 15
)

var operationNames = [...]string{
	All: "ALL", Read: "READ", Write: "WRITE", Create: "CREATE", Delete: "DELETE", Alter: "ALTER", Describe: "DESCRIBE",
	ClusterAction: "CLUSTER_ACTION", DescribeConfigs: "DESCRIBE_CONFIGS", AlterConfigs: "ALTER_CONFIGS",
	IdempotentWrite: "IDEMPOTENT_WRITE", CreateTokens: "CREATE_TOKENS", DescribeTokens: "DESCRIBE_TOKENS",
	TwoPhaseCommit: "TWO_PHASE_COMMIT",
}

// String returns Kafka's name for the operation.
func (o Operation) String() string {
	if o >= 0 && int(o) < len(operationNames) && operationNames[o] != "" {
		return operationNames[o]
	}
	return fmt.Sprintf("operation %d", int8(o))
}
