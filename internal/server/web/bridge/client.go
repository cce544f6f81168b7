package bridge

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/logread"
	"millrace/node"
	"millrace/node/access"
)

const (
	// maxDials keeps a burst of new clients below the number of handshakes that a peer listener allows at once.
	maxDials = 16
	// deliveryTimeout bounds a produce while a partition has no leader.
	deliveryTimeout = 30 * time.Second

	// The batch size follows the topic's max.message.bytes, within what franz-go accepts.
	defaultBatchBytes = 1000012
	minBatchBytes     = 512
	maxBatchBytes     = 64 << 20

	// maxDecompressedBytes limits a batch that is read. A broker accepts no larger one.
	maxDecompressedBytes = 128 << 20
)

// New returns a client that acts as a user, and that the caller closes.
func (p *Pool) New(who *access.Who, options ...kgo.Opt) (*kgo.Client, error) {
	return p.newClient(who, Own, options)
}

func (p *Pool) newClient(who *access.Who, kind Kind, options []kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(p.gateway.Seed()),
		kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) {
			c, err := p.dial(ctx, addr, who)
			if err != nil { // franz-go tries another broker after an error of this type
				return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: address(addr), Err: err}
			}
			return c, nil
		}),
		kgo.ClientID(node.HTTPClientID),
		kgo.DisableClientMetrics(),
		logread.MaxBatchBytes(maxDecompressedBytes),
		kgo.WithHooks(throttleHook{&p.throttles, throttleKey{who.User(), kind}}),
		kgo.MetadataMinAge(50 * time.Millisecond),
		kgo.MetadataMaxAge(30 * time.Second),
		kgo.RetryBackoffFn(func(failures int) time.Duration {
			return min(10*time.Millisecond<<min(max(failures, 0), 7), time.Second)
		}),
		kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytesFn(p.batchBytes),
		kgo.RecordPartitioner(partitioner{}),
		kgo.RecordDeliveryTimeout(deliveryTimeout),
		kgo.AllowIdempotentProduceCancellation(), // or a request would hang for as long as its partition has no quorum
	}, options...)...)
}

func (p *Pool) batchBytes(topic string) int32 {
	if n, ok := p.gateway.MaxMessageBytes(topic); ok {
		return int32(min(max(n, minBatchBytes), maxBatchBytes))
	}
	return defaultBatchBytes
}

func (p *Pool) dial(ctx context.Context, addr string, who *access.Who) (net.Conn, error) {
	id, ok := p.gateway.BrokerAt(addr)
	if !ok {
		return nil, fmt.Errorf("no broker of the cluster advertises %s", addr)
	}
	if id == p.self {
		client, broker := pipe(p.gateway.Clock())
		return client, p.gateway.Serve(broker, who)
	}
	select {
	case p.dials <- struct{}{}:
		defer func() { <-p.dials }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	c, err := p.gateway.Dial(id, who)
	if err != nil {
		return nil, err
	}
	return NetConn(c, p.gateway.Clock()), nil
}

// partitioner keeps a record's partition unless it is negative, and otherwise works like the Java client's.
type partitioner struct{}

func (partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return &topicPartitioner{sticky: kgo.StickyKeyPartitioner(nil).ForTopic(topic)}
}

type topicPartitioner struct {
	sticky kgo.TopicPartitioner
	// chosen says that sticky placed the last record. After OnNewBatch franz-go asks again for that record, whose Partition it has
	// set meanwhile; again marks that call.
	chosen, again bool
}

func (p *topicPartitioner) RequiresConsistency(r *kgo.Record) bool {
	return r.Partition >= 0 || p.sticky.RequiresConsistency(r)
}

func (p *topicPartitioner) Partition(r *kgo.Record, n int) int {
	if p.chosen, p.again = p.again || r.Partition < 0, false; p.chosen {
		return p.sticky.Partition(r, n)
	}
	return int(r.Partition)
}

func (p *topicPartitioner) OnNewBatch() {
	if p.again = p.chosen; p.again {
		p.sticky.(kgo.TopicPartitionerOnNewBatch).OnNewBatch()
	}
}
