package trial

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/sim/client"
)

// replayedTopicEnd is the number of records in the topic of replayLetters.
const replayedTopicEnd = 6

func allowShortLocks(_ *procedure, _ *broker, c *node.Config) {
	c.Properties["group.share.min.record.lock.duration.ms"] = "1000"
}

// replayLetters rejects some records, replays their dead letters, and checks that exactly those are delivered again (O6).
func replayLetters(r *round) {
	const topicConfig = "errors.deadletterqueue.topic.name"
	letters := "dlq." + r.name
	// The group comes first, so that a broker that knows the topic also knows these configs.
	r.setConfigs(catalog.ResourceGroup, r.name, topicConfig, letters, "share.auto.offset.reset", "earliest",
		"share.record.lock.duration.ms", "3000", "share.delivery.count.limit", "10")
	r.expectConfig(catalog.ResourceGroup, r.name, topicConfig, letters, config.GroupSource)
	r.createTopic(letters, 1, lettersConfig, "true")
	r.createTopic(r.name, 1)
	written := r.write("jobs", r.records(replayedTopicEnd)...)
	rejected := []int64{r.d.Between(0, 2), r.d.Between(3, replayedTopicEnd-1)}
	drainQueue(r, "first", rejected)
	replay := adminapi.QueueReplay{From: letters, DryRun: true}
	for _, offset := range rejected {
		r.read(letters, func(x *contents) error {
			names := func(l client.Fetched) bool { return header(&l, "__dlq.errors.offset") == fmt.Sprint(offset) }
			return mustEqual(fmt.Sprint("a dead letter of offset ", offset), slices.ContainsFunc(x.all, names), true)
		})
		replay.Letters = append(replay.Letters, adminapi.QueueLetter{Offset: offset, Timestamp: &written[offset].Timestamp})
	}
	replay.Letters = append(replay.Letters, adminapi.QueueLetter{Offset: replayedTopicEnd})

	requestReplay(r, replay, adminapi.QueueReplayed)
	replay.DryRun = false
	requestReplay(r, replay, adminapi.QueueReplayed)
	requestReplay(r, replay, adminapi.QueueUnfinished)
	expectQueueLag(r, int64(len(rejected)))
	faulty := r.t.injectsFaults()
	delivered := drainQueue(r, "second", nil)
	r.step("compare the deliveries", func() error {
		if faulty && len(delivered) < len(rejected) { // lost responses may have used up the delivery limit
			return errInDoubt
		}
		return mustEqual("the offsets that were delivered again", delivered, rejected)
	})
	r.checkNowAndLater(func() { expectQueueLag(r, 0) })
}

func (r *round) queueID() adminapi.QueueID {
	return adminapi.QueueID{Group: []byte(r.name), Topic: r.name}
}

// requestReplay expects the given outcome for the first two letters. The third names no record.
func requestReplay(r *round, replay adminapi.QueueReplay, want adminapi.QueueOutcome) {
	r.atLeader(fmt.Sprint("replay with dry run ", replay.DryRun), func(addr string) error {
		q := &adminapi.QueueReplayRequest{QueueID: r.queueID(), Replay: replay}
		report, err := adminapi.CallQueueReplay.Invoke(adminTransport(r.c, addr), q)
		if err == nil {
			err = wire.ErrorCode(report.Error).Err()
		}
		switch {
		case err != nil && replay.DryRun:
			return err
		case err != nil:
			return fmt.Errorf("%w: %w", errInDoubt, err)
		case report.Refusal != "":
			return fmt.Errorf("refused: %s", report.Refusal)
		}
		return mustEqual("the outcomes", report.Outcomes, []adminapi.QueueOutcome{want, want, adminapi.QueueRemoved})
	})
}

func expectQueueLag(r *round, want int64) {
	r.atLeader("describe the queue", func(addr string) error {
		send := adminTransport(r.c, addr)
		described, err := adminapi.CallQueueDescribe.Invoke(send, &adminapi.QueueDescribeRequest{Group: []byte(r.name)})
		if err != nil {
			return err
		}
		summed, err := adminapi.CallQueueTotals.Invoke(send, &struct{}{})
		if err != nil {
			return err
		}
		var lags []int64
		for _, s := range described.Statuses {
			lags = append(lags, s.Lag)
		}
		for _, s := range summed.Totals {
			if s.Group == r.name {
				lags = append(lags, s.Lag)
			}
		}
		return differs("the lag in the description and in the totals", lags, []int64{want, want})
	})
}

// drainQueue runs a member until the queue has finished all records, and returns the offsets that it received. It
// accepts all but the rejected ones.
func drainQueue(r *round, member string, rejected []int64) (delivered []int64) {
	var acks []client.ShareAck
	ignore := func(*client.ShareSession) {}
	consumer := client.NewShareConsumer(r.newClient(), client.ShareOptions{
		Group: r.name, Topic: r.name, ID: member, Library: client.ShareJava,
		MaxRecords: 10, MinBytes: 1, MaxBytes: 1 << 20, MaxWait: 50 * time.Millisecond, Opened: ignore, Ended: ignore,
		Exchanged: func(e *client.ShareExchange) {
			for _, a := range e.Acquired {
				ack := client.ShareAck{Addr: e.Session.Addr, Offset: a.Offset, Type: client.AckAccept}
				if slices.Contains(rejected, a.Offset) {
					ack.Type = client.AckReject
				}
				acks, delivered = append(acks, ack), append(delivered, a.Offset)
			}
		},
	})
	defer consumer.Leave(nil)
	r.atLeader("consume", func(addr string) error {
		if err := consumer.Heartbeat(); err != nil {
			return fmt.Errorf("heartbeat: %v", err) // the consumer itself reports fatal codes
		}
		acks = nil // the locks of those that were not sent expire
		consumer.Fetch(nil)
		q := &adminapi.QueueExplainRequest{QueueID: r.queueID()}
		report, err := adminapi.CallQueueExplain.Invoke(adminTransport(r.c, addr), q)
		consumer.Acknowledge(acks)
		if err != nil {
			return err
		}
		var starts []int64
		for _, s := range report.Statuses {
			starts = append(starts, s.Start)
		}
		return cmp.Or(wire.ErrorCode(report.Error).Err(), differs("the start offset", starts, []int64{replayedTopicEnd}))
	})
	slices.Sort(delivered)
	return slices.Compact(delivered)
}
