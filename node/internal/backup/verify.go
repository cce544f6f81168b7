package backup

import (
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/buckets"
	"millrace/partition"
)

// verification checks backups as a restore would read them. An extent that several of them name is read once.
type verification struct {
	*run
	q *adminapi.BackupVerifyRequest
	// verified has the intact extents of each partition, and damage what was found unreadable.
	verified map[partition.ID]map[string]bool
	damage   []adminapi.RemoteDamage
}

func (r *run) verify(q *adminapi.BackupVerifyRequest) error {
	r.report.Quick = q.Quick
	if err := (&verification{run: r, q: q}).all(); err != nil {
		return err
	}
	switch {
	case len(r.report.Backups) > 0:
		return nil
	case q.Number > 0:
		return adminapi.Errorf(wire.ErrResourceNotFound, "there is no backup %d: see `millrace backup list`", q.Number)
	}
	return adminapi.Errorf(wire.ErrResourceNotFound, "there is no backup to verify")
}

// checkAll is the part of `millrace remote check` that concerns backups.
func (s *Service) checkAll(read bool) ([]adminapi.RemoteDamage, error) {
	v := &verification{run: &run{Service: s}, q: &adminapi.BackupVerifyRequest{Quick: !read}}
	err := v.all()
	return v.damage, err
}

func (v *verification) all() error {
	for _, k := range v.buckets.All {
		backups, err := v.inventoryOf(k)
		if v.skips(k, err) {
			continue
		}
		if err != nil {
			return err
		}
		v.verified = map[partition.ID]map[string]bool{}
		for _, e := range backups.listed() {
			if v.q.Number != 0 && v.q.Number != e.number {
				continue
			}
			if err := v.one(k, backups, e); err != nil {
				return err
			}
		}
	}
	return nil
}

func (v *verification) one(k *buckets.Bucket, backups *inventory, e entry) error {
	wasDamaged := slices.Contains(backups.state.Damaged, e.number)
	if !v.q.Quick { // only a full read can show that the objects were put back
		backups.state.SetDamaged(e.number, false)
	}
	info, m, err := backups.describe(e)
	if err != nil {
		return err
	}
	info.URL = k.URL
	if m == nil {
		v.damage = append(v.damage, adminapi.RemoteDamage{Backup: e.number, Reason: info.Problems[0]})
	} else if err := v.contents(k, m, &info); err != nil {
		return err
	}
	v.report.Backups = append(v.report.Backups, info)
	damaged := info.State == adminapi.BackupDamaged
	if damaged {
		v.tiering.CountUnreadable()
	}
	if damaged == wasDamaged {
		return nil
	}
	return k.UpdateBackups(func(_ *catalog.Image, state *buckets.Backups) error {
		state.SetDamaged(e.number, damaged)
		return nil
	})
}

func (v *verification) contents(k *buckets.Bucket, m *manifest, info *adminapi.BackupInfo) error {
	if key := v.keyFor(m, v.q.Key); key == nil && m.Nonce != nil {
		v.warn("without --key-file, it is unknown whether you have the key that a restore needs")
	} else if _, err := m.open(key); err != nil {
		info.Problems = append(info.Problems, err.Error())
	}
	for _, t := range m.Topics {
		t.plans = make([]*plan, t.Partitions)
		for index := range t.Partitions {
			if v.verified[t.partition(index)] == nil {
				v.verified[t.partition(index)] = map[string]bool{}
			}
		}
	}
	v.setProgress(0, countPartitions(m.Topics))
	options := &planOptions{Version: m.Version, InTier: k == v.buckets.Tier, ReadAll: !v.q.Quick}
	if err := v.eachPartition(m.Topics, func(t *storedTopic, index int32) error {
		job := &partitionJob{ID: t.partition(index), Stored: t.stored(index), Quick: v.q.Quick, Plan: options}
		return v.retry(func() (err error) {
			t.plans[index], err = v.planPartition(job, v.verified[job.ID])
			return err
		})
	}); err != nil {
		return err
	}
	for _, t := range m.Topics {
		for index, p := range t.plans {
			for _, g := range p.Missing {
				info.State, info.Problems = adminapi.BackupDamaged, append(info.Problems, describeGap(t.Name, int32(index), g))
				v.damage = append(v.damage,
					adminapi.RemoteDamage{Backup: m.Number, Topic: t.Name, Partition: int32(index), Start: g.Start, End: g.End, Reason: g.Reason})
			}
		}
	}
	return nil
}
