package recordcmd

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/foreigntext"
	"millrace/internal/client/admin"
)

// explainProduce looks for the cause behind a produce error: a missing ACL, a missing partition, a namespace
// or a full disk.
func explainProduce(ctx context.Context, s *cli.Session, o *produceOptions, err error) error {
	if denied := s.ExplainProduceDenial(o.topic, err); denied != nil {
		return denied
	}
	if o.keepPartition && foreigntext.IsNoSuchPartition(err) {
		return &cli.Failure{Exit: cli.ExitNotFound, Message: "a record is for a partition that topic " + o.topic + " does not have", Hint: ignorePartitions}
	}
	optionalCtx, cancel := context.WithTimeout(ctx, s.OptionalTimeout())
	defer cancel()
	c, contactErr := s.Connect(optionalCtx, kgo.RequestTimeoutOverhead(s.OptionalTimeout()))
	if contactErr != nil {
		return admin.TopicError{Topic: o.topic, Err: err}
	}
	defer c.Close()
	if o.partition >= 0 {
		topics, listErr := kadm.NewClient(c).ListTopicsWithInternal(optionalCtx, o.topic)
		if d := topics[o.topic]; listErr == nil && d.Err == nil {
			if _, ok := d.Partitions[o.partition]; !ok {
				return admin.NoPartition(o.topic, o.partition, len(d.Partitions))
			}
		}
	}
	k := admin.NewClient(c, s.OptionalTimeout())
	if cause := k.ExplainProduce(optionalCtx, o.topic, err); cause != nil {
		return cause
	}
	if full := k.CheckDiskSpace(optionalCtx); full != nil && (errors.Is(err, kgo.ErrRecordTimeout) || errors.Is(err, kerr.KafkaStorageError)) {
		return full
	}
	return admin.TopicError{Topic: o.topic, Err: err}
}
