package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/partition/remote"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// makeMistakes runs two to five random steps, with a backup before each and after the last. It returns false if the run
// has failed.
func (o *carelessOperator) makeMistakes() bool {
	steps := []struct {
		name string
		run  func() bool
	}{
		{"interrupted and overlapping backups", o.overlapBackups},
		{"offline partition", o.backUpDegraded},
		{"deleted records", o.deleteRecords},
		{"deleted backup", o.deleteBackup},
		{"deleted orphans", o.deleteOrphans},
		{"drill", o.drillAny},
		{"restored topic", o.restoreTopic},
		{"takeover of a running cluster", o.takeOverRunning},
		{"copied data directory", o.startCopy},
		{"replica without claims", o.startOnReplica},
		{"late or corrupt object", o.damageObject},
	}
	o.plantUnknown()
	for left := o.d.Between(2, 5); ; left-- {
		o.t.host.Clock.Sleep(time.Duration(o.d.Between(300, 2500)) * time.Millisecond)
		if !o.backUp() {
			return false
		}
		if left == 0 {
			o.t.host.Clock.Sleep(time.Second) // so that there are transactions after the last backup
			return true
		}
		step := sim.Pick(o.d, steps...)
		o.t.world.Reach("(careless) " + step.name)
		o.t.world.Note("careless: %s", step.name)
		if !step.run() {
			return false
		}
	}
}

// plantUnknown adds objects with well-formed names, as another cluster would have left them.
func (o *carelessOperator) plantUnknown() {
	u := remote.Upload{Epoch: 0, Nonce: 7}
	for _, dir := range []string{
		remote.Dir(remote.Topics, [16]byte{7}, 0), remote.Dir(remote.Copies, [16]byte{7}, 0), remote.Dir(remote.Topics, o.load.plainID, 0),
	} {
		o.unknown = append(o.unknown, u.Object(dir, 0))
		o.tier.objects = o.tier.objects.Set(ordered.String(u.Object(dir, 0)), &object{data: []byte("records")})
	}
}

// overlapBackups starts two backups, and perhaps cancels one, while brokers crash and the stores fail.
func (o *carelessOperator) overlapBackups() bool {
	running := 2
	o.tier.faulty, o.vault.faulty = true, true
	for i := range running {
		o.t.host.Tasks.Go("backup during faults", func() {
			c := o.production.client(fmt.Sprint("cron", i))
			o.t.host.Clock.Sleep(time.Duration(o.d.Skewed(1, 500)) * time.Millisecond)
			_, _ = o.tryBackup(c) // any result is allowed, and success is recorded
			c.Close()
			running--
		})
	}
	o.production.withCrashes(o.d, o.w.plan.Crashes, func() bool {
		o.t.host.Clock.Sleep(time.Duration(o.d.Skewed(10, 1500)) * time.Millisecond)
		if o.d.Chance(0.4) {
			_, _ = backupJob(o.c, adminapi.CallBackupCancel, &adminapi.BackupCancelRequest{Job: o.job()})
		}
		return true
	})
	o.tier.faulty, o.vault.faulty = false, false
	return o.t.eventually(checks.D17, "liveness: the end of overlapping backups", func() error {
		if running+o.tier.pending+o.vault.pending > 0 {
			return errors.New("backups or their requests are running")
		}
		return nil
	})
}

// backUpDegraded makes a backup while the only replica of a scratch partition is down. It must fail as partial, and have
// all of the other topics. It does nothing on a single broker.
func (o *carelessOperator) backUpDegraded() bool {
	c, scratch := o.production.client("scratch"), "scratch-"+o.t.token()
	defer c.Close()
	c.SetReplicas(1)
	if len(o.production.own) == 1 {
		return true
	}
	victim := -1
	if !o.t.eventually(checks.D17, "liveness: creating "+scratch, func() error {
		c.Turn()
		if err := c.CreateTopic(scratch, 3); err != nil && !client.IsCode(err, wire.ErrTopicAlreadyExists) {
			return err
		}
		if err := c.Refresh(scratch); err != nil {
			return err
		}
		if victim = slices.Index(o.production.addresses(), c.Leader(scratch, 0)); victim < 0 {
			return wire.ErrLeaderNotAvailable
		}
		return nil
	}) {
		return false
	}
	o.production.own[victim].node.Crash(sim.Power)
	partial := &completeBackup{began: o.t.world.Now(), deleted: o.load.deleted}
	ok := o.t.eventually(checks.B8, "backup: a partial one", func() (err error) {
		partial.report, err = backupJob(c, adminapi.CallBackupCreate, &adminapi.BackupRequest{Job: o.job()})
		if !says(err, "is partial: scratch-") {
			return fmt.Errorf("got %v", err)
		}
		return nil
	})
	o.production.boot()
	s := o.newSite("partial", 1)
	defer s.destroy()
	return ok && o.restoreInto(s, adminapi.RestoreRequest{Backup: partial.report.Number, ReadOnly: true, AcceptLoss: true}, 0) &&
		o.load.checkRestored(s, partial, true)
}

