package backup

import (
	"errors"
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/buckets"
	"millrace/node/internal/core"
	"millrace/node/internal/tiering"
	"millrace/partition"
)

// creation is a run that makes a backup.
type creation struct {
	*run
	key   []byte
	quick bool

	m *manifest
	// began is the index of the cluster metadata before the backup began.
	began uint64
	// base is the previous backup, or empty.
	base       *manifest
	unfinished []int32
	// failed counts the partitions that could not be backed up, and baseDamaged those with unreadable objects in base.
	failed, baseDamaged *host.Counter
}

func (r *run) backUp(q *adminapi.BackupRequest) error {
	image, err := r.broker.Latest()
	if err != nil {
		return err
	}
	t := r.broker.Host.Tasks
	c := &creation{run: r, key: q.Key, failed: host.NewCounter(t), baseDamaged: host.NewCounter(t),
		quick: q.Quick || !r.broker.Layers(image).Bool(config.BackupVerify)}
	if c.key == nil {
		c.key = r.broker.Config.BackupKey
	}
	if err := new(manifest).seal(image, c.key, r.broker.Host.Secure); err != nil { // before anything is uploaded
		return err
	}
	joined, err := c.joinOrBegin(r.bucket.Backups(image).Begun)
	if err != nil {
		return err
	}
	if !joined {
		if err := c.save(); err != nil {
			return c.abort(err)
		}
		for _, k := range r.buckets.All {
			if k.Status().Err == nil {
				_ = k.Beat() // it announces the backup; otherwise the next heartbeat does
			}
		}
	}
	r.report.Joined, r.report.Quick = joined, c.quick
	r.describeBackup(c.m)
	if failures := c.m.failures(); len(failures) > 0 {
		return fmt.Errorf("backup %d is partial: %s", c.m.Number, summarize(failures))
	}
	return nil
}

// describeBackup fills in the report.
func (r *run) describeBackup(m *manifest) {
	r.report.Cluster, r.report.Number, r.report.Time = m.Cluster, m.Number, m.Time
	for _, t := range m.Topics {
		report := TopicReport{Topic: t.Name, Partitions: make([]PartitionReport, t.Partitions)}
		copy(report.Partitions, t.reports)
		for index := range t.Partitions {
			p, stored := &report.Partitions[index], t.stored(index)
			p.Partition, p.Start, p.End, p.Failure = index, stored.Start, stored.End, stored.Failure
		}
		r.report.Topics = append(r.report.Topics, report)
	}
}

// save copies the partitions, writes the manifest and records the backup.
func (c *creation) save() error {
	err := c.copyAll()
	for attempt := 1; attempt < 3 && errors.Is(err, errOvertaken); attempt++ {
		err = c.copyAll()
	}
	if err != nil {
		return err
	}
	if err := c.retry(func() error {
		if err := c.stillRunning(); err != nil {
			return err
		}
		return c.bucket.Client.PutJSON(buckets.ManifestName(c.m.Number), c.m, false)
	}); err != nil {
		return err
	}
	return c.finish()
}

func (c *creation) copyAll() error {
	if err := c.retry(func() error { return c.pauseCompaction(c.m.Number) }); err != nil {
		return err
	}
	at, err := c.takeCut()
	if err != nil {
		return err
	}
	c.m.Quick, c.m.Unsettled, c.m.OwnBucket = c.quick, !at.settled, c.bucket != c.buckets.Tier
	if c.buckets.Tier != nil {
		c.m.Claim = c.buckets.Tier.Claim(at.image)
	}
	if err := c.m.seal(at.image, c.key, c.broker.Host.Secure); err != nil {
		return err
	}
	rounds := c.rounds(at.image)
	c.m.Topics = slices.Concat(rounds[:]...)
	c.setProgress(0, countPartitions(c.m.Topics))
	previous := map[catalog.ID]*storedTopic{}
	for _, t := range c.base.Topics {
		previous[t.ID] = t
	}
	for _, topics := range rounds {
		if err := c.eachPartition(topics, func(t *storedTopic, index int32) error {
			return c.copyOne(t, index, previous[t.ID].stored(index), at.ends[t.partition(index)])
		}); err != nil {
			return err
		}
		c.resumeCompaction(c.m.Number)
	}
	c.m.Topics = slices.DeleteFunc(c.m.Topics, func(t *storedTopic) bool {
		lost := c.wasDeleted(t) && slices.ContainsFunc(t.Stored, func(p storedPartition) bool { return p.Failure != "" })
		if lost {
			c.warn("the topic %s was deleted before it was copied, and is not in the backup", t.Name)
		}
		return lost
	})
	return nil
}

