package simtest_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/offline"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/wal"
)

// recoverMetadata stops all brokers, makes the first the only voter, and starts them again one at a time.
func (x *configWorld) recoverMetadata() {
	for _, n := range x.brokers {
		n.Crash(sim.Power)
	}
	var err error
	done := false
	x.brokers[0].Boot(func(h host.Host) {
		o := wal.Options{FirstFileSize: x.config.WALFirstBytes, FileSize: x.config.WALFileBytes}
		_, err = offline.RecoverCatalog(h, o, true)
		done = true
	})
	x.await("the metadata is recovered", func() bool { return done })
	x.must(err)
	x.brokers[0].Crash(sim.Power)
	for i := range x.brokers {
		delete(x.started, i)
		x.boot(i)
		x.await("the broker has the recovered metadata", func() bool {
			return x.started[i] != nil && node.Newest(x.started[i]).Generation > 1
		})
	}
	x.must(x.awaitBrokers())
}

// adminOf returns the transport for admin calls to one broker.
func (x *configWorld) adminOf(i int) adminapi.Transport {
	return func(payload []byte) ([]byte, error) {
		q := wire.NewDescribeLogDirsRequest()
		q.Topics, q.MillraceExplain = []wire.DescribeLogDirsRequestDescribableLogDirTopic{}, payload
		return x.ask(x.listens[i], q).(*wire.DescribeLogDirsResponse).MillraceExplained, nil
	}
}

// claimAndRelease takes the bucket over after a recovery, and ends the hold on its backups and uploads.
func (x *configWorld) claimAndRelease() {
	ended := func(r *adminapi.RemoteReport, err error) bool {
		x.must(err)
		return !r.Running
	}
	claim := &adminapi.RemoteClaimRequest{Token: "claim"}
	x.await("the claim ends", func() bool { return ended(adminapi.CallRemoteClaim.Invoke(x.adminOf(0), claim)) })
	release := &adminapi.RemoteReleaseRequest{Token: "release"}
	x.await("the hold ends", func() bool { return ended(adminapi.CallRemoteRelease.Invoke(x.adminOf(0), release)) })
	x.h.Clock.Sleep(30 * time.Second)
}

func (x *configWorld) wantUnreviewed(want ...string) {
	r, err := adminapi.CallRetentionPaused.Invoke(x.admin, &struct{}{})
	x.must(err)
	x.want(slices.Equal(r.Topics, want), "got the paused topics %v, want %v", r.Topics, want)
}

func (x *configWorld) resumeRetention(topics ...string) error {
	_, err := adminapi.CallRetentionResume.Invoke(x.admin, &adminapi.PausedTopics{Topics: topics})
	return err
}

// deletionsByConfig set configs that delete the first record of t somewhere, and return whether that has happened.
var deletionsByConfig = map[string]func(*configWorld) func() bool{
	"retention": func(x *configWorld) func() bool {
		x.configureTopic("retention.ms", "1000", "millrace.retention.paused", "false")
		return func() bool { return x.offsetAt(client.Earliest) > 0 }
	},
	"compaction": func(x *configWorld) func() bool {
		x.configureTopic("cleanup.policy", "compact", "segment.ms", "1000", "min.cleanable.dirty.ratio", "0")
		x.produce(x.record("first", 1))
		x.roll(0)
		return func() bool { return !x.holds(0, 0) }
	},
	"table rows": func(x *configWorld) func() bool {
		x.enableTable()
		x.awaitRows(1)
		x.configureTopic("table.retention.ms", "1000")
		active := func(s adminapi.TableStatus) bool { return s.State == adminapi.TableActive }
		return func() bool { return x.awaitTable("an active table", active).Rows == 0 }
	},
	"bucket, tiering turned off": func(x *configWorld) func() bool {
		x.tier("local.retention.bytes", "0")
		x.offload(1)
		x.configureTopic("remote.log.delete.on.disable", "true", "remote.storage.enable", "false")
		return func() bool { return x.offsetAt(client.Earliest) > 0 }
	},
	"bucket, backups pruned": func(x *configWorld) func() bool {
		x.alter(catalog.ResourceBroker, "", config.BackupKeepAge, "0")
		x.alter(catalog.ResourceBroker, "", config.BackupKeepCount, "1")
		controller := x.adminOf(0)
		for _, token := range []string{"first", "second"} {
			x.await("the backup ends", func() bool {
				r, err := adminapi.CallBackupCreate.Invoke(controller, &adminapi.BackupRequest{Token: token})
				x.must(err)
				return !r.Running
			})
		}
		return func() bool { return len(x.objects("deleted-backups/")) > 0 }
	},
}

// runReview checks that a deletion waits from a recovery until the review, through config changes and restarts.
func runReview(deletion string) error {
	properties := map[string]string{}
	if strings.HasPrefix(deletion, "bucket") {
		properties[config.RemoteURL] = "file:///bucket"
	}
	return runConfigWorld(3, properties, func(x *configWorld) {
		x.must(x.awaitBrokers())
		x.must(x.createTopic("t", 1))
		x.must(x.createTopic("purged", 1))
		x.produce(x.record("first", 1))
		x.h.Clock.Sleep(time.Second)
		x.wantUnreviewed()
		x.recoverMetadata()
		if len(properties) > 0 {
			x.claimAndRelease()
		}
		x.must(x.eventually("delete", func() error { return x.c.DeleteTopic("purged") }))
		x.must(x.createTopic("purged", 1))
		deleted := deletionsByConfig[deletion](x)
		x.wantCode("resume an unknown topic", x.resumeRetention("t", "unknown"), wire.ErrResourceNotFound)
		x.blackout()
		x.h.Clock.Sleep(time.Minute)
		x.must(x.eventually("metadata", func() error { return x.c.Refresh("t") }))
		x.wantUnreviewed("t")
		x.want(!deleted(), "got a deletion before the review, want none")

		x.must(x.resumeRetention("t"))
		x.must(x.resumeRetention("t"))
		x.wantUnreviewed()
		x.await("the record is deleted", deleted)
	})
}

func TestRecoveredConfigsDeleteNothing(t *testing.T) {
	for deletion := range deletionsByConfig {
		if err := runReview(deletion); err != nil {
			t.Errorf("%s: %v", deletion, err)
		}
	}
}
