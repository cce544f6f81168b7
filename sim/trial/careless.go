package trial

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/ordered"
	"millrace/node"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// carelessOperator runs an additional cluster, called production, under transactional load, and makes operator mistakes
// with its backups and buckets (careless_steps.go). In the end every backup that was reported complete, and is still
// listed, must restore exactly (B8).
type carelessOperator struct {
	t *trial
	w *tieredStorage
	d *sim.Draws
	// tier is the bucket of tiered storage, and vault that of the backups, which may be the same.
	tier, vault *objectStore
	production  *site
	// owner is the only cluster that may write to the buckets.
	owner *site
	c     *client.Client
	sites int
	load  *transferLoad
	// complete are the backups that were reported complete, by number.
	complete map[int32]*completeBackup
	// unknown are objects that a third party has put into the bucket.
	unknown []string
	// oldDisk is a copy of a single broker's data directory from before the load.
	oldDisk *sim.Image
}

// keptBackups is backup.keep.count in the clusters of carelessOperator.
const keptBackups = 3

// completeBackup records a backup that was reported complete, for checking its restores.
type completeBackup struct {
	report *adminapi.BackupReport
	// began is when it was requested, and deleted the highest log start that had been requested when it ended.
	began   time.Duration
	deleted int64
}

// newOperator ends the main cluster, and returns an operator with new buckets and no cluster yet.
func (w *tieredStorage) newOperator() *carelessOperator {
	t := w.t
	for _, b := range t.brokers {
		b.node.Crash(sim.Power)
	}
	o := &carelessOperator{t: t, w: w, d: t.world.Draws("careless"), complete: map[int32]*completeBackup{}}
	o.tier = o.newStore("tier")
	o.vault = o.tier
	if o.d.Chance(0.25) {
		o.vault = o.newStore("vault")
	}
	return o
}

func (w *tieredStorage) runCarelessOperator() bool {
	t, o := w.t, w.newOperator()
	o.production = o.newSite("production", sim.Pick(o.d, 1, 1, 3))
	o.owner, o.c = o.production, o.production.client("operator")
	defer o.c.Close()
	o.load = &transferLoad{t: t, site: o.production, acked: map[client.TopicPartition]map[int64]string{}}
	if !o.load.createTopics(o.c) || !o.backUp() {
		return false
	}
	o.copyDisk()
	o.load.start()
	ok := o.makeMistakes()
	if ok && w.plan.Full {
		ok = o.fillBuckets()
	}
	return o.load.finish() && ok && o.loseCluster()
}

func (o *carelessOperator) newStore(name string) *objectStore {
	return newObjectStore(o.t, "careless/"+name, func(b *broker) bool {
		return o.owner != nil && !slices.Contains(o.owner.own, b)
	})
}

// newSite starts an empty cluster with the configs of production.
func (o *carelessOperator) newSite(name string, nodes int) *site {
	return o.newSiteOn(name, nodes, o.tier, o.vault)
}

func (o *carelessOperator) newSiteOn(name string, nodes int, tier, vault *objectStore) *site {
	o.sites++
	return o.t.newSite(fmt.Sprint(name, o.sites, "-"), nodes, func(b *broker, c *node.Config) {
		replicas := fmt.Sprint(nodes)
		c.Properties = map[string]string{
			"default.replication.factor": replicas, "transaction.state.log.replication.factor": replicas,
			"transaction.state.log.num.partitions": "2", "broker.session.timeout.ms": "3000",
		}
		o.w.configure(b, c)
		c.Bucket, c.CleanInterval = tier.clientFor(b), 300*time.Millisecond
		c.Properties["backup.keep.count"], c.Properties["remote.sweep.interval.ms"] = fmt.Sprint(keptBackups), "600000"
		c.Properties["remote.log.manager.task.interval.ms"] = "200"
		// The load outruns a backup that reads through a cache as small as one index of its merged extents.
		c.Properties["remote.cache.bytes"] = fmt.Sprint(1 << 20)
		if vault != tier {
			c.BackupBucket, c.Properties["backup.storage.url"] = vault.clientFor(b), "s3://vault"
		}
	})
}

func (s *site) destroy() {
	for _, b := range s.brokers() {
		b.node.Crash(sim.Power)
	}
}

// job returns a unique id for a new backup or remote storage operation.
func (o *carelessOperator) job() adminapi.Job { return adminapi.Job{Token: o.t.token()} }

// runJob sends a call to some broker, and repeats it while its job is running.
func runJob[Q, R any](c *client.Client, call adminapi.Call[Q, R], q *Q, running func(*R) bool) (*R, error) {
	defer c.Turn()
	for send := adminTransport(c, c.Any()); ; {
		if r, err := call.Invoke(send, q); err != nil || !running(r) {
			return r, err
		}
	}
}

func backupJob[Q any](c *client.Client, call adminapi.Call[Q, adminapi.BackupReport], q *Q) (*adminapi.BackupReport, error) {
	return runJob(c, call, q, func(r *adminapi.BackupReport) bool { return r.Running })
}

func remoteJob[Q any](c *client.Client, call adminapi.Call[Q, adminapi.RemoteReport], q *Q) (*adminapi.RemoteReport, error) {
	return runJob(c, call, q, func(r *adminapi.RemoteReport) bool { return r.Running })
}

