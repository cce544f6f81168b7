package adminapi

import "time"

// The calls for torn transactions. Any broker serves them.
const (
	// CallTransactionCheck returns what the coordinators have found when they compared their logs with the partitions.
	CallTransactionCheck Call[struct{}, TransactionCheck] = "transaction.check"
	// CallTransactionAccept also acknowledges the tears that it returns.
	CallTransactionAccept Call[struct{}, TransactionCheck] = "transaction.accept"
)

// TransactionCheck is the state of the comparisons. Each concerns one partition and one coordinator.
type TransactionCheck struct {
	Compared int `json:"compared"`
	// Pending comparisons wait for the partition's leader.
	Pending int `json:"pending"`
	// UnavailableCoordinators counts the partitions of __transaction_state that have not responded.
	UnavailableCoordinators int               `json:"unavailableCoordinators"`
	Tears                   []TransactionTear `json:"tears"`
	// NotCompared are the topics that have failed over without a record of a planned failover. The coordinators of
	// their transactions from before that are in the other cluster.
	NotCompared []string `json:"notCompared,omitempty"`
}

// Complete reports whether every coordinator has made all of its comparisons.
func (c *TransactionCheck) Complete() bool { return c.Pending == 0 && c.UnavailableCoordinators == 0 }

// TransactionTear is evidence that a partition and a coordinator are from different moments.
type TransactionTear struct {
	// Kind is partition-behind, coordinator-behind or hanging.
	Kind      string `json:"kind"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	// TransactionalID is empty for the kind partition-behind.
	TransactionalID string    `json:"transactionalId,omitempty"`
	Found           time.Time `json:"found"`
	Message         string    `json:"message"`
}
