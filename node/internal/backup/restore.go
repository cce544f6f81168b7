package backup

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/topicname"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/buckets"
	"millrace/node/internal/core"
	"millrace/partition"
	"millrace/partition/remote"
)

// lossAdvice ends the error of a restore that has found a gap.
const lossAdvice = "put the objects back and run it again, or add --accept-loss to restore the rest"

// readFirstBytes is the size up to which all of a backup is verified before the restore changes anything. A larger one
// is verified while it is loaded, so that it is downloaded only once.
const readFirstBytes = 256 << 20

// restoreState is what a restore that continues must agree on. It is the value of buckets.RestoreDocument.
type restoreState struct {
	Cluster string `json:"cluster"`
	// Number is that of the backup. Options are the flags that decide what is loaded; "" if release 0.1.0 began the restore.
	Number  int32  `json:"number,omitempty"`
	Options string `json:"options,omitempty"`
	// Lossy means that an attempt has gone on despite missing records.
	Lossy bool `json:"lossy,omitempty"`
}

// continues reports whether a restore may take the place of a recorded one.
func (s restoreState) continues(recorded restoreState) bool {
	if recorded.Options == "" { // there is none, or it has recorded nothing to agree on
		return true
	}
	hidesLoss := recorded.Lossy && !s.Lossy
	return s.Options == recorded.Options && s.Number == recorded.Number && !hidesLoss
}

// restoration is a run that restores a cluster or a topic.
type restoration struct {
	*run
	q adminapi.RestoreRequest
	// earlier is the state of the restore that this one continues, or nil. hidden is the topic that it has created, if it
	// restores one topic.
	earlier *restoreState
	hidden  *catalog.Topic

	source    *buckets.Bucket
	inventory *inventory
	entry     entry
	// m has the topics to restore.
	m        *manifest
	settings []catalog.Record
	// superseded are the claims of the bucket of tiered storage whose uploads do not continue the backup.
	superseded buckets.History
	// disputed are its claims under which a copy of their cluster may have uploaded.
	disputed buckets.History
	// losses say what the restore would lack.
	losses []string
	limits offsetLimits

	// assignedIDs is the schema id up to which a restored cluster must assign none.
	assignedIDs int32
	// savedRegistry is the backup's topic of the registry, or nil, and uses are those of its schemas that the records need.
	// Both belong to the restore of one topic.
	savedRegistry *storedTopic
	uses          []schemaUse
}

func (run *run) restore(q *adminapi.RestoreRequest) error {
	r := &restoration{run: run, q: *q}
	cannotWrite := r.buckets.ReadOnly() && !q.DryRun // a dry run with --data previews a takeover on a read-only broker
	r.q.ReadOnly = q.ReadOnly || q.Topic != "" || cannotWrite
	r.report.ReadOnly, r.report.Quick, r.report.Newer = r.q.ReadOnly, q.Quick, q.AddsNewer()
	if err := r.checkTarget(); err != nil {
		return err
	}
	if err := r.readSource(); err != nil {
		return err
	}
	if err := r.checkQueues(); err != nil {
		return err
	}
	owners, err := r.checkOwners()
	if err != nil {
		return err
	}
	planned := r.broker.Host.Clock.Now()
	if err := r.planAll(); err != nil {
		return err
	}
	if err := r.checkSchemas(); err != nil {
		return err
	}
	if err := r.judge(); err != nil || q.DryRun {
		return err
	}
	if r.broker.Host.Clock.Now().Sub(planned) > 30*time.Second { // the old cluster may have been started meanwhile
		if owners, err = r.checkOwners(); err != nil {
			return err
		}
	}
	if err := r.apply(owners); err != nil {
		r.report.Topics = nil
		return fmt.Errorf("the restore is unfinished: %w", err)
	}
	return nil
}

func (r *restoration) targetName() string { return cmp.Or(r.q.As, r.q.Topic) }

