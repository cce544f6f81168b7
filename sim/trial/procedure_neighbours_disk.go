package trial

import (
	"fmt"
	"math"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node"
	"millrace/node/config"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// An abuse of the disks adds pressBytes each pressPause, which would fill smallDiskBytes of free space in four fifths
// of its pressSteps. That is slow enough for the delays of a budget and of retention.
const (
	smallDiskBytes = 4 << 20
	pressBytes     = 32 << 10
	pressPause     = 400 * time.Millisecond
	pressSteps     = smallDiskBytes / pressBytes * 5 / 4
	// pressRefusals is after how many refusals an abuse gives up.
	pressRefusals = 25
	// pressBudget is the budget of a namespace, for each replica.
	pressBudget = 256 << 10
)

func diskAbuses() []abuse {
	return []abuse{
		{"a forgotten queue", 0.25, forgetQueue},
		{"expired records", 0.25, keepExpiredRecords},
		{"tiny segments under a budget", 0.25, wasteBlocks},
		{"dead letters", 0.25, rejectOthersJobs},
	}
}

// configureSmallDisk keeps the WAL and the delays of deletions small beside smallDiskBytes.
func configureSmallDisk(c *node.Config) {
	c.WALFirstBytes, c.WALFileBytes, c.WALMaxBytes = 64<<10, 128<<10, 1<<20
	c.CheckpointBytes, c.CheckpointInterval, c.RetentionInterval = 128<<10, time.Second, time.Second
	c.ReserveHigh, c.ReserveLow, c.SegmentBytes = 512<<10, 256<<10, 1<<30
}

// pressDisks makes one disk or all of them small, and repeats a step that uses space. It returns how many of the steps
// were not refused.
func (x *neighbours) pressDisks(step func() (refused bool)) (accepted int64) {
	for _, id := range pickSome(x.d, x.ids, sim.Pick(x.d, 1, len(x.ids), len(x.ids))) {
		n := x.brokers[id].node
		n.SetCapacity(n.Used() + smallDiskBytes)
		defer n.SetCapacity(0)
	}
	disturbAt := x.d.Below(2 * pressSteps)
	for i, refusals := int64(0), 0; i < pressSteps && refusals < pressRefusals && !x.failed(); i++ {
		if i == disturbAt {
			x.disturb(func() {})
		}
		if step() {
			refusals++
		} else {
			accepted++
		}
		x.sleep(pressPause)
	}
	return accepted
}

// pressTopic is pressDisks with records of the noisy team.
func (x *neighbours) pressTopic(topic string) (accepted int64) {
	return x.pressDisks(func() bool {
		return x.attempt(func() error { return x.noisy.send(topic, 0, x.recordNow(pressBytes)) })
	})
}

// empty deletes the records of a topic.
func (x *neighbours) empty(topic string) {
	x.administer(func(c *client.Client) error {
		if err := c.Refresh(topic); err != nil {
			return err
		}
		_, err := c.DeleteRecords(topic, 0, -1)
		return err
	})
}

// forgetQueue writes jobs for a queue that has a retention hold and no workers. None of them may be lost (O24).
func forgetQueue(x *neighbours) {
	const topic, group = "noisy.jobs", "noisy-queue"
	retention := sim.Pick(x.d, []string{"retention.bytes", "100000"}, []string{"retention.ms", "2000"})
	x.createTopic(topic, 1, append(retention, "segment.bytes", "1048576", "segment.ms", "2000")...)
	x.administer(func(c *client.Client) error { return c.AlterGroup(group, config.ShareRetentionHold, "1000000000") })
	x.administer(func(c *client.Client) error {
		addr, err := c.Coordinator(group)
		if err != nil {
			return err
		}
		return c.AlterShareOffsets(addr, group, topic, []int64{0})
	})
	x.sleep(2 * time.Second) // until the leader has opened the queue
	accepted := x.pressTopic(topic)
	x.administer(func(c *client.Client) error {
		jobs, err := readContents(c, client.TopicPartition{Topic: topic})
		if err == nil && int64(len(jobs.all)) < accepted {
			x.violate(checks.O24, "got %d jobs of a queue with a hold, want all %d", len(jobs.all), accepted)
		}
		return err
	})
	x.empty(topic)
}

// keepExpiredRecords writes to a topic whose segments never end by its own configs, in a namespace that limits the
// retention. Its records expire, so they must not fill the disk.
func keepExpiredRecords(x *neighbours) {
	const topic, retentionMs = "noisy.expiring", 4000
	x.createTopic(topic, 1, "retention.ms", fmt.Sprint(retentionMs), "segment.ms", fmt.Sprint(math.MaxInt64))
	x.declare(adminapi.Namespace{Prefix: topic, MaxRetentionMs: retentionMs})
	x.pressTopic(topic)
	x.empty(topic)
}

// wasteBlocks writes segments that take a block of the disk for a few bytes of their namespace's records.
func wasteBlocks(x *neighbours) {
	const topic = "noisy.tiny"
	x.createTopic(topic, 1, "segment.ms", "100")
	x.declare(adminapi.Namespace{Prefix: topic, MaxBytes: pressBudget * int64(len(x.ids))})
	timestamp := x.recordNow(0).timestamp - day.Milliseconds()
	accepted := x.pressDisks(func() bool {
		records := make([]teamRecord, pressBytes/blockBytes)
		for i := range records {
			timestamp += 200
			records[i] = teamRecord{producer: batch.NoProducer, timestamp: timestamp}
		}
		return x.attempt(func() error { return x.noisy.send(topic, 0, records...) })
	})
	// A simulated disk does not round files up to blocks, so the quiet team would not notice.
	if got := accepted * pressBytes; got > smallDiskBytes/2 {
		x.violate(checks.O24, "tiny segments take blocks of %d bytes, want a refusal near the budget of %d",
			got, pressBudget)
	}
	x.empty(topic)
}

// rejectOthersJobs has a worker of the noisy team reject each job of the quiet team. The dead letters copy the jobs
// into a namespace of the noisy team, which soon is full.
func rejectOthersJobs(x *neighbours) {
	const jobs, group, letters = "quiet.jobs", "noisy.worker", "dlq.noisy.worker"
	x.createTopic(jobs, 1, "retention.ms", "4000", "segment.ms", "1000")
	x.createTopic(letters, 1, lettersConfig, "true")
	x.declare(adminapi.Namespace{Prefix: group, MaxBytes: pressBudget * int64(len(x.ids))})
	x.administer(func(c *client.Client) error {
		return c.AlterGroup(group, config.DeadLetterTopic, letters, config.DeadLetterCopies, "true",
			config.ShareOffsetReset, "earliest")
	})
	var acks []client.ShareAck
	rejected, ignore := 0, func(*client.ShareSession) {}
	c := x.newTeam("noisy").c
	defer c.Close()
	worker := client.NewShareConsumer(c, client.ShareOptions{
		Group: group, Topic: jobs, ID: "worker", Library: client.ShareJava,
		MaxRecords: 10, MinBytes: 1, MaxBytes: 1 << 20, MaxWait: 50 * time.Millisecond, Opened: ignore, Ended: ignore,
		Exchanged: func(e *client.ShareExchange) {
			for _, a := range e.Acquired {
				acks = append(acks, client.ShareAck{Addr: e.Session.Addr, Offset: a.Offset, Type: client.AckReject})
			}
		},
	})
	x.pressDisks(func() bool {
		x.serveQuiet("a job", func() error { return x.quiet.send(jobs, 0, x.recordNow(pressBytes)) })
		acks = nil
		if worker.Heartbeat() == nil {
			worker.Fetch(nil)
			worker.Acknowledge(acks)
			rejected += len(acks)
		}
		return false
	})
	worker.Leave(nil)
	if rejected < pressSteps/2 && !x.failed() {
		x.violate(checks.O24, "the worker has got %d of %d jobs, want it to go on in a full namespace",
			rejected, pressSteps)
	}
	x.empty(jobs)
	x.empty(letters)
}
