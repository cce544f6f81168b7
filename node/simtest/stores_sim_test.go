package simtest_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/storage/bucketio"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/partition/remote"
	"millrace/sim"
)

// storeCases have stores with a quota, a limit of versions, or false responses.
var storeCases = map[string]func(*configWorld){
	"a full bucket frees itself":     fullBucketFreesItself,
	"free spares a backup":           freeSparesBackup,
	"free notices an unlisted topic": freeNoticesUnlistedTopic,
	"a restart on a full bucket":     restartOnFullBucket,
	"a claim awaits the lists":       claimAwaitsLists,
	"unlisted decisions":             stallDeletions(func(x *configWorld) { x.bucket.Unlisted = "deletions/" }),
	"unlisted extents":               stallDeletions(func(x *configWorld) { x.bucket.Unlisted = remote.Topics }),
	"ignored deletions":              stallDeletions(func(x *configWorld) { x.bucket.IgnoresDeletions = true }),
	"commands notice omissions":      commandsNoticeOmissions,
	"a list changes its object":      listChangesObject,
	"a heartbeat changes its object": tableHeartbeatChangesObject,
}

func runStoreCase(name string) error {
	return dynamicCase{tiered: true, run: storeCases[name]}.runFor(catalog.ResourceTopic, "t", config.TableEnable)
}

func TestStores(t *testing.T) {
	for name := range storeCases {
		t.Run(name, func(t *testing.T) {
			if err := runStoreCase(name); err != nil {
				t.Error(err)
			}
		})
	}
}

func (x *configWorld) newJob() adminapi.Job { return adminapi.Job{Token: fmt.Sprint(x.h.Clock.Now())} }

func awaitRemoteJob[Q any](x *configWorld, call adminapi.Call[Q, adminapi.RemoteReport], q *Q,
) (r *adminapi.RemoteReport, err error) {
	x.await("the job ends", func() bool {
		r, err = call.Invoke(x.admin, q)
		return err != nil || !r.Running
	})
	return r, err
}

func awaitBackupJob[Q any](x *configWorld, call adminapi.Call[Q, adminapi.BackupReport], q *Q) (failure error) {
	x.await("the job ends", func() bool {
		r, err := call.Invoke(x.admin, q)
		failure = err
		return err != nil || !r.Running
	})
	return failure
}

func (x *configWorld) free(dryRun bool) adminapi.BucketFreed {
	r, err := awaitRemoteJob(x, adminapi.CallRemoteFree, &adminapi.RemoteFreeRequest{Job: x.newJob(), DryRun: dryRun})
	x.must(err)
	return r.Freed[0]
}

// offloadOne tiers a record, and returns a function that reports whether its object is gone.
func (x *configWorld) offloadOne() (gone func() bool) {
	x.tier("local.retention.bytes", "0")
	x.offload(1)
	name := x.objects(remote.Topics)[0].Name
	return func() bool {
		_, err := x.bucket.Get(name, 0, nil, 0)
		return err != nil
	}
}

func (x *configWorld) expireAll() {
	_, err := x.c.DeleteRecords("t", 0, -1)
	x.must(err)
	x.h.Clock.Sleep(time.Second)
}

func (x *configWorld) fullUntil(hasRoom func() bool) {
	x.bucket.BeforePut = func(string) error {
		if hasRoom() {
			return nil
		}
		return bucketio.ErrFull
	}
}

func exceedQuota(x *configWorld) func() {
	gone := x.offloadOne()
	x.fullUntil(gone)
	x.alter(catalog.ResourceBroker, "", config.RemoteGrace, "0")
	return func() {
		x.expireAll()
		x.h.Clock.Sleep(time.Minute)
		preview := x.free(true)
		x.want(preview.Objects > 0 && !gone(), "got %+v and deleted=%t, want objects that stay", preview, gone())
		freed := x.free(false)
		x.want(freed == preview, "got %+v, want %+v", freed, preview)
		x.offload(1)
	}
}