// state returns what this restore records.
func (r *restoration) state() restoreState {
	options := "millrace recover bucket"
	if r.q.Backup > 0 {
		options += fmt.Sprint(" --backup ", r.q.Backup)
	}
	if r.q.Backup > 0 && r.q.Newer {
		options += " --newer"
	}
	if r.q.Expired {
		options += " --expired"
	}
	if r.q.AcceptUnknownHistory {
		options += " --accept-unknown-history"
	}
	if r.q.Topic != "" {
		options += " --topic " + r.q.Topic + " --as " + r.targetName()
	} else if r.q.ReadOnly {
		options += " --read-only"
	}
	if r.q.PartialTransactions {
		options += " --partial-transactions"
	}
	return restoreState{Cluster: r.report.Cluster, Number: r.report.Number, Options: options, Lossy: len(r.losses) > 0}
}

// checkTarget returns an error unless the cluster can take the restore, and finds an earlier attempt.
func (r *restoration) checkTarget() error {
	image, err := r.broker.Latest()
	if err != nil {
		return err
	}
	switch {
	case r.q.Topic != "":
		err = r.checkName(image)
	case buckets.Restoring(image):
		r.earlier = new(restoreState)
		image.Document(buckets.RestoreDocument, r.earlier)
	default:
		err = checkEmpty(image)
	}
	if err != nil || r.earlier == nil {
		return err
	}
	if options := r.earlier.Options; options != "" && options != r.state().Options {
		return fmt.Errorf("another restore is unfinished: finish it with `%s`, or %s", options, r.giveUp())
	}
	if r.earlier.Lossy {
		r.lose("an earlier attempt has left out records, which this one does not add; to get them, %s", r.giveUp())
	}
	return nil
}

// giveUp returns how to abandon the unfinished restore.
func (r *restoration) giveUp() string {
	if r.q.Topic != "" {
		return "discard it with `millrace topic purge " + r.targetName() + "`"
	}
	return "start again with empty data directories"
}

func checkEmpty(image *catalog.Image) error {
	var internal []string
	for t := range image.StoredTopics {
		if !catalog.IsInternal(t.Name) && t.Name != catalog.SchemasTopic {
			return fmt.Errorf("a restore needs an empty cluster, but this one has the topic %s: start new brokers and keep "+
				"clients away from them, or restore one topic with --topic", image.Label(t))
		}
		if _, visible := image.TopicByID(t.ID); visible {
			internal = append(internal, t.Name)
		}
	}
	if len(internal) > 0 {
		return fmt.Errorf("a restore needs an empty cluster, but a client has used this one: keep clients away, and if it is "+
			"the new cluster, set %s=false on these topics and run `millrace topic delete %s`",
			catalog.ProtectionConfig, strings.Join(internal, " "))
	}
	return nil
}

func (r *restoration) checkName(image *catalog.Image) error {
	name := r.targetName()
	if buckets.Restoring(image) {
		return buckets.ErrRestoring
	}
	if why := topicname.Problem(name); why != "" {
		return adminapi.Errorf(wire.ErrInvalidTopicException, "%s", why)
	}
	if catalog.IsInternal(name) || name == catalog.SchemasTopic {
		return fmt.Errorf("%s is an internal topic: choose another name with --as", name)
	}
	if _, exists := image.Topic(name); exists {
		return fmt.Errorf("the topic %s exists, and a restore overwrites nothing: choose another name with --as", name)
	}
	for _, t := range image.FormerlyNamed(name) {
		if x := image.Importing(t.ID); x != nil && x.Kind == catalog.Restored {
			r.hidden, r.earlier = t, new(restoreState)
			image.Document(catalog.TopicRestore+t.ID.String(), r.earlier)
			return nil
		}
	}
	_, result := catalog.Apply(image, image.Index+1, catalog.CreateTopic{ID: r.broker.Topics.NewID(), Name: name, Partitions: 1, Replication: 1})
	return core.ResultError(result)
}

