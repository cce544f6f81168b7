package trial

import (
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// checkPreview checks that the preview of deleting the discarded run's backup names the records that only it has (B9).
func (o *snapshotOperator) checkPreview(common, discarded *timeline) bool {
	return o.t.eventually(checks.B9, "snapshots: the preview of a backup's deletion", func() error {
		r, err := backupJob(o.c, adminapi.CallBackupPreview, &adminapi.BackupPreviewRequest{Job: o.job(), Number: discarded.backup})
		if err != nil {
			return err
		}
		for _, topic := range snapshotTopics {
			start, end := int64(len(common.values[topic])), int64(discarded.saved[topic])
			named := func(x adminapi.BackupRange) bool { return x.Topic == topic && x.Start <= start && x.End == end }
			if !slices.ContainsFunc(r.SoleCopies, named) {
				return fmt.Errorf("got %+v, want offsets %d to %d of %s", r.SoleCopies, start, end-1, topic)
			}
		}
		return nil
	})
}

// checkRestores restores the lost cluster without flags, then by the discarded run's backup, and last for good (B9).
func (o *snapshotOperator) checkRestores(common, discarded, kept *timeline) bool {
	ownBackup := discarded.backup > common.backup
	ambiguous := o.t.exempt(checks.ExemptBackupOfOtherRun, ownBackup && kept.backup == common.backup)
	if ambiguous {
		o.t.world.Reach("(snapshots) the last backup is of the discarded run")
	}
	if !o.tryRestore(adminapi.RestoreRequest{}, kept, ambiguous) {
		return false
	}
	if ownBackup {
		// Its success may not leave out records that the kept run has uploaded.
		mustRefuse := len(kept.values[ledgerTopic]) > len(common.values[ledgerTopic])
		q := adminapi.RestoreRequest{Backup: discarded.backup, Newer: true, AcceptLoss: mustRefuse}
		if mustRefuse && !o.wantRefusal(adminapi.RestoreRequest{Backup: q.Backup, Newer: true, DryRun: true}) {
			return false
		}
		if !o.tryRestore(q, discarded, false) {
			return false
		}
	}
	if ownBackup && discarded.schemaID > 0 && !o.checkSchemaID(common, discarded) {
		return false
	}
	return o.replace(kept)
}

// refuses reports whether an error is a restore's refusal to choose between two histories.
func refuses(err error) bool {
	return says(err, "has no record of the last backup") || says(err, "do not continue this backup") ||
		says(err, "were uploaded before `remote claim`")
}

// attempt repeats a restore until it succeeds or is refused.
func (o *snapshotOperator) attempt(s *site, q adminapi.RestoreRequest) (refusal error, ok bool) {
	c := s.client("restorer")
	defer c.Close()
	ok = o.t.eventually(checks.D17, "liveness: a restore into "+s.name, func() error {
		q.Job = o.job()
		_, err := backupJob(c, adminapi.CallBackupRestore, &q)
		if refuses(err) {
			refusal = err
			return nil
		}
		if says(err, "needs an empty cluster") { // an earlier response was lost
			return nil
		}
		return err
	})
	return refusal, ok
}

func (o *snapshotOperator) wantRefusal(q adminapi.RestoreRequest) bool {
	s := o.newSite("preview", 1)
	defer s.destroy()
	q.ReadOnly = true
	refusal, ok := o.attempt(s, q)
	if ok && refusal == nil {
		o.t.violate(checks.B9, "snapshots: backup %d is restored, although the bucket has two histories", q.Backup)
	}
	return refusal != nil
}

// tryRestore runs a drill, which must have the records of one run or, with mayRefuse, be refused.
func (o *snapshotOperator) tryRestore(q adminapi.RestoreRequest, want *timeline, mayRefuse bool) bool {
	s := o.newSite("drill", 1)
	defer s.destroy()
	q.ReadOnly = true
	refusal, ok := o.attempt(s, q)
	if refusal != nil && !mayRefuse {
		o.t.violate(checks.B9, "snapshots: the restore of the %s run is refused: %w", want.name, refusal)
		return false
	}
	return ok && (refusal != nil || o.hasTimeline(s, want))
}

// hasTimeline checks that a restored cluster has all that a run has backed up or uploaded, and nothing else.
func (o *snapshotOperator) hasTimeline(s *site, l *timeline) bool {
	c := s.client("checker")
	defer c.Close()
	return all(snapshotTopics, func(topic string) bool {
		var x contents
		if !o.t.eventually(checks.D17, "liveness: reading "+topic, func() (err error) {
			x, err = readContents(c, client.TopicPartition{Topic: topic})
			return err
		}) {
			return false
		}
		var got []string
		for _, r := range x.all {
			got = append(got, string(r.Value))
		}
		want := l.values[topic]
		if topic != ledgerTopic {
			want = want[:l.saved[topic]]
		}
		if !slices.Equal(got, want) {
			o.t.violate(checks.B9, "snapshots: %s in %s has %v, want %v", topic, s.name, got, want)
			return false
		}
		return true
	})
}

// checkSchemaID restores exactly the first backup. A schema that is registered there must not get the id that a later
// backup has for another one.
func (o *snapshotOperator) checkSchemaID(common, later *timeline) bool {
	s, restored := o.newSite("rollback", 1), common.fork("rollback")
	defer s.destroy()
	if !o.restoreInto(s, adminapi.RestoreRequest{Backup: common.backup, ReadOnly: true}, int(o.d.Below(2))) || !o.register(s, restored) {
		return false
	}
	if restored.schemaID == later.schemaID {
		o.t.violate(checks.B9, "snapshots: the schema id %d is assigned again, although backup %d has it", restored.schemaID, later.backup)
		return false
	}
	return true
}

// replace restores the kept run into its successor.
func (o *snapshotOperator) replace(kept *timeline) bool {
	q := adminapi.RestoreRequest{Backup: kept.backup, Newer: true}
	o.owner = o.newSite("successor", sim.Pick(o.d, 1, 1, 3))
	return o.restoreInto(o.owner, q, o.w.plan.Crashes) && o.hasTimeline(o.owner, kept) && o.owner.stop()
}
