package batchorder

import "slices"

// library says whose retries the model's client follows.
type library string

const (
	// java pipelines new batches, also to a new leader. It retries one batch at a time, when all earlier ones are
	// acknowledged, and retries after OUT_OF_ORDER_SEQUENCE_NUMBER unless the batch is its oldest.
	java library = "Java"
	// librdkafka waits after an error until nothing is in flight, and then pipelines from its oldest batch. It takes an
	// acknowledgement for one of all earlier batches, and bumps its epoch after OUT_OF_ORDER_SEQUENCE_NUMBER.
	librdkafka library = "librdkafka"
	// kafkaJS has one request in flight. Its retry has other records, so any error can lose some.
	kafkaJS library = "KafkaJS"
)

// The violations.
const (
	lostRecord    = "an acknowledged batch is not stored"
	reordered     = "a batch can never be stored"
	bumpedEpoch   = "the client bumps its epoch, and stores batches twice"
	needlessError = "a healthy cluster gives an error that Kafka would not"
)

type batchState int8

const (
	unsent batchState = iota
	inFlight
	failed
	acknowledged
)

type client struct {
	library library
	batches [modelBatches]batchState
	// sentTo is the broker of each batch in flight, and believed the one that the client takes for the leader.
	sentTo   [modelBatches]int
	believed int
	// draining is set from an error until nothing is in flight.
	draining bool
}

func (c *client) done() bool {
	return !slices.ContainsFunc(c.batches[:], func(s batchState) bool { return s != acknowledged })
}

// overtakes reports whether a batch would be sent past one in flight to another broker.
func (c *client) overtakes() bool {
	for i, s := range c.batches {
		if s == inFlight && c.sentTo[i] != c.believed {
			return true
		}
	}
	return false
}

// nextBatch returns the batch that the client may send now.
func (c *client) nextBatch() (int, bool) {
	i := slices.IndexFunc(c.batches[:], func(s batchState) bool { return s == unsent || s == failed })
	if i < 0 || (c.overtakes() && c.batches[i] == failed) {
		return 0, false
	}
	switch c.library {
	case java:
		return i, c.batches[i] == unsent || !slices.Contains(c.batches[:i], inFlight)
	case librdkafka:
		return i, !c.draining
	}
	return i, !slices.Contains(c.batches[:], inFlight)
}

func (w *world) send(i int) {
	c := &w.client
	c.batches[i], c.sentTo[i] = inFlight, c.believed
	w.requests[c.believed] = append(w.requests[c.believed], i)
}

// receive lets the client process a broker's next response.
func (w *world) receive(broker int) {
	c, r := &w.client, w.responses[broker][0]
	w.responses[broker] = w.responses[broker][1:]
	switch {
	case c.batches[r.batch] == acknowledged:
	case r.result == stored:
		w.acknowledge(r.batch)
	default:
		w.fail(r)
	}
	c.draining = c.draining && slices.Contains(c.batches[:], inFlight)
}

func (w *world) acknowledge(last int) {
	first := last
	if w.client.library == librdkafka {
		first = 0
	}
	for i := first; i <= last; i++ {
		w.client.batches[i] = acknowledged
		if !slices.Contains(w.log, i) {
			w.violation = lostRecord
		}
	}
}

func (w *world) fail(r response) {
	c := &w.client
	oldest := !slices.ContainsFunc(c.batches[:r.batch], func(s batchState) bool { return s != acknowledged })
	switch {
	case c.library == kafkaJS && w.faults == modelFaults:
		w.violation = needlessError
	case r.result == outOfOrder && oldest:
		w.violation = reordered
	case r.result == outOfOrder && c.library == librdkafka:
		w.violation = bumpedEpoch
	}
	c.batches[r.batch], c.draining = failed, true
}
