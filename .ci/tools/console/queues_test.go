package console

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

func (u tour) queues() {
	u.createTopic(u.t, "dlq.workers", 1, 3)
	u.millrace(u.t, "config alter topic dlq.workers --set errors.deadletterqueue.group.enable=true")
	u.millrace(u.t, "config alter group workers --set share.auto.offset.reset=earliest --set errors.deadletterqueue.topic.name=dlq.workers")
	member := u.client(u.t, kgo.ShareGroup("workers"), kgo.ConsumeTopics("orders"), kgo.ClientID("worker-1"), kgo.ShareMaxRecords(5), kgo.ShareMaxRecordsStrict())
	ctx, cancel := context.WithTimeout(u.t.Context(), *patience)
	defer cancel()
	var held []*kgo.Record
	for len(held) == 0 {
		fetches := member.PollFetches(ctx)
		must(u.t, fetches.Err())
		held = fetches.Records()
	}
	held[0].Ack(kgo.AckReject)
	must(u.t, member.FlushAcks(ctx))

	u.follow("Queues")
	u.reloadUntil("workers")
	u.audit("queues")
	u.follow("workers")
	u.reloadUntil("Held by", "worker-1", "Waiting letters 0", "Awaiting replay 1")
	u.audit("queue")
	u.follow("Explain", "Show the state")
	u.see("of group workers")
	u.audit("queue-explain")
	u.follow("Replay dead letters", "Preview")
	u.see("Replays 1 record")
	u.audit("queue-replay")
	u.follow("Replay")
	u.see("Replayed 1 record", "Awaiting replay 0")
	u.navigate(func() { u.script("history.back()") })
	u.see("Dead letter topic", "Preview first")
	u.open("topics/dlq.workers/records")
	u.see("Replayed or discarded", "in queue workers")
	u.audit("dead-letters")
	u.open("groups/workers.replay")
	u.see("A replay position has no lag")
	u.audit("group-replay")
}
