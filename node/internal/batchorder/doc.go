// Package batchorder keeps an idempotent producer's batch from overtaking an earlier one that got a retriable error
// (decision 93).
//
// Producers pipeline their batches, so the next one may arrive when the cause of the error is gone, or at another
// broker. Kafka's rules then go wrong in two ways:
//
//   - A partition accepts any sequence from a producer that it does not know. librdkafka then reports the earlier batch
//     as delivered, although it is not stored.
//   - A known producer gets OUT_OF_ORDER_SEQUENCE_NUMBER. librdkafka then bumps its epoch, and stores the undecided
//     batches of all partitions twice.
//
// A needless error is no safer: KafkaJS partitions its records anew for each retry, and loses some.
//
// # Rules
//
// Each broker notes every retriable error of such a batch in one [Table]. A leader applies two rules:
//
//  1. An unknown producer may start at sequence 0, or where this broker or its partition ([Table.Resume]) remembers
//     that it expired. It may start elsewhere if every broker confirms that it has rejected no earlier batch. Without
//     that evidence it gets a retriable error, until it goes back to the lowest batch that was rejected here. Clients
//     retry from their oldest unacknowledged batch, so no earlier one is then missing. See [Table.Start].
//  2. A gap in a known producer's sequence gets a retriable error for its first [Window], unless this broker is sure
//     that none was given for the missing batch. See [Table.GapMayClose].
//
// The brokers cannot confirm while a replica does not respond, and for a Window after an election, a reassignment or a
// replica's start. A batch may then be in transit to the previous leader, or its rejection may be forgotten.
//
// model_test.go explores these rules with the retries of Java, librdkafka and KafkaJS, and shows that each is needed.
package batchorder
