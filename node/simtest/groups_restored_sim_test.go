package simtest_test

import (
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/config"
	"millrace/sim"
)

func TestRestoredOffsetsGetANewRetentionPeriod(t *testing.T) {
	if err := runRestoredOffsets(); err != nil {
		t.Error(err)
	}
}

func runRestoredOffsets() error {
	properties := map[string]string{config.RemoteURL: "s3://simulated", "offsets.retention.minutes": "2"}
	return runConfigWorld(1, properties, func(x *configWorld) {
		wantOffset := func(when string, want int64) {
			var got int64
			x.must(x.eventually("fetch the offset", func() (err error) {
				got, _, err = x.c.FetchOffset("g", "t", 0)
				return err
			}))
			x.want(got == want, "%s: got the offset %d, want %d", when, got, want)
		}
		x.must(x.createTopic("t", 1))
		x.produce(x.record("k", 1))
		x.must(x.eventually("commit", func() error { return x.c.CommitOffset("g", "t", 0, 1, "") }))
		x.backUp()
		x.brokers[0].Crash(sim.Power)
		x.brokers[0].ReplaceDisk()
		x.h.Clock.Sleep(10 * time.Minute)
		x.boot(0)
		x.must(awaitBackupJob(x, adminapi.CallBackupRestore, &adminapi.RestoreRequest{Job: x.newJob()}))

		x.h.Clock.Sleep(45 * time.Second)
		wantOffset("after the restore", 1)
		x.blackout()
		x.h.Clock.Sleep(45 * time.Second)
		wantOffset("after a restart", 1)
		x.h.Clock.Sleep(45 * time.Second)
		wantOffset("after the new retention period", -1)
	})
}
