package admin

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/system/ctxtime"
)

// Client sends administrative requests to a cluster.
type Client struct {
	Kafka *kgo.Client
	Admin *kadm.Client
	// timeout is the time that brokers get for operations that wait, such as creating topics.
	timeout time.Duration
	// producers are the idle producer ids of ProduceAt.
	producers chan producerEpoch
	// reads gets the requests of Request; see Current.
	reads         requestor
	confirmations *confirmations
	// live is nil unless the client is from WithLiveBrokers.
	live func() []int32
}

// NewClient wraps a connection, which the caller closes. The timeout is passed to brokers for operations that wait; the context of
// each call limits how long the client waits.
func NewClient(c *kgo.Client, timeout time.Duration) Client {
	a := kadm.NewClient(c)
	a.SetTimeoutMillis(int32(timeout.Milliseconds()))
	return Client{
		Kafka: c, Admin: a, timeout: timeout, producers: make(chan producerEpoch, idleProducers),
		reads: c, confirmations: &confirmations{},
	}
}

// optionalTimeout limits a request whose result is optional, so that one unreachable broker does not fail the whole operation.
const optionalTimeout = 5 * time.Second

// replyMargin is the part of a timeout that is reserved for the final request or response.
const replyMargin = 5 * time.Second

// Notify receives progress messages, in Printf form, from an operation that waits.
type Notify func(format string, args ...any)

// retryCoordinator repeats do while the coordinator is unavailable, loading or moving, until ctx ends.
func retryCoordinator(ctx context.Context, do func() error) error {
	return ctxtime.Retry{Pause: 200 * time.Millisecond}.Do(ctx, func() (bool, error) {
		err := do()
		moving := errors.Is(err, kerr.CoordinatorLoadInProgress) || errors.Is(err, kerr.NotCoordinator)
		moving = moving || errors.Is(err, ErrBrokerDown)
		return !moving && !errors.Is(err, kerr.CoordinatorNotAvailable), err
	})
}

// taggedJSON decodes Millrace's tagged field of a response, and reports whether there is a valid one.
func taggedJSON(tags *kmsg.Tags, v any) bool { return jsonOfTag(tags, adminapi.TellTag, v) }

// jsonOfTag is taggedJSON for any tag.
func jsonOfTag(tags *kmsg.Tags, wanted uint32, v any) (ok bool) {
	tags.Each(func(tag uint32, value []byte) {
		if _, n := binary.Uvarint(value); tag == wanted && n > 0 { // compact bytes begin with their length
			ok = json.Unmarshal(value[n:], v) == nil
		}
	})
	return ok
}

// describeLogDirsTagged sends DescribeLogDirs to one broker with a query in Millrace's tagged field, which other brokers
// ignore. It returns the tagged reply, or nil if there is none.
func (k Client) describeLogDirsTagged(ctx context.Context, broker int32, topics []kmsg.DescribeLogDirsRequestTopic, question []byte) (*kmsg.DescribeLogDirsResponse, []byte, error) {
	q := kmsg.NewPtrDescribeLogDirsRequest()
	q.Topics = topics
	value := binary.AppendUvarint(nil, uint64(len(question)+1)) // compact bytes: the length + 1
	q.UnknownTags.Set(adminapi.TellTag, append(value, question...))
	response, err := k.toBroker(broker).Request(ctx, q)
	if err != nil {
		return nil, nil, err
	}
	var text []byte
	dirs := response.(*kmsg.DescribeLogDirsResponse)
	dirs.UnknownTags.Each(func(tag uint32, value []byte) {
		if _, n := binary.Uvarint(value); tag == adminapi.TellTag && n > 0 {
			text = value[n:]
		}
	})
	return dirs, text, nil
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

func sortedPartitions[V any](m map[int32]V) []int32 { return slices.Sorted(maps.Keys(m)) }
