package recordcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// validateShare refuses the flags that a share group decides itself.
func (o *consumeOptions) validateShare() error {
	if o.shareGroup == "" {
		return nil
	}
	set := func(config string) string {
		return "`millrace config alter group " + human.ShellArgument(o.shareGroup, "GROUP") + " --set " + config + "`"
	}
	selects := false
	for _, partitions := range o.selected {
		selects = selects || len(partitions) > 0
	}
	switch {
	case o.group != "":
		return errors.New("--group and --share-group are mutually exclusive")
	case selects || o.offset != "":
		return errors.New("--share-group cannot be combined with --partition, TOPIC:PARTITION or --offset: the broker chooses the records")
	case o.fromBeginning || o.from != "":
		return errors.New("--share-group cannot be combined with --from-beginning or --from; the start is a config of the group: " +
			set("share.auto.offset.reset=earliest"))
	case o.committed:
		return errors.New("--share-group cannot be combined with --read-committed; that is a config of the group: " +
			set("share.isolation.level=read_committed"))
	case o.selects():
		return errors.New("--share-group cannot be combined with --key, --contains, --filter or --until: " +
			"it would take jobs that it does not print")
	case o.untilEnd:
		return errors.New("--share-group cannot be combined with --until-end, since other members may get the last records; use --timeout")
	}
	return nil
}

// checkShareGroup fails if the group has another type, for which the client library would retry its heartbeat silently.
// It also fails if the group would skip the records of a topic.
func checkShareGroup(ctx context.Context, k admin.Client, name string, topics []string) error {
	kind, err := k.GroupType(ctx, name)
	if err != nil {
		return err
	}
	if kind != "" && kind != "share" {
		return admin.NotShareGroup(name, kind)
	}
	broker, err := k.ControllerID(ctx)
	if err != nil {
		return err
	}
	for _, topic := range topics {
		missing, err := k.LacksQueue(ctx, broker, name, topic)
		if err != nil {
			return err
		}
		if missing && !isEmpty(ctx, k, topic) {
			return admin.NoQueue(name, topic)
		}
	}
	return nil
}

// checkShareIsolation fails unless the group is known to deliver only committed records.
func checkShareIsolation(ctx context.Context, k admin.Client, name string) error {
	group, err := admin.ParseConfigResource([]string{"group", name})
	if err != nil {
		return err
	}
	configs, err := k.DescribeConfigs(ctx, group, []string{admin.QueueIsolationConfig})
	const asked = "the client config has isolation.level=read_committed, but "
	const ignore = "--read-committed=false leaves the choice to the group"
	if err != nil {
		return fmt.Errorf(asked+"the share group's own level cannot be read (%s): %w", ignore, err)
	}
	if len(configs) == 1 && configs[0].Value != nil && *configs[0].Value == "read_committed" {
		return nil
	}
	return &cli.Failure{
		Exit:    cli.ExitUsage,
		Message: asked + "share group " + human.OneLine(name) + " also delivers aborted records",
		Hint: "run `millrace config alter group " + human.ShellArgument(name, "GROUP") +
			" --set share.isolation.level=read_committed`; " + ignore,
	}
}

// isEmpty reports whether a topic is known to have no records.
func isEmpty(ctx context.Context, k admin.Client, topic string) bool {
	starts, startErr := k.Admin.ListStartOffsets(ctx, topic)
	ends, endErr := k.Admin.ListEndOffsets(ctx, topic)
	if cmp.Or(startErr, endErr, starts.Error(), ends.Error()) != nil {
		return false
	}
	for partition, end := range ends[topic] {
		if end.Offset > starts[topic][partition].Offset {
			return false
		}
	}
	return true
}

// shareFetchRecords limits a fetch, so that its records are printed before their locks expire.
const shareFetchRecords = 500

func (c *consumer) shareOptions() []kgo.Opt {
	opts := []kgo.Opt{kgo.ShareGroup(c.o.shareGroup), kgo.ConsumeTopics(c.o.topics...), kgo.ShareAckCallback(c.acks.note)}
	if c.o.count == 0 {
		return append(opts, kgo.FetchMaxWait(500*time.Millisecond), kgo.ShareMaxRecords(shareFetchRecords))
	}
	// A record that is fetched but not printed costs a delivery. With the strict limit the client fetches only during a poll,
	// and asks the brokers in turn, so an idle one must respond soon.
	return append(opts, kgo.FetchMaxWait(100*time.Millisecond), kgo.ShareMaxRecords(int32(min(c.o.count, shareFetchRecords))), kgo.ShareMaxRecordsStrict())
}

// ackFailure is the first acknowledgement that has failed.
type ackFailure struct {
	mu  sync.Mutex
	err error
}

func (a *ackFailure) note(_ *kgo.Client, results kgo.ShareAckResults) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range results {
		if r.Err != nil && a.err == nil {
			a.err = fmt.Errorf("%s-%d: %w", r.Topic, r.Partition, r.Err)
		}
	}
}

// take returns the failure, if any, and forgets it.
func (a *ackFailure) take() (err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	err, a.err = a.err, nil
	return err
}

// accept acknowledges records that were written to the output. A failover or an expired lock is no reason to stop.
func (c *consumer) accept(records []*kgo.Record) {
	if err := c.acks.take(); err != nil {
		c.s.Note("printed records may be delivered again: their acknowledgement failed: %v", err)
	}
	for _, r := range records {
		r.Ack(kgo.AckAccept)
	}
}

// leaveShare sends the last acknowledgements and leaves the group, which releases the records that were not printed.
func (c *consumer) leaveShare(ctx, leaving context.Context) error {
	err := c.client.FlushAcks(leaving)
	if failed := c.acks.take(); failed != nil {
		err = failed
	}
	_ = c.client.LeaveGroupContext(leaving) // otherwise the locks end with the connection, and the membership with its session
	if err == nil {
		return nil
	}
	f := &cli.Failure{Exit: cli.ExitFailed, Message: "acknowledging the last records: " + err.Error(),
		Hint: "share group " + human.OneLine(c.o.shareGroup) + " may get these records again"}
	if ctx.Err() != nil {
		f.Exit = cli.ExitInterrupted
	}
	return f
}
