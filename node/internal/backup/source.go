package backup

import (
	"errors"
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/buckets"
	"millrace/partition/remote"
)

// chooseBackup reads the manifest of a backup, or for the number 0 that of the last one. It is empty if there is none.
func (r *restoration) chooseBackup(number int32) (err error) {
	if r.source, r.inventory, err = r.holding(number); err != nil {
		return err
	}
	r.report.URL, r.m = r.source.URL, new(manifest)
	listed := r.inventory.listed()
	if number == 0 && len(listed) == 0 {
		claim, err := buckets.LastClaim(r.inventory.reader)
		r.report.Cluster = claim.Cluster
		return err
	}
	if number == 0 {
		number = listed[len(listed)-1].number
	}
	if r.entry, err = r.inventory.find(number); err != nil {
		return err
	}
	if r.m, err = r.inventory.read(r.entry); remote.Unreadable(err) {
		return fmt.Errorf("%w: put it back, or choose another of `millrace backup list` with --backup", err)
	} else if err != nil {
		return err
	}
	r.report.Cluster, r.report.Number, r.report.Time = r.m.Cluster, r.m.Number, r.m.Time
	if r.m.OwnBucket && r.source == r.buckets.Tier {
		r.warn("this bucket was the cluster's %s, but is %s here: later tiered uploads are not in it", config.BackupURL, config.RemoteURL)
	}
	if r.entry.deleted {
		r.warn("backup %d is deleted, and exists only for its grace period", number)
	}
	if r.m.Version == versionUnnamed {
		r.warn("backup %d was made below feature level 7: a transaction that ended while it ran may be partial", number)
	}
	if len(r.m.Topics) == 0 && len(listed) > 1 && r.q.Backup == 0 && r.q.Topic == "" {
		return fmt.Errorf("the last backup, number %d, has no topics: choose one of `millrace backup list` with --backup", number)
	}
	return nil
}

// chooseLast chooses the last backup, and checks that it is the one that the bucket's owner would have chosen.
func (r *restoration) chooseLast() error {
	announced := int32(0) // read first, since a running owner writes the manifest first
	for _, k := range r.buckets.All {
		number, err := k.AnnouncedBackup()
		if err != nil {
			return r.unusable(k, err)
		}
		announced = max(announced, number)
	}
	if err := r.chooseBackup(0); err != nil {
		return err
	}
	if announced > r.m.Number && !r.inventory.deleted[announced] {
		r.noteAbsentBackup(announced)
	}
	if announced > r.m.Number && r.inventory.deleted[announced] { // it is no evidence for the backups before it
		announced = r.inventory.state.Complete
	}
	claims, err := buckets.ReadHistory(r.inventory.reader)
	if err != nil {
		return err
	}
	return checkOwnersBackup(r.m, claims, announced)
}

// checkOwnersBackup returns an error if the last backup may not be one of the cluster that has claimed the bucket last.
// announced is that cluster's last complete backup, or 0.
//
// A copy of the data directories has its original's id and token, and may have no tiered records whose history would tell
// the two apart. But the cluster that is kept has to claim the bucket again, and has no record of the other one's backups.
func checkOwnersBackup(m *manifest, claims buckets.History, announced int32) error {
	choice := "choose one of `millrace backup list` with --backup"
	if 0 < announced && announced < m.Number {
		choice = fmt.Sprintf("`--backup %d --newer` restores the last owner's records, and `--backup %d` the others", announced, m.Number)
	}
	if slices.ContainsFunc(claims.Abandoned(), func(c buckets.Claim) bool { return c.Cluster == m.Cluster }) {
		return fmt.Errorf("the last backup, number %d, is of cluster %s, from which an earlier owner has taken the bucket back: %s",
			m.Number, m.Cluster, choice)
	}
	knowsClaim := !m.OwnBucket && m.Claim.Number > 0
	disputed := slices.ContainsFunc(claims.Disputed(), func(c buckets.Claim) bool {
		if knowsClaim {
			return c == m.Claim
		}
		return c.Cluster == m.Cluster
	})
	if disputed && announced < m.Number {
		return fmt.Errorf("the bucket's last owner has no record of the last backup, number %d, which a copy of its data directories "+
			"may have made before `remote claim`: %s", m.Number, choice)
	}
	return nil
}

