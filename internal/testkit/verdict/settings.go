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
	checkWrites
	manualCommit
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
	commitLast:           "Commit an offset only after the output of all records before it is acknowledged",
	checkWrites:          "Act on the result of each write: after a failure, write the record again, or exit without a commit",
	manualCommit:         "The commits came every 5 seconds, as automatic ones do. If they are automatic, they must cover only finished records",
	transactions:         "For exactly-once, write the output and the input offsets in one transaction",
	offsetsInTransaction: "Commit the input offsets in the transaction, and nowhere else",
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

// unsupported marks a remedy that a library lacks.
const unsupported = ""

func (l *library) fix(r remedy) string {
	if l.settings[r] == unsupported {
		return l.name + " has no idempotent or transactional writer. Make the readers of the output tolerate this, or use another library."
	}
	return advice[r] + " (" + l.name + ": " + l.settings[r] + ")."
}

// abortFix is the advice for a failed write in a transaction, which must not be written again.
func (l *library) abortFix() string {
	return "Check the result of each write before the commit (" + l.name + ": " + l.settings[checkWrites] + "). " +
		"If one has failed, abort the transaction, and go back to the committed offsets."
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
		"enable.idempotence=true", "acks=all", "commit after the futures of send have completed",
		"the exception in send's callback or future; flush does not throw it", "enable.auto.commit=false",
		"transactional.id and sendOffsetsToTransaction", "sendOffsetsToTransaction",
		"isolation.level=read_committed", "auto.offset.reset=earliest", "transactional.id, transaction.timeout.ms",
		"max.poll.interval.ms, max.poll.records, session.timeout.ms",
		"request.timeout.ms, retry.backoff.max.ms, reconnect.backoff.max.ms", "transactional.id"}},
	{"librdkafka", [3]string{"rdkafka", "confluent-kafka"}, [remedies]string{
		"enable.idempotence=true", "acks=all", "commit or store offsets after the delivery reports",
		"the error in the delivery report, and that of produce; flush reports neither", "enable.auto.offset.store=false",
		"transactional.id and send_offsets_to_transaction", "send_offsets_to_transaction",
		"isolation.level=read_committed", "auto.offset.reset=earliest", "transactional.id, transaction.timeout.ms",
		"max.poll.interval.ms, session.timeout.ms",
		"socket.timeout.ms, retry.backoff.max.ms, reconnect.backoff.max.ms", "transactional.id"}},
	{"franz-go", [3]string{"kgo"}, [remedies]string{
		"remove kgo.DisableIdempotentWrite", "kgo.RequiredAcks(kgo.AllISRAcks())", "commit or mark records after ProduceSync or Flush has returned",
		"the error in Produce's promise, or FirstErr of ProduceSync; Flush does not return it", "kgo.AutoCommitMarks or kgo.DisableAutoCommit",
		"kgo.TransactionalID and kgo.GroupTransactSession", "kgo.GroupTransactSession",
		"kgo.FetchIsolationLevel(kgo.ReadCommitted())", "kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())", "kgo.TransactionalID, kgo.TransactionTimeout",
		"kgo.RebalanceTimeout, kgo.SessionTimeout",
		"kgo.MetadataMinAge, kgo.RetryBackoffFn, kgo.FetchMaxWait", "kgo.TransactionalID"}},
	{"sarama", [3]string{"sarama"}, [remedies]string{
		"Producer.Idempotent = true, Producer.RequiredAcks = WaitForAll, Net.MaxOpenRequests = 1", "Producer.RequiredAcks = WaitForAll", "call MarkMessage after the write has succeeded",
		"the error of SendMessage, or the Errors channel of an AsyncProducer", "MarkMessage decides what they cover",
		"Producer.Transaction.ID and AddMessageToTxn", "AddMessageToTxn",
		"Consumer.IsolationLevel = ReadCommitted", "Consumer.Offsets.Initial = OffsetOldest", "Producer.Transaction.ID, Producer.Transaction.Timeout",
		"Consumer.Group.Rebalance.Timeout, Consumer.Group.Session.Timeout",
		"Net.ReadTimeout, Consumer.Retry.Backoff, Metadata.Retry.Backoff", "Producer.Transaction.ID"}},
	{"kafka-go", [3]string{"segmentio/kafka-go"}, [remedies]string{
		unsupported, "RequiredAcks: kafka.RequireAll", "CommitMessages after WriteMessages has completed; ReadMessage commits at once",
		"the error of WriteMessages, or Completion with Async", "FetchMessage and CommitMessages",
		unsupported, unsupported,
		"IsolationLevel: kafka.ReadCommitted", "StartOffset: kafka.FirstOffset", unsupported,
		"RebalanceTimeout, SessionTimeout", "MaxWait, JoinGroupBackoff, WriteBackoffMax", unsupported}},
	{"KafkaJS", [3]string{"kafkajs"}, [remedies]string{
		"idempotent: true", "acks: -1", "await producer.send before the handler returns or resolves the offset",
		"the rejection of producer.send", "autoCommit: false",
		"transactionalId and transaction.sendOffsets", "transaction.sendOffsets",
		"readUncommitted: false", "fromBeginning: true", "transactionalId, transactionTimeout",
		"sessionTimeout, rebalanceTimeout, and call heartbeat in long handlers",
		"requestTimeout, retry.maxRetryTime", "transactionalId, and transaction.send"}},
	{"kafka-python and aiokafka", [3]string{"kafka-python", "aiokafka"}, [remedies]string{
		"enable_idempotence=True", `acks="all"`, "commit after the futures of send have completed",
		"the exception in the future of send; flush does not raise it", "enable_auto_commit=False",
		"transactional_id and send_offsets_to_transaction", "send_offsets_to_transaction",
		`isolation_level="read_committed"`, `auto_offset_reset="earliest"`, "transactional_id, transaction_timeout_ms",
		"max_poll_interval_ms, max_poll_records, session_timeout_ms",
		"request_timeout_ms, retry_backoff_ms", "transactional_id"}},
}
