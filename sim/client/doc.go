// Package client is a Kafka client for the simulator. It runs as tasks on node/host, speaks the wire protocol over the
// simulated network, and behaves like the common client libraries.
//
//   - [Client]: connections by broker, version negotiation, metadata, and single requests.
//   - [Producer]: batches, with at most five requests in flight by default. An idempotent producer retries with the same
//     sequence and takes a new epoch after a gap; a plain one sends each batch once. It follows the rules of the Java
//     client or of librdkafka.
//   - [KafkaJS]: an idempotent producer whose retries partition the records anew.
//   - [Transactor]: a transactional producer.
//   - [Fetcher]: positions in partitions, with or without a fetch session. It verifies every batch's CRC.
//   - [StreamsMember]: a member of a streams group, which reports its tasks as the Java client does.
//   - [Member]: a consumer group member, of the classic protocol (eager or cooperative) or the consumer protocol. It handles
//     errors as the Java client does, revokes partitions before it reports that, and knows until when its session is
//     certain to be valid.
//   - [ShareConsumer]: a member of a share group, with a share session at each leader. It follows the rules of the Java client,
//     librdkafka or franz-go, and reports every request with its outcome.
//   - topics.go, offsets.go, share_admin.go: the admin and offset requests of the workloads.
//
// A Client and everything created from it belong to one task. Each connection has another task that reads responses.
//
// An operation succeeds, definitely fails, or has an unknown outcome. A failure is definite only if every attempt received
// an error that guarantees that nothing happened.
package client