// noteLaterBackups names the backups after the chosen one.
func (r *restoration) noteLaterBackups() {
	var later []string
	for _, e := range r.inventory.listed() {
		if e.number > r.m.Number {
			later = append(later, fmt.Sprint("backup ", e.number))
		}
	}
	if len(later) > 0 {
		r.leaveOut("what is newer than the chosen backup: %s", summarize(later))
	}
}

// unusable adds the way out to an error of the bucket of tiered storage, if the backups are in another one.
func (r *restoration) unusable(k *buckets.Bucket, err error) error {
	if k == r.bucket {
		return err
	}
	return fmt.Errorf("%w; if that bucket is lost, restart the brokers with a new, empty %s", err, k.Config)
}

// keyFor returns the key of the request, or for an encrypted backup that of the broker.
func (s *Service) keyFor(m *manifest, requested []byte) []byte {
	if requested == nil && m.Nonce != nil {
		return s.broker.Config.BackupKey
	}
	return requested
}

// selectTopic leaves only the topic of the request, under its new name.
func (r *restoration) selectTopic() error {
	if r.m.topic(r.q.Topic) == nil {
		if err := r.findDeleted(); err != nil {
			return err
		}
	}
	t := r.m.topic(r.q.Topic)
	r.report.UploadsOnly = len(t.Stored) == 0
	r.savedRegistry = r.m.topic(catalog.SchemasTopic)
	r.m.Topics, t.Name = []*storedTopic{t}, r.targetName()
	return nil
}

// findDeleted looks for a topic that the chosen backup lacks: in the last backup that has it, and else among the tiered
// topics whose objects are still in the bucket. It returns an error unless r.m has the topic afterwards.
func (r *restoration) findDeleted() error {
	last, err := r.inventory.lastWith(r.q.Topic, r.inventory.listed())
	if err != nil {
		return err
	}
	number := last.Number
	if number > 0 && r.earlier == nil {
		if err := r.inventory.checkLastWith(r.q.Topic, last); err != nil {
			return err
		}
	}
	mayChoose := r.q.Backup == 0 && r.earlier == nil
	if number > 0 && mayChoose {
		r.warn("the last backup, number %d, has no topic %s, so backup %d is used", r.m.Number, r.q.Topic, number)
		if err := r.chooseBackup(number); err != nil {
			return err
		}
		return r.addTiered(false)
	}
	if number == 0 || r.earlier != nil {
		if err := r.addTiered(true); err != nil {
			return err
		}
	}
	switch {
	case r.m.topic(r.q.Topic) != nil:
		return nil
	case number > 0:
		return adminapi.Errorf(wire.ErrResourceNotFound, "backup %d has no topic %s, but backup %d has: use --backup %[3]d", r.m.Number, r.q.Topic, number)
	}
	return adminapi.Errorf(wire.ErrResourceNotFound, "no readable backup has a topic %q", r.q.Topic)
}

// checkLastWith is checkOwnersBackup for the last backup that has a topic. The heartbeat announces only the last backup of
// all, so the evidence for an earlier one is that this cluster's metadata keeps it.
func (v *inventory) checkLastWith(topic string, last *manifest) error {
	kept := slices.DeleteFunc(v.listed(), func(e entry) bool { return v.state.Find(e.number) == nil })
	own, err := v.lastWith(topic, kept)
	if err != nil || own.Number == last.Number {
		return err
	}
	claims, err := buckets.ReadHistory(v.reader)
	if err != nil {
		return err
	}
	if err := checkOwnersBackup(last, claims, own.Number); err != nil {
		return fmt.Errorf("of the backups that have the topic %s, %w", topic, err)
	}
	return nil
}

// lastWith returns the last readable one of some backups that has a topic. It is empty if there is none.
func (v *inventory) lastWith(topic string, among []entry) (*manifest, error) {
	for _, e := range slices.Backward(among) {
		m, err := v.read(e)
		if remote.Unreadable(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if m.topic(topic) != nil {
			return m, nil
		}
	}
	return new(manifest), nil
}

// noteAbsentBackup counts the cluster's last backup as lost, because no listing has shown its manifest.
func (r *restoration) noteAbsentBackup(number int32) {
	name := buckets.ManifestName(number)
	_, err := r.buckets.Backup.CheckUnlisted(buckets.Manifests, []string{name})
	if errors.Is(err, buckets.ErrIncompleteListing) {
		r.lose("the cluster's last backup, number %d, is left out: %v", number, err)
		return
	}
	r.lose("the cluster's last backup, number %d, is not in this bucket: it is in a %s (with --data: --backup-url), "+
		"or %s is missing", number, config.BackupURL, name)
}
