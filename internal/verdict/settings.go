package verdict

import (
	"slices"
	"strings"
)

// remedy is a change of a client's settings.
type remedy int

const (
	idempotence remedy = iota
	acksAll
	commitLast
	transactions
	offsetsInTransaction
	readCommitted
	fromStart
	stableID
	pollInterval
	backoff
	sameProducer
	remedies
)

var advice = [remedies]string{
	idempotence:          "Make the producer idempotent",
	acksAll:              "Wait for all replicas",
	commitLast:           "Commit offsets only after the output is acknowledged, and check each write for errors",
	transactions:         "For exactly-once, write the output and the input offsets in one transaction",
	offsetsInTransaction: "Commit the input offsets in the transaction",
	readCommitted:        "Read committed records only",
	fromStart:            "Start at the earliest offset",
	stableID:             "Keep the transactional id across restarts, or shorten the transaction timeout",
	pollInterval:         "Keep one consumer, and allow more time between polls and heartbeats",
	backoff:              "Check the timeouts and backoffs",
	sameProducer:         "Write these records in the same transaction, with the producer that has the transactional id",
}

// library is a client library with its names for the settings.
type library struct {
	name string
	// marks are parts of the software name in ApiVersions, or of the default client id, in lower case.
	marks    [3]string
	settings [remedies]string
}

func (l *library) fix(r remedy) string {
	return advice[r] + " (" + l.name + ": " + l.settings[r] + ")."
}

// library returns the library of a client id, or else that of the first known consumer or client. An unknown library gets
// Kafka's names.
func (h *History) library(id string) *library {
	for _, wanted := range []func(Client) bool{
		func(c Client) bool { return c.ID == id },
		func(c Client) bool { return c.Consumes },
		func(Client) bool { return true },
	} {
		for _, c := range h.Clients {
			if l := libraryOf(c); l != nil && wanted(c) {
				return l
			}
		}
	}
	return &library{name: "in Kafka's names", settings: libraries[0].settings}
}

// streams reports whether the program is a Kafka Streams application, which names its clients after its threads.
func (h *History) streams() bool {
	return slices.ContainsFunc(h.Clients, func(c Client) bool { return strings.Contains(c.ID, "-StreamThread-") })
}

// streamsInternal reports whether Kafka Streams manages a topic.
func (h *History) streamsInternal(topic string) bool {
	return (strings.HasSuffix(topic, "-changelog") || strings.HasSuffix(topic, "-repartition")) && h.streams()
}

func libraryOf(c Client) *library {
	for _, name := range []string{c.Software, c.ID, c.Library} {
		for i := range libraries {
			for _, mark := range libraries[i].marks {
				if mark != "" && strings.Contains(strings.ToLower(name), mark) {
					return &libraries[i]
				}
			}
		}
	}
	return nil
}

// libraries has librdkafka before kafka-python, whose mark is part of "confluent-kafka-python".
var libraries = [...]library{
	{"Java", [3]string{"apache-kafka-java"}, [remedies]string{
		"enable.idempotence=true", "acks=all", "enable.auto.commit=false, and commitSync after flush",
		"transactional.id and sendOffsetsToTransaction", "sendOffsetsToTransaction, enable.auto.commit=false",
		"isolation.level=read_committed", "auto.offset.reset=earliest", "transactional.id, transaction.timeout.ms",
		"max.poll.interval.ms, max.poll.records, session.timeout.ms",
		"request.timeout.ms, retry.backoff.max.ms, reconnect.backoff.max.ms", "transactional.id"}},
	{"librdkafka", [3]string{"rdkafka", "confluent-kafka"}, [remedies]string{
		"enable.idempotence=true", "acks=all", "enable.auto.commit=false, and commit after flush",
		"transactional.id and send_offsets_to_transaction", "send_offsets_to_transaction, enable.auto.commit=false",
		"isolation.level=read_committed", "auto.offset.reset=earliest", "transactional.id, transaction.timeout.ms",
		"max.poll.interval.ms, session.timeout.ms",
		"socket.timeout.ms, retry.backoff.max.ms, reconnect.backoff.max.ms", "transactional.id"}},
	{"franz-go", [3]string{"kgo"}, [remedies]string{
		"remove kgo.DisableIdempotentWrite", "kgo.RequiredAcks(kgo.AllISRAcks())", "kgo.DisableAutoCommit, and commit after ProduceSync or Flush",
		"kgo.TransactionalID and kgo.GroupTransactSession", "kgo.GroupTransactSession",
		"kgo.FetchIsolationLevel(kgo.ReadCommitted())", "kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())", "kgo.TransactionalID, kgo.TransactionTimeout",
		"kgo.RebalanceTimeout, kgo.SessionTimeout",
		"kgo.MetadataMinAge, kgo.RetryBackoffFn, kgo.FetchMaxWait", "kgo.TransactionalID"}},
	{"sarama", [3]string{"sarama"}, [remedies]string{
		"Producer.Idempotent = true, Producer.RequiredAcks = WaitForAll, Net.MaxOpenRequests = 1", "Producer.RequiredAcks = WaitForAll", "call MarkMessage after the write has succeeded",
		"Producer.Transaction.ID and AddMessageToTxn", "AddMessageToTxn, Consumer.Offsets.AutoCommit.Enable = false",
		"Consumer.IsolationLevel = ReadCommitted", "Consumer.Offsets.Initial = OffsetOldest", "Producer.Transaction.ID, Producer.Transaction.Timeout",
		"Consumer.Group.Rebalance.Timeout, Consumer.Group.Session.Timeout",
		"Net.ReadTimeout, Consumer.Retry.Backoff, Metadata.Retry.Backoff", "Producer.Transaction.ID"}},
	{"kafka-go", [3]string{"segmentio/kafka-go"}, [remedies]string{
		"not supported", "RequiredAcks: kafka.RequireAll", "FetchMessage, then CommitMessages after a WriteMessages without Async",
		"not supported by Writer", "not supported by Writer",
		"IsolationLevel: kafka.ReadCommitted", "StartOffset: kafka.FirstOffset", "not supported by Writer",
		"RebalanceTimeout, SessionTimeout", "MaxWait, JoinGroupBackoff, WriteBackoffMax", "not supported by Writer"}},
	{"KafkaJS", [3]string{"kafkajs"}, [remedies]string{
		"idempotent: true", "acks: -1", "await producer.send in eachMessage, or autoCommit: false",
		"transactionalId and transaction.sendOffsets", "transaction.sendOffsets, autoCommit: false",
		"readUncommitted: false", "fromBeginning: true", "transactionalId, transactionTimeout",
		"sessionTimeout, rebalanceTimeout, and call heartbeat in long handlers",
		"requestTimeout, retry.maxRetryTime", "transactionalId, and transaction.send"}},
	{"kafka-python and aiokafka", [3]string{"kafka-python", "aiokafka"}, [remedies]string{
		"enable_idempotence=True", `acks="all"`, "enable_auto_commit=False, and commit after flush",
		"transactional_id and send_offsets_to_transaction", "send_offsets_to_transaction, enable_auto_commit=False",
		`isolation_level="read_committed"`, `auto_offset_reset="earliest"`, "transactional_id, transaction_timeout_ms",
		"max_poll_interval_ms, max_poll_records, session_timeout_ms",
		"request_timeout_ms, retry_backoff_ms", "transactional_id"}},
}
