package adminapi

import "millrace/node/catalog"

// The calls that manage namespaces. Any broker serves them.
const (
	// CallNamespaceDeclare creates a namespace, or replaces the owner and all limits of the one with its prefix.
	CallNamespaceDeclare Call[NamespaceDeclaration, NamespaceStatus] = "namespace.declare"
	// CallNamespaceDelete removes a namespace, and keeps its topics. An unknown prefix is RESOURCE_NOT_FOUND.
	CallNamespaceDelete Call[NamespaceDeletion, NamespaceDeletion] = "namespace.delete"
	// CallNamespaceList lists all namespaces, sorted by prefix.
	CallNamespaceList Call[struct{}, NamespaceList] = "namespace.list"
	// CallNamespaceRefusal returns why a budget or a low disk refuses the producers of a topic, if one does.
	CallNamespaceRefusal Call[BudgetRequest, BudgetRefusal] = "namespace.refusal"
)

// Namespace is a topic prefix with an owner and limits.
type Namespace = catalog.Namespace

// NamespaceDeclaration is the request of CallNamespaceDeclare.
type NamespaceDeclaration struct {
	Namespace Namespace `json:"namespace"`
	// DryRun changes nothing. The response is the one that the declaration would get.
	DryRun bool `json:"dryRun,omitempty"`
}

// NamespaceDeletion names a namespace.
type NamespaceDeletion struct {
	Prefix string `json:"prefix"`
}

// NamespaceList is the result of CallNamespaceList.
type NamespaceList struct {
	Namespaces []NamespaceStatus `json:"namespaces"`
	// Defaults let a client judge a topic against a namespace that is not declared yet.
	Defaults TopicDefaults `json:"defaults"`
}

// TopicDefaults are what a new topic gets unless its creator chooses.
type TopicDefaults struct {
	Partitions    int32  `json:"partitions"`
	Replicas      int32  `json:"replicas"`
	RetentionMs   int64  `json:"retentionMs"`
	CleanupPolicy string `json:"cleanupPolicy"`
}

// NamespaceStatus is what the cluster metadata has on a namespace.
type NamespaceStatus struct {
	Namespace Namespace `json:"namespace"`
	Topics    int       `json:"topics"`
	// Partitions may exceed the limit, if that was declared later.
	Partitions int64 `json:"partitions"`
	// Filling is set from 80% of the budget on. Full is set in addition while producers are refused.
	Filling bool `json:"filling,omitempty"`
	Full    bool `json:"full,omitempty"`
	// Violations are the limits that existing topics break, among the topics that the client may describe.
	Violations []NamespaceViolation `json:"violations,omitempty"`
}

// NamespaceViolation is a limit that a topic breaks. The topic keeps working.
type NamespaceViolation struct {
	// Topic is empty for the limit on partitions, which the topics break together.
	Topic   string `json:"topic,omitempty"`
	Message string `json:"message"`
}

// BudgetRequest names a topic, and the transactional id of its producer if that has one.
type BudgetRequest struct {
	Topic           string `json:"topic"`
	TransactionalID string `json:"transactionalId,omitempty"`
}

// BudgetRefusal is why the producers of a topic are refused: its namespace has used up its budget, or its queues hold
// too much of a low disk. It is empty if they are not.
type BudgetRefusal struct {
	// Prefix is that of the full namespace, and empty for a low disk.
	Prefix  string `json:"prefix,omitempty"`
	Message string `json:"message,omitempty"`
	// Held is set if the message names holders.
	Held bool `json:"held,omitempty"`
	// Partitions has the refused ones in ascending order, unless all are.
	Partitions []int32 `json:"partitions,omitempty"`
}

// RestorePrefix begins the transactional ids of the commands that restore records. No budget refuses them.
const RestorePrefix = "millrace-restore."
