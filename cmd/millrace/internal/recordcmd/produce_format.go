package recordcmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
)

// The formats in which produce reads records, besides text and JSON.
var produceFormats = map[string]func([]byte) ([]byte, error){
	"hex":    func(b []byte) ([]byte, error) { return hex.AppendDecode(nil, bytes.TrimSpace(b)) },
	"base64": func(b []byte) ([]byte, error) { return base64.StdEncoding.AppendDecode(nil, bytes.TrimSpace(b)) },
}

// decode decodes a key or value according to --format.
func (o *produceOptions) decode(what string, b []byte) ([]byte, error) {
	format := cmp.Or(o.format, "text")
	if b == nil || format == "text" {
		return b, nil
	}
	out, err := produceFormats[format](b)
	if err != nil {
		return nil, fmt.Errorf("%s %.60q is not %s: %w", what, b, format, err)
	}
	if out == nil {
		out = []byte{}
	}
	return out, nil
}

// DefaultBatch is the batch size limit if the topic's is unknown, as when it does not exist yet.
const DefaultBatch = 1000000

// describeTopic returns the topic's configs, or in Err why they cannot be read: producing does not need them.
func describeTopic(ctx context.Context, s *cli.Session, k admin.Client, topic string) kadm.ResourceConfig {
	ctx, cancel := context.WithTimeout(ctx, s.OptionalTimeout())
	defer cancel()
	configs, err := k.TopicConfigs(ctx, topic)
	if err != nil || len(configs) == 0 {
		return kadm.ResourceConfig{Name: topic, Err: cmp.Or(err, errors.New("the response lacks the topic"))}
	}
	return configs[0]
}

// largestBatch holds the longest line.
const largestBatch = lineBytesMax + 1<<20

// batchLimit is what the command knows of the topic's max.message.bytes.
type batchLimit struct {
	// bytes is the size above which a record is refused without being sent.
	bytes int32
	// unknown means that the broker may refuse a smaller batch.
	unknown bool
}

func batchLimitOf(topic kadm.ResourceConfig) batchLimit {
	for _, config := range topic.Configs {
		if n, err := strconv.ParseInt(config.MaybeValue(), 10, 32); err == nil && config.Key == "max.message.bytes" {
			return batchLimit{bytes: int32(min(max(n, 1), largestBatch))}
		}
	}
	if errors.Is(topic.Err, kerr.UnknownTopicOrPartition) {
		return batchLimit{bytes: DefaultBatch, unknown: true}
	}
	return batchLimit{bytes: largestBatch, unknown: true}
}

// clientOptions leaves the size of batches to a splittingSender if the limit is unknown.
func (l batchLimit) clientOptions() []kgo.Opt {
	if l.unknown {
		return append(bufferLimits(largestBatch), kgo.ManualFlushing())
	}
	return bufferLimits(l.bytes)
}

// checkSize refuses a record that cannot fit the topic's limit.
func (o *produceOptions) checkSize(r *kgo.Record) error {
	if n := len(r.Key) + len(r.Value); n > int(o.limit.bytes) {
		return fmt.Errorf("%d bytes exceed the max.message.bytes of topic %s, %d", n, o.topic, o.limit.bytes)
	}
	if n, fits := admin.FitsBatch(r, int(o.limit.bytes)); !fits {
		return fmt.Errorf("with its headers and the batch around it, the record's %d bytes exceed the "+
			"max.message.bytes of topic %s, %d", n, o.topic, o.limit.bytes)
	}
	return nil
}
