package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node"
)

// explainProduce finds the cause of an error that the client words in its own way.
func (s *session) explainProduce(ctx context.Context, o *produceOptions, err error) error {
	asking, cancel := context.WithTimeout(ctx, s.asideTime())
	defer cancel()
	c, contactErr := s.client(asking, kgo.RequestTimeoutOverhead(s.asideTime()))
	if contactErr != nil {
		return onTopic{topic: o.topic, err: err}
	}
	defer c.Close()
	if o.partition >= 0 {
		topics, listErr := kadm.NewClient(c).ListTopicsWithInternal(asking, o.topic)
		if d := topics[o.topic]; listErr == nil && d.Err == nil {
			if _, ok := d.Partitions[o.partition]; !ok {
				return noPartition(o.topic, o.partition, len(d.Partitions))
			}
		}
	}
	if full := newClient(c, s.asideTime()).fullDisk(asking); full != nil && (errors.Is(err, kgo.ErrRecordTimeout) || errors.Is(err, kerr.KafkaStorageError)) {
		return full
	}
	return onTopic{topic: o.topic, err: err}
}

// fullDisk finds a broker whose disk is too full to take records; nil when none says so. Clients see no more than that their
// records wait, since they try again until there is room.
func (k groupClient) fullDisk(ctx context.Context) error {
	brokers, err := k.admin.ListBrokers(ctx)
	if err != nil {
		return nil
	}
	for _, b := range brokers {
		dirs, text, err := k.askBeyond(ctx, b.NodeID, []kmsg.DescribeLogDirsRequestTopic{}, []byte{1})
		var told node.ToldSpace
		if err != nil || json.Unmarshal(text, &told) != nil || !told.Full {
			continue
		}
		left := ""
		if len(dirs.Dirs) > 0 && dirs.Dirs[0].UsableBytes >= 0 {
			left = fmt.Sprintf(" (%d MiB are free in %s)", dirs.Dirs[0].UsableBytes>>20, dirs.Dirs[0].Dir)
		}
		return &failure{exit: exitRefused, kafka: kerr.KafkaStorageError.Message,
			message: fmt.Sprintf("the disk of broker %d is nearly full%s: it rejects writes", b.NodeID, left),
			hint:    "free disk space there, or delete topics or records: `millrace topic delete-records`"}
	}
	return nil
}