// rounds returns the topics in the order of copying. Compacted ones go first, since compaction waits for them. A backup
// without a cut copies in the order of a cut's phases.
func (c *creation) rounds(image *catalog.Image) (rounds [phases][]*storedTopic) {
	for _, t := range image.Topics.All {
		round, settings := phaseOf(t.Name), c.broker.TopicConfig(image, t)
		switch {
		case round < 0:
			continue
		case settings.Compact:
			round = 0
		}
		n := len(t.Partitions)
		rounds[round] = append(rounds[round],
			&storedTopic{Topic: *tiering.TopicOf(t, settings), Stored: make([]storedPartition, n), reports: make([]PartitionReport, n)})
	}
	return rounds
}

func (c *creation) wasDeleted(t *storedTopic) bool {
	_, exists := c.broker.Store.Catalog().TopicByID(t.ID)
	return !exists
}

// copyOne has a partition backed up, or records why it was not. It fails only if the whole backup cannot go on.
func (c *creation) copyOne(t *storedTopic, index int32, previous storedPartition, end *partitionCut) error {
	job := &partitionJob{ID: t.partition(index), Backup: c.m.Number, Stored: previous, Cut: end, Unfinished: c.unfinished, Quick: c.quick}
	attempts := maxAttempts
	if c.failed.Load() > 0 { // a broker that has failed with many partitions must not cost a minute for each
		attempts = 4
	}
	var result partitionResult
	err := errors.New("it has no leader")
	if end != nil {
		err = c.retryUpTo(attempts, func() (err error) {
			result, err = c.await(job, c.toLeader)
			if err != nil && c.wasDeleted(t) {
				return buckets.Refusal("its topic was deleted")
			}
			return err
		})
	}
	if err == nil {
		t.Stored[index], t.reports[index] = result.Stored, result.Report
		if result.BaseDamaged {
			c.baseDamaged.Add(1)
		}
		return nil
	}
	if !c.wasDeleted(t) && end != nil {
		if isFinal(err) {
			return err
		}
		if err := c.stillRunning(); err != nil {
			return err
		}
		c.failed.Add(1)
	}
	if c.base.Version == versionNamed { // older records are better than none
		t.Stored[index] = previous
	}
	t.Stored[index].Failure = err.Error()
	return nil
}

// toLeader sends a job, unless the backup has ended. The job itself notices that only between its uploads.
func (c *creation) toLeader(id partition.ID, j *partitionJob) (partitionResult, error) {
	if state := c.bucket.Backups(c.broker.Store.Catalog()); !state.DirectedBy(c.id) {
		return partitionResult{}, errEnded
	}
	return c.partitionCall().ToLeader(id, j)
}

// pauseCompaction keeps all replicas from removing a record below the cut because of one above it.
func (s *Service) pauseCompaction(number int32) error {
	b := s.broker
	version := b.Store.Catalog().Document(catalog.CompactionPause, new(int32))
	if err := b.Change(catalog.NewDocument(catalog.CompactionPause, version, number)); err != nil {
		return err
	}
	b.AwaitApplied(b.Store.Catalog().Index, b.Host.Clock.Now().Add(core.ApplyTimeout))
	return nil
}

// resumeCompaction ends the pause of a backup up to a number. The active controller repeats it when the backup has ended.
func (s *Service) resumeCompaction(upTo int32) {
	var number int32
	if version := s.broker.Store.Catalog().Document(catalog.CompactionPause, &number); version > 0 && number <= upTo {
		_ = s.broker.Change(catalog.SetDocument{Key: catalog.CompactionPause, Version: version})
	}
}
