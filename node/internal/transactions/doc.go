// Package transactions serves InitProducerId and the transaction APIs.
//
// Handlers translate requests for the state machine in node/internal/txn, which node/internal/coordinator runs for each partition of
// __transaction_state (machine.go). An error that is fatal to a producer is returned only after a ReadIndex.
//
// Each process generates producer IDs by itself (producer_ids.go).
//
// Brokers use peer calls, not Kafka's inter-broker APIs, to add a partition to a transaction ([Service.Join]) and to deliver
// commit and abort markers (markers.go). Markers for __consumer_offsets go through the group coordinator.
//
// A new coordinator compares its receipts with the partitions, to find torn transactions (see package txn): compare.go asks,
// evidence.go responds at the partitions' leaders, and tears.go serves the result to operators.
package transactions