// deleteRecords tries to delete all records of partition 0 of ledgerTopic. It then sleeps past the grace period, so
// that brokers can delete the objects that no backup needs.
func (o *carelessOperator) deleteRecords() bool {
	if end, _, err := o.c.ListOffset(ledgerTopic, 0, client.Latest); err == nil {
		o.load.deleted = end
		_, _ = o.c.DeleteRecords(ledgerTopic, 0, end) // the checks allow both outcomes
	}
	o.t.host.Clock.Sleep(o.w.plan.Grace + 2*time.Second)
	return true
}

func (o *carelessOperator) deleteBackup() bool {
	numbers, ok := o.listed(o.c)
	if ok { // the broker refuses to delete the only backup
		_, _ = backupJob(o.c, adminapi.CallBackupDelete, &adminapi.BackupDeleteRequest{Job: o.job(), Number: sim.Pick(o.d, numbers...)})
	}
	return ok
}

// deleteOrphans lists the objects that the cluster considers orphaned, and has it delete them all. The list must
// include o.unknown.
func (o *carelessOperator) deleteOrphans() bool {
	unknown := o.unknown
	o.unknown = nil
	return o.t.eventually(checks.B3, "bucket: at rest, deleting the orphans", func() error {
		r, err := remoteJob(o.c, adminapi.CallRemoteOrphans, &adminapi.RemoteOrphansRequest{Job: o.job()})
		if err != nil {
			return err
		}
		for _, name := range unknown {
			if !slices.ContainsFunc(r.Orphans.Buckets[0].Objects, func(x adminapi.Orphan) bool { return x.Name == name }) {
				return fmt.Errorf("%s is not reported", name)
			}
		}
		unknown = nil
		_, err = remoteJob(o.c, adminapi.CallRemoteOrphans, &adminapi.RemoteOrphansRequest{Job: o.job(), Delete: r.Orphans.Fingerprint})
		return err
	})
}

func (o *carelessOperator) drillAny() bool {
	numbers, ok := o.listed(o.c)
	if ok && o.d.Chance(0.5) {
		return o.drill(numbers[len(numbers)-1], false)
	}
	return ok && o.drill(sim.Pick(o.d, numbers...), true)
}

// restoreTopic restores the tiered topic beside its original, and deletes it again.
func (o *carelessOperator) restoreTopic() bool {
	numbers, ok := o.listed(o.c)
	if !ok {
		return false
	}
	q := adminapi.RestoreRequest{Backup: sim.Pick(o.d, numbers...), Topic: ledgerTopic, As: "restored-" + o.t.token()}
	ok = o.restoreInto(o.production, q, o.w.plan.Crashes) && o.t.eventually(checks.B8, "backup: a restored topic", func() error {
		x, err := readContents(o.c, client.TopicPartition{Topic: q.As})
		if err != nil {
			return err
		}
		return o.load.checkLog(client.TopicPartition{Topic: ledgerTopic}, &x, o.complete[q.Backup], true)
	})
	_ = o.c.DeleteTopic(q.As) // later backups may have it or not
	return ok
}

// takeOverRunning has a new cluster claim the bucket, or restore from it, while production is running. That must be
// refused.
func (o *carelessOperator) takeOverRunning() bool {
	s := o.newSite("rival", 1)
	defer s.destroy()
	c, claim := s.client("operator"), o.d.Chance(0.3)
	defer c.Close()
	return o.t.eventually(checks.B8, "backup: the refusal of a takeover", func() (err error) {
		if claim {
			_, err = remoteJob(c, adminapi.CallRemoteClaim, &adminapi.RemoteClaimRequest{Job: o.job()})
		} else {
			_, err = backupJob(c, adminapi.CallBackupRestore, &adminapi.RestoreRequest{Job: o.job()})
		}
		if says(err, "is running and uses the bucket") {
			return nil
		}
		return fmt.Errorf("got %v", err)
	})
}

// copyDisk powers production off, saves its disk in oldDisk, and restarts it. It does nothing if production has several
// brokers, because their copies would connect to the originals.
func (o *carelessOperator) copyDisk() {
	if len(o.production.own) == 1 {
		o.production.destroy()
		o.oldDisk = o.production.own[0].node.CopyDisk()
		o.production.boot()
	}
}

