package simtest_test

import (
	"testing"
	"time"
)

func TestReplayPositionDoesNotExpire(t *testing.T) {
	err := runConfigWorld(1, map[string]string{"offsets.retention.minutes": "1"}, func(x *configWorld) {
		wantOffset := func(group, topic string, want int64) {
			var got int64
			x.must(x.eventually("fetch the offset", func() (err error) {
				got, _, err = x.c.FetchOffset(group, topic, 0)
				return err
			}))
			x.want(got == want, "group %s in topic %s: got the offset %d, want %d", group, topic, got, want)
		}
		x.createDeadLetterTopic("dlq.jobs")
		x.must(x.createTopic("t", 1))
		commit := func(group, topic string) {
			x.must(x.eventually("commit", func() error { return x.c.CommitOffset(group, topic, 0, 0, "") }))
		}
		commit("jobs.replay", "dlq.jobs")
		commit("jobs.replay", "t")
		commit("reader", "dlq.jobs")
		x.h.Clock.Sleep(3 * time.Minute)
		wantOffset("jobs.replay", "dlq.jobs", 0)
		wantOffset("jobs.replay", "t", -1)
		wantOffset("reader", "dlq.jobs", -1)
	})
	if err != nil {
		t.Error(err)
	}
}