func (r *restoration) readSource() (err error) {
	switch {
	case r.earlier != nil:
		err = r.chooseBackup(r.earlier.Number)
	case r.q.Backup > 0:
		err = r.chooseBackup(r.q.Backup)
	default:
		err = r.chooseLast()
	}
	if r.earlier != nil && errors.Is(err, wire.ErrResourceNotFound) {
		return fmt.Errorf("backup %d of the unfinished restore is gone: %s", r.earlier.Number, r.giveUp())
	}
	if err != nil {
		return err
	}
	if r.earlier != nil && r.earlier.Options != "" && r.m.Number != r.earlier.Number {
		return errors.New("the unfinished restore began before the bucket had a backup: " + r.giveUp())
	}
	if r.q.Topic == "" || r.q.Key != nil {
		if r.settings, err = r.m.open(r.keyFor(r.m, r.q.Key)); err != nil {
			return err
		}
	}
	if err := r.addTiered(false); err != nil {
		return err
	}
	if r.m.Number == 0 && len(r.m.Topics)+len(r.losses) == 0 && r.q.Topic == "" {
		return fmt.Errorf("the bucket has neither a backup nor a tiered topic: check %s", r.source.Config)
	}
	if r.q.Topic != "" {
		return r.selectTopic()
	}
	r.noteLaterBackups()
	return r.findAssignedIDs()
}

// checkOwners returns the owner of each bucket that the restore takes over, if none of them is running.
func (r *restoration) checkOwners() ([]buckets.Owner, error) {
	if r.q.ReadOnly {
		return nil, nil
	}
	all := r.buckets.All
	owners := make([]buckets.Owner, len(all))
	return owners, r.tasks.Each("backup.owner", len(all), len(all), func(i int) (err error) {
		if owners[i], err = all[i].AwaitSilence(); err != nil {
			return r.unusable(all[i], err)
		}
		const running = "cluster %s is running and uses the bucket of %s: add --read-only for a drill, or stop that cluster to replace it"
		switch o := owners[i]; {
		case o.Running && r.q.DryRun:
			r.warn("a restore would be refused now, because "+running, o.Cluster, all[i].Config)
		case o.Running:
			return fmt.Errorf(running, o.Cluster, all[i].Config)
		case o.Unknown:
			r.warn(buckets.UnknownOwner)
		}
		return nil
	})
}

// planAll has the running brokers plan all partitions.
func (r *restoration) planAll() error {
	size := int64(0)
	if err := r.m.eachExtent(func(_, _ string, e *remote.Extent) { size += e.Bytes }); err != nil {
		return err
	}
	common := planOptions{Claim: r.m.Claim, Superseded: r.superseded, Disputed: r.disputed,
		Expired: r.q.Expired, AcceptUnknown: r.q.AcceptUnknownHistory, AcceptDisputed: r.q.Topic != "",
		InTier: r.source == r.buckets.Tier, KeepCommits: r.q.PartialTransactions,
		ReadAll: readsFirst(&r.q, size)}
	for _, t := range r.m.Topics {
		t.plans = make([]*plan, t.Partitions)
	}
	r.setProgress(0, 2*countPartitions(r.m.Topics))
	return r.eachPartition(r.m.Topics, func(t *storedTopic, index int32) error {
		o := common
		if int(index) < len(t.Stored) {
			o.Version = r.m.Version
		}
		o.Adopt = !r.q.ReadOnly && !retentionOf(&t.Topic).compacts
		if t.live != nil {
			limits := retentionOf(t.live)
			o.Newer, o.Purged, o.Expires = true, t.live.Purged, limits.ms >= 0 || limits.bytes >= 0
		}
		job := &partitionJob{ID: t.partition(index), Stored: t.stored(index), Quick: r.q.Quick, Plan: &o}
		return r.retry(func() error {
			brokers := r.broker.RunningBrokers(r.broker.Store.Catalog())
			chosen := brokers[(t.ID.Hash()+uint64(index))%uint64(len(brokers))]
			result, err := r.await(job, func(_ partition.ID, j *partitionJob) (partitionResult, error) {
				return r.partitionCall().To(chosen, j, 5*time.Second)
			})
			t.plans[index] = result.Plan
			return err
		})
	})
}

// readsFirst reports whether a restore verifies all of a backup of some size before it changes anything.
func readsFirst(q *adminapi.RestoreRequest, size int64) bool {
	switch {
	case q.AcceptLoss:
		return true // the plan must know every gap
	case q.Quick:
		return false
	}
	return q.DryRun || size <= readFirstBytes
}