func breakCredentials(x *configWorld) func() {
	x.bucket.CredentialsError = errors.New("want an account key in Base64")
	return func() { x.bucket.CredentialsError = nil }
}

func fullBucketFreesItself(x *configWorld) {
	x.alter(catalog.ResourceBroker, "", config.RemoteGrace, "60000")
	gone := x.offloadOne()
	x.expireAll()
	x.await("a decision", func() bool { return len(x.objects("deletions/")) > 0 })
	x.fullUntil(gone)
	x.h.Clock.Sleep(50 * time.Second)
	x.want(!gone(), "got the object deleted, want it kept for its grace period")
	x.offload(1)
}

func freeSparesBackup(x *configWorld) {
	gone := x.offloadOne()
	x.backUp()
	x.fullUntil(gone)
	x.expireAll()
	freed := x.free(false)
	x.want(freed.Pinned && !gone(), "got %+v, want the backup's object kept", freed)
	q := &adminapi.BackupDeleteRequest{Job: x.newJob(), Number: 1, Force: true}
	x.must(awaitBackupJob(x, adminapi.CallBackupDelete, q))
	freed = x.free(false)
	x.want(gone() && len(x.objects("backups/")) == 0, "got %+v, want the backup and its object deleted", freed)
}

func freeNoticesUnlistedTopic(x *configWorld) {
	gone := x.offloadOne()
	x.fullUntil(gone)
	x.configureTopic("millrace.undelete.window.ms", "0")
	x.must(x.c.DeleteTopic("t"))
	x.h.Clock.Sleep(10 * time.Second)
	x.bucket.Unlisted = remote.Topics
	_, err := awaitRemoteJob(x, adminapi.CallRemoteFree, &adminapi.RemoteFreeRequest{Job: x.newJob()})
	x.want(strings.Contains(fmt.Sprint(err), "listings are incomplete"), "got %v, want an incomplete listing", err)
	x.bucket.Unlisted = ""
	freed := x.free(false)
	x.want(gone(), "got %+v, want the purged topic's object deleted", freed)
}

func restartOnFullBucket(x *configWorld) {
	x.fullUntil(x.offloadOne())
	x.blackout()
	x.await("the bucket is reported as full", func() bool {
		all := x.problems()
		full := slices.ContainsFunc(all, health.RemoteFull.Is)
		x.want(full || slices.ContainsFunc(all, health.CheckFailed.Is), "got %+v, want a full or unchecked bucket", all)
		return full
	})
}

// claimAwaitsLists claims the bucket after a return to a snapshot, at first while the store refuses the lists.
func claimAwaitsLists(x *configWorld) {
	x.offloadOne()
	goBack := x.saveDisk()
	x.h.Clock.Sleep(time.Minute)
	before := len(x.objects("lists/"))
	goBack()
	x.must(x.awaitBrokers())
	x.bucket.BeforePut = func(name string) error {
		if strings.HasPrefix(name, "lists/") {
			return host.ErrBucketRefused
		}
		return nil
	}
	_, err := awaitRemoteJob(x, adminapi.CallRemoteClaim, &adminapi.RemoteClaimRequest{Job: x.newJob()})
	x.want(strings.Contains(fmt.Sprint(err), "of t-0, t-1, so"), "got %v, want an error that names both partitions", err)
	x.bucket.BeforePut = nil
	_, err = awaitRemoteJob(x, adminapi.CallRemoteClaim, &adminapi.RemoteClaimRequest{Job: x.newJob()})
	x.must(err)
	got := len(x.objects("lists/"))
	x.want(got == before+2, "got %d lists after the claim, want %d", got, before+2)
}

