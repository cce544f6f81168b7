package recordcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/browse"
)

// commitInterval is short enough that a consumer has committed its offsets when its --timeout ends.
func (o *consumeOptions) commitInterval() time.Duration {
	const least, most = 100 * time.Millisecond, 5 * time.Second
	if o.timeout <= 0 {
		return most
	}
	return min(max(o.timeout/4, least), most)
}

// checkResult fails if the output lacks records that the command was to print.
func (c *consumer) checkResult(ctx context.Context, partitions map[string][]int32) error {
	if c.timedOut {
		if err := c.checkIdle(ctx, partitions); err != nil {
			return err
		}
	}
	if err := c.reportSearch(ctx); err != nil {
		return err
	}
	return cmp.Or(c.deletions.check(), c.checkTransactions())
}

// incomplete is the failure of a run whose output lacks records.
func incomplete(message, hint string) error {
	return &cli.Failure{Exit: cli.ExitInconclusive, Message: message, Hint: hint}
}

// checkIdle looks for other reasons for an idle timeout than that all records were read.
func (c *consumer) checkIdle(ctx context.Context, partitions map[string][]int32) error {
	if err := c.checkLeaders(partitions); err != nil {
		return err
	}
	if c.o.untilEnd {
		return c.checkEnds(ctx)
	}
	if err := c.findDeletions(ctx); err != nil || !c.o.committed {
		return err
	}
	return c.findOpenTransactions(ctx, partitions)
}

// checkLeaders fails if the client's last metadata has no leader for a partition, because an idle timeout then does not
// mean that all records were read.
func (c *consumer) checkLeaders(partitions map[string][]int32) error {
	for _, topic := range c.o.topics {
		for _, p := range slices.Sorted(slices.Values(partitions[topic])) {
			if _, _, err := c.client.PartitionLeader(topic, p); errors.Is(err, kerr.LeaderNotAvailable) {
				return &cli.Failure{
					Exit:    cli.ExitInconclusive,
					Message: fmt.Sprintf("%s-%d has no leader, so it may have unread records", topic, p),
					Hint:    "`millrace cluster health` shows the cause",
				}
			}
		}
	}
	return nil
}

// The wait before skipGaps doubles, so that a slow or throttled consumer causes few extra fetches.
const (
	firstGapWait = time.Second
	maxGapWait   = 16 * time.Second
)

// skipGaps ends the partitions of --until-end that have no record left, because the last ones are compacted, deleted or
// aborted. It returns the errors of those that it could not check.
func (c *consumer) skipGaps(ctx context.Context) map[string]map[int32]error {
	ctx, cancel := context.WithTimeout(ctx, c.s.ConnectLimit())
	defer cancel()
	failed := map[string]map[int32]error{}
	for topic, ends := range c.ends {
		positions := maps.Clone(c.begin[topic])
		failed[topic] = browse.SkipGaps(ctx, c.contact, topic, c.o.committed, positions, ends)
		for p := range ends {
			if errors.Is(failed[topic][p], browse.ErrDeleted) {
				c.deletions.resume(topic, p, min(positions[p], ends[p]))
			}
			c.deletions.expect(topic, p, positions[p])
			c.moveTo(topic, p, positions[p])
		}
	}
	return failed
}

// checkEnds fails if --until-end has left records unread.
func (c *consumer) checkEnds(ctx context.Context) error {
	failed := c.skipGaps(ctx)
	if len(c.ends) == 0 {
		return nil
	}
	topic := slices.Min(slices.Collect(maps.Keys(c.ends)))
	p := slices.Min(slices.Collect(maps.Keys(c.ends[topic])))
	f := &cli.Failure{
		Exit:    cli.ExitInconclusive,
		Message: fmt.Sprintf("%s-%d was read only up to offset %d of %d", topic, p, c.begin[topic][p], c.ends[topic][p]),
		Hint:    "raise --timeout",
	}
	if err := failed[topic][p]; err != nil {
		f.Message, f.Hint = fmt.Sprintf("%s: %v", f.Message, err), "`millrace cluster health` shows the cause"
	}
	return f
}

// finish leaves the group and closes the client. It waits only briefly after an interrupt, and after an idle timeout if a broker does
// not respond. Otherwise it lets a pending join complete, since a member that does not leave delays the group's next rebalance.
func (c *consumer) finish(ctx context.Context) error {
	timeout := cli.ConnectTimeout
	if ctx.Err() != nil {
		timeout = cli.LeaveTimeout
	}
	leaving, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if c.timedOut && (c.o.group != "" || c.o.shareGroup != "") {
		c.onSilentBroker(leaving, cancel)
	}
	err := c.leave(ctx, leaving)
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		c.client.Close()
	}()
	select {
	case <-closed:
	case <-time.After(cli.LeaveTimeout): // Close waits for responses that may never come, and nothing depends on them
	case <-leaving.Done():
	case <-ctx.Done():
	}
	return err
}

// onSilentBroker calls giveUp if a broker neither responds nor fails within LeaveTimeout.
func (c *consumer) onSilentBroker(ctx context.Context, giveUp func()) {
	for _, b := range c.client.DiscoveredBrokers() {
		timer := time.AfterFunc(cli.LeaveTimeout, giveUp)
		go func() {
			defer timer.Stop()
			_, _ = b.Request(ctx, kmsg.NewPtrApiVersionsRequest()) // only the time counts
		}()
	}
}

// leave commits the printed records and leaves the group, until leaving ends.
func (c *consumer) leave(ctx, leaving context.Context) error {
	if c.o.shareGroup != "" {
		return c.leaveShare(ctx, leaving)
	}
	if c.o.group == "" {
		return nil
	}
	committed := make(chan error, 1)
	go func() { committed <- c.client.CommitMarkedOffsets(leaving) }()
	var err error
	select {
	case err = <-committed:
	case <-leaving.Done(): // the client may wait for an earlier commit regardless of its context
		err = leaving.Err()
	}
	if errors.Is(err, context.Canceled) { // by onSilentBroker
		err = context.DeadlineExceeded
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return &cli.Failure{Exit: cli.ExitInterrupted, Message: "interrupted without a response to the final offset commit of group " + c.o.group,
			Hint: "the group may reprocess the records after its previous commit"}
	case err != nil:
		return fmt.Errorf("committing the group's offsets: %w", err)
	}
	c.client.AllowRebalance() // the last poll has blocked it, and leaving waits for one
	// A timeout is harmless: the coordinator removes the member when its session expires.
	if err := c.client.LeaveGroupContext(leaving); err != nil && leaving.Err() == nil {
		return fmt.Errorf("leaving the group: %w", err)
	}
	return nil
}