// tryBackup requests a backup once, and returns its number if it is complete.
func (o *carelessOperator) tryBackup(c *client.Client) (int32, error) {
	began := o.t.world.Now()
	r, err := backupJob(c, adminapi.CallBackupCreate, &adminapi.BackupRequest{Job: o.job()})
	o.t.world.Note("careless: backup: %v", err)
	if err != nil {
		return 0, err
	}
	if joined := o.complete[r.Number]; joined != nil {
		began = max(began, joined.began)
	}
	o.complete[r.Number] = &completeBackup{report: r, began: began, deleted: o.load.deleted}
	return r.Number, nil
}

func (o *carelessOperator) backUp() bool {
	return o.t.eventually(checks.D17, "liveness: a backup", func() error {
		_, err := o.tryBackup(o.c)
		return err
	})
}

// listed returns the numbers of the backups that a cluster lists, and that were reported complete. It retries until
// there is at least one, and fails the run on a timeout. For production it omits those that are due for pruning, which
// may vanish during a restore.
func (o *carelessOperator) listed(c *client.Client) (numbers []int32, ok bool) {
	o.t.host.Clock.Sleep(o.w.plan.ListLag)
	ok = o.t.eventually(checks.B8, "backup: listing a complete one", func() error {
		r, err := backupJob(c, adminapi.CallBackupList, &adminapi.BackupListRequest{Job: o.job()})
		if err != nil {
			return err
		}
		newer := 0
		for _, b := range slices.Backward(r.Backups) {
			due := c == o.c && newer >= keptBackups
			if o.complete[b.Number] != nil && !o.t.exempt(checks.ExemptBackupDueForPruning, due) {
				numbers = slices.Insert(numbers, 0, b.Number)
			}
			if b.State == adminapi.BackupComplete {
				newer++
			}
		}
		if len(numbers) == 0 {
			return fmt.Errorf("got only %+v", r.Backups)
		}
		return nil
	})
	return numbers, ok
}

// restoreInto retries a restore into s until it succeeds, while brokers of s crash the given number of times. A refusal
// because the data already exists counts as success.
func (o *carelessOperator) restoreInto(s *site, q adminapi.RestoreRequest, crashes int) bool {
	c := s.client("restorer")
	defer c.Close()
	return s.withCrashes(o.d, crashes, func() bool {
		return o.t.eventually(checks.B8, fmt.Sprintf("backup: restoring number %d into %s", q.Backup, s.name), func() error {
			q.Job = o.job()
			_, err := backupJob(c, adminapi.CallBackupRestore, &q)
			if says(err, "needs an empty cluster") || says(err, "overwrites nothing") { // an earlier response was lost
				return nil
			}
			return err
		})
	})
}

func says(err error, text string) bool { return err != nil && strings.Contains(err.Error(), text) }

// drill restores backup number read-only on a new broker, and checks the result. If named is false the request omits
// the number, which must then be that of the latest backup.
func (o *carelessOperator) drill(number int32, named bool) bool {
	s, q := o.newSite("drill", 1), adminapi.RestoreRequest{ReadOnly: true}
	defer s.destroy()
	if named {
		q.Backup = number
	}
	if !o.restoreInto(s, q, int(o.d.Below(2))) || !o.load.checkRestored(s, o.complete[number], named) {
		return false
	}
	c := s.client("tidy")
	defer c.Close()
	_ = c.DeleteTopic(ledgerTopic) // the store fails the run if that reaches the bucket
	o.t.host.Clock.Sleep(time.Second)
	return true
}

// loseCluster destroys production, restores a backup into a new cluster, and writes new records there. Every complete
// backup that was listed before the restore must still restore exactly afterwards.
func (o *carelessOperator) loseCluster() bool {
	clock := o.t.host.Clock
	if o.d.Chance(0.3) {
		_ = o.c.DeleteTopic(ledgerTopic)
	}
	clock.Sleep(o.w.plan.Grace + o.w.plan.ListLag + 2*time.Second)
	if !o.checkUnknown() {
		return false
	}
	o.production.destroy()
	o.owner = o.newSite("successor", sim.Pick(o.d, 1, 1, 3))
	c := o.owner.client("operator")
	defer c.Close()
	numbers, ok := o.listed(c)
	if !ok {
		return false
	}
	last, q := numbers[len(numbers)-1], adminapi.RestoreRequest{Backup: sim.Pick(o.d, 0, numbers[0])}
	if !o.restoreInto(o.owner, q, o.w.plan.Crashes) || !o.load.checkRestored(o.owner, o.complete[cmp.Or(q.Backup, last)], q.Backup > 0) {
		return false
	}
	other := &transferLoad{t: o.t, site: o.owner, acked: map[client.TopicPartition]map[int64]string{}}
	other.start()
	clock.Sleep(3 * time.Second)
	if !other.finish() {
		return false
	}
	clock.Sleep(o.w.plan.Grace + 2*time.Second)
	return o.owner.stop() && o.checkUnknown() && all(numbers, func(n int32) bool { return o.drill(n, true) })
}

// checkUnknown checks that the objects of third parties are still there (B7).
func (o *carelessOperator) checkUnknown() bool {
	return all(o.unknown, func(name string) bool {
		_, exists := o.tier.objects.Get(ordered.String(name))
		if !exists {
			o.t.violate(checks.B7, "bucket: the unknown object %s is deleted without an operator's command", name)
		}
		return exists
	})
}