func stallDeletions(cause func(*configWorld)) func(*configWorld) {
	return func(x *configWorld) {
		x.alter(catalog.ResourceBroker, "", config.RemoteGrace, "0")
		gone := x.offloadOne()
		cause(x)
		x.expireAll()
		x.awaitProblem(health.RemoteDeletionsFailing)
		x.bucket.Unlisted, x.bucket.IgnoresDeletions = "", false
		x.await("the deletion", func() bool { return gone() && !x.reports(health.RemoteDeletionsFailing) })
	}
}

func (x *configWorld) restoreBeside() error {
	q := &adminapi.RestoreRequest{Job: x.newJob(), Topic: "t", As: "restored"}
	return awaitBackupJob(x, adminapi.CallBackupRestore, q)
}

func commandsNoticeOmissions(x *configWorld) {
	x.offloadOne()
	wantNoticed := func(command string, err error) {
		noticed := strings.Contains(fmt.Sprint(err), "listings are incomplete")
		x.want(noticed, "%s without %s: got %v, want an incomplete listing", command, x.bucket.Unlisted, err)
	}
	for _, x.bucket.Unlisted = range []string{"lists/", remote.Topics} {
		wantNoticed("a restore", x.restoreBeside())
	}
	_, err := awaitRemoteJob(x, adminapi.CallRemoteOrphans, &adminapi.RemoteOrphansRequest{Job: x.newJob()})
	wantNoticed("remote orphans", err)
	x.bucket.Unlisted = "test/"
	_, err = awaitRemoteJob(x, adminapi.CallRemoteTest, &adminapi.RemoteTestRequest{Job: x.newJob()})
	wantNoticed("remote test", err)
	x.bucket.Unlisted = ""
	x.backUp()
	x.h.Clock.Sleep(10 * time.Second) // until a heartbeat announces it
	x.bucket.Unlisted = "backups/"
	x.brokers[0].Crash(sim.Power)
	x.brokers[0].ReplaceDisk()
	x.boot(0)
	wantNoticed("a restore", awaitBackupJob(x, adminapi.CallBackupRestore, &adminapi.RestoreRequest{Job: x.newJob()}))
}

// versionLimit returns a BeforePut that refuses more than 1,000 versions of the objects with a prefix.
func versionLimit(prefix string) func(string) error {
	versions := map[string]int{}
	return func(name string) error {
		versions[name]++
		if versions[name] > 1000 && strings.HasPrefix(name, prefix) {
			return host.ErrBucketRefused
		}
		return nil
	}
}

func listChangesObject(x *configWorld) {
	x.bucket.BeforePut = versionLimit("lists/")
	x.tier("local.retention.ms", "1")
	lists := remote.Dir("lists/", x.c.Topic("t").ID, 0)
	for i := 0; len(x.objects(lists)) < 2; i++ {
		x.want(i < 1000, "got one list after %d uploads, want a second", i)
		if i == 100 {
			x.blackout() // the next leader continues the count
		}
		x.offload(1)
		x.expireAll()
	}
	x.blackout()
	x.offload(1)
	x.expireAll()
	want := x.offload(1)
	x.must(x.restoreBeside())
	x.await("the restored topic starts where the last list does", func() bool {
		start, _, err := x.c.ListOffset("restored", 0, -2)
		return err == nil && start == want
	})
}

func tableHeartbeatChangesObject(x *configWorld) {
	x.tables.BeforePut = versionLimit("owners/")
	x.enableTable()
	x.awaitRows(1)
	for minutes := 0; len(x.tableObjects("owners/")) < 2; minutes++ {
		x.want(minutes < 100, "got one object of heartbeats after %d minutes, want a second", minutes)
		x.h.Clock.Sleep(time.Minute)
	}
	x.produce(x.record("k", 1))
	x.awaitRows(2)
	becomeCopy := x.saveDisk()
	x.h.Clock.Sleep(time.Minute)
	becomeCopy()
	x.awaitTableState(adminapi.TablePaused, "old copy")
	x.must(x.takeOverTable())
	x.awaitRows(2)
}
