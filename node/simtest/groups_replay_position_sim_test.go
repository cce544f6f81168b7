package simtest_test

import (
	"testing"
	"time"

	"millrace/node/catalog"
	"millrace/node/config"
)

func TestReplayPositionExpiresOnlyWithoutItsQueue(t *testing.T) {
	err := runConfigWorld(1, map[string]string{"offsets.retention.minutes": "1"}, func(x *configWorld) {
		wantOffset := func(group, topic string, want int64) {
			var got int64
			x.must(x.eventually("fetch the offset", func() (err error) {
				got, _, err = x.c.FetchOffset(group, topic, 0)
				return err
			}))
			x.want(got == want, "group %s in topic %s: got the offset %d, want %d", group, topic, got, want)
		}
		x.createDeadLetterTopic("dlq.old")
		x.createDeadLetterTopic("dlq.new")
		x.alter(catalog.ResourceGroup, "jobs", config.DeadLetterTopic, "dlq.old")
		for _, group := range []string{"jobs.replay", "other.replay"} {
			x.must(x.eventually("commit", func() error { return x.c.CommitOffset(group, "dlq.old", 0, 0, "") }))
		}
		x.h.Clock.Sleep(3 * time.Minute)
		wantOffset("jobs.replay", "dlq.old", 0)
		wantOffset("other.replay", "dlq.old", -1)

		x.alter(catalog.ResourceGroup, "jobs", config.DeadLetterTopic, "dlq.new")
		x.h.Clock.Sleep(3 * time.Minute)
		wantOffset("jobs.replay", "dlq.old", -1)
	})
	if err != nil {
		t.Error(err)
	}
}