// startCopy starts a broker from oldDisk, if there is one, while production runs. The copy must refuse to create a
// backup, and the store fails the run if it writes.
func (o *carelessOperator) startCopy() bool {
	if o.t.exempt(checks.ExemptCopyOfCluster, o.oldDisk == nil) {
		return true
	}
	o.t.host.Clock.Sleep(2 * time.Second) // production writes a heartbeat to each bucket
	s := o.newSite("copy", 1)
	s.destroy()
	s.own[0].node.RestoreDisk(o.oldDisk)
	s.boot()
	defer s.destroy()
	c := s.client("operator")
	defer c.Close()
	return o.t.eventually(checks.B8, "backup: the refusal of a copy", func() error {
		_ = c.DeleteTopic(ledgerTopic) // it fails when it is repeated
		_, err := backupJob(c, adminapi.CallBackupCreate, &adminapi.BackupRequest{Job: o.job()})
		if !says(err, "ahead of this cluster's metadata") {
			return fmt.Errorf("got %v", err)
		}
		o.t.host.Clock.Sleep(2 * time.Second)
		return nil
	})
}

// startOnReplica starts an empty broker on a copy of the backup bucket without the objects that name its owner
// (claims/), and checks a read-only restore there. The broker must not write to the bucket.
func (o *carelessOperator) startOnReplica() bool {
	numbers, ok := o.listed(o.c)
	if !ok {
		return false
	}
	replica := o.newStore(fmt.Sprint("replica", o.sites))
	replica.objects = o.vault.objects
	for name := range o.vault.under("claims/") {
		replica.objects = replica.objects.Delete(ordered.String(name))
	}
	s, q := o.newSiteOn("empty", 1, replica, replica), adminapi.RestoreRequest{Backup: sim.Pick(o.d, numbers...), ReadOnly: true}
	defer s.destroy()
	o.t.host.Clock.Sleep(2 * time.Second)
	return o.restoreInto(s, q, 0) && o.load.checkRestored(s, o.complete[q.Backup], true)
}

// damageObject removes or corrupts an object for a while. Verify and restore must agree on whether the last backup needs
// it, a restore that succeeds must be exact, and so must a backup that is reported complete meanwhile.
func (o *carelessOperator) damageObject() bool {
	numbers, ok := o.listed(o.c)
	var names []ordered.String
	for name := range o.vault.under(sim.Pick(o.d, remote.Topics, remote.Copies)) {
		if _, written := o.vault.sums[name]; written {
			names = append(names, ordered.String(name))
		}
	}
	if !ok || len(names) == 0 {
		return ok
	}
	name := sim.Pick(o.d, names...)
	intact, _ := o.vault.objects.Get(name)
	defer func() { o.vault.objects = o.vault.objects.Set(name, intact) }()
	o.vault.objects = o.vault.objects.Delete(name)
	if o.d.Chance(0.6) {
		o.vault.objects = o.vault.objects.Set(name, &object{data: o.vault.damaged(intact.data)})
	}
	if !o.restoreDamaged(numbers[len(numbers)-1]) {
		return false
	}
	number, partial := int32(0), false
	ok = o.t.eventually(checks.B8, "backup: one with a damaged object", func() (err error) {
		number, err = o.tryBackup(o.c)
		if partial = says(err, "is partial: "+ledgerTopic); partial { // the other topics are complete on the disks
			return nil
		}
		return err
	})
	return ok && (o.t.exempt(checks.ExemptPartialBackup, partial) || o.drill(number, true))
}

func (o *carelessOperator) restoreDamaged(number int32) bool {
	s, q := o.newSite("damaged", 1), adminapi.RestoreRequest{Backup: number, ReadOnly: true}
	defer s.destroy()
	c, damaged := s.client("operator"), false
	defer c.Close()
	if !o.t.eventually(checks.B8, "backup: verify and restore agree", func() error {
		r, err := backupJob(c, adminapi.CallBackupVerify, &adminapi.BackupVerifyRequest{Job: o.job(), Number: number})
		if err != nil {
			return err
		}
		damaged, q.Job = r.Backups[0].State == adminapi.BackupDamaged, o.job()
		_, err = backupJob(c, adminapi.CallBackupRestore, &q)
		if (damaged && says(err, "records would be missing")) || (!damaged && err == nil) {
			return nil
		}
		return fmt.Errorf("backup %d is %s, but its restore returns %v", number, r.Backups[0].State, err)
	}) {
		return false
	}
	if !o.t.exempt(checks.ExemptDamagedBackup, damaged) {
		return o.load.checkRestored(s, o.complete[number], true)
	}
	o.t.world.Reach("(careless) accepted loss")
	q.AcceptLoss = true
	return o.restoreInto(s, q, 0) && o.load.checkNothingInvented(s)
}
