package buckets

import (
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"

	"millrace/internal/storage/bucketio"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/partition/remote"
)

const deletions = "deletions/"

// Reason says why objects may be deleted.
type Reason string

// The reasons. There is none for an object that is merely unknown.
const (
	// Expired extents have left their partition's list: by retention, a merge, a repair or a failback, or with tiering turned off.
	Expired Reason = "expired"
	// Abandoned uploads were recorded by this cluster before they began, and never listed.
	Abandoned Reason = "abandoned"
	// TopicPurged covers all objects of a topic that can no longer be undeleted.
	TopicPurged Reason = "topic purged"
	// BackupDropped covers a backup that was pruned, deleted, cancelled or superseded.
	BackupDropped Reason = "backup dropped"
	// Operator covers the orphans that an operator has previewed and confirmed.
	Operator Reason = "operator"
	// probed is the reason for the object of Bucket.Test, which holds no records and has no grace period.
	probed Reason = "test"
	// relisted is the reason for the markers of Bucket.RelistBackups, which hold no records either.
	relisted Reason = "backup kept"
)

// Decision records that the cluster no longer needs some objects.
type Decision struct {
	Reason Reason `json:"reason"`
	// Prefixes name the objects: each is an upload's prefix, a topic's, or a whole name.
	Prefixes []string `json:"prefixes"`
	// Replaced means that other uploads have the records of these, after a merge or a repair.
	Replaced bool `json:"replaced,omitempty"`
	// Copies are numbers of backups. They name the extents that those backups have uploaded.
	Copies []int32 `json:"copies,omitempty"`
	// Backup is the last backup that had begun after the objects went out of use. A later one cannot come to need them.
	Backup int32 `json:"backup"`

	// name is that of the object that stores the decision. It is only the scope if there is no such object.
	name string
}

// scope returns the prefix of the decisions that are in force.
func (k *Bucket) scope(image *catalog.Image) string {
	c, _ := k.recorded(image)
	return fmt.Sprintf("%s%06d-%s-%d/", deletions, c.Number, c.Token, image.Document(catalog.RemoteLoss, new(string)))
}

// Decide records a decision. since is metadata from before the caller found the objects unused: if the scope has changed
// since then, the decision is refused.
func (k *Bucket) Decide(since *catalog.Image, d Decision) error {
	image, err := k.inScope(k.scope(since))
	if err != nil {
		return err
	}
	h := k.broker.Host
	d.Backup = k.Backups(image).Begun
	name := fmt.Sprintf("%s%013d-%016x", k.scope(since), h.Clock.Wall().UnixMilli(), h.Random.Uint64("buckets.decision"))
	if err := k.Client.PutJSON(name, d, false); err != nil {
		return err
	}
	if k.written.Load() == nil {
		k.written.Store(&writtenDecision{name: name, checkAt: h.Clock.Now().Add(probeLag)})
	}
	return nil
}

// inScope returns the current metadata if the cluster owns the bucket, and a scope is still in force.
func (k *Bucket) inScope(scope string) (*catalog.Image, error) {
	if err := k.Owns(); err != nil {
		return nil, err
	}
	image, err := k.broker.Latest()
	switch {
	case err != nil:
		return nil, err
	case Restoring(image):
		return nil, ErrRestoring
	case k.scope(image) != scope:
		return nil, Refusal("the bucket was claimed again, or partitions were recovered, in the meantime")
	}
	return image, nil
}

// decidedAt returns the time in the name of a decision.
func decidedAt(name string) (time.Time, bool) {
	digits, _, _ := strings.Cut(path.Base(name), "-")
	ms, err := strconv.ParseInt(digits, 10, 64)
	return time.UnixMilli(ms), err == nil
}

// readDecisions reads the decisions of a scope that wanted accepts. An unreadable one decides nothing, and its objects
// count as orphans.
func (k *Bucket) readDecisions(scope string, wanted func(name string, at time.Time) bool) (all []*Decision, err error) {
	var objects []host.Object
	err = remote.Each(k.Client, scope, func(o host.Object) error {
		if at, ok := decidedAt(o.Name); ok && wanted(o.Name, at) {
			objects = append(objects, o)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	bucketio.SortByName(objects)
	all = make([]*Decision, len(objects))
	return all, k.service.Tasks.Each("buckets.read-deletions", len(objects), 8, func(i int) error {
		o := objects[i]
		all[i] = &Decision{name: o.Name}
		err := remote.Confirm(func() error { return k.Client.GetJSON(o.Name, o.Size, all[i]) })
		if remote.Unreadable(err) {
			return nil
		}
		return err
	})
}

// Grace returns the time by which objects outlive the decision to delete them.
func (s *Service) Grace() time.Duration {
	return s.broker.Layers(s.broker.Store.Catalog()).Duration(config.RemoteGrace)
}

// DeletionInterval is how often deletions are recorded and carried out. It is small compared with the grace period.
func (s *Service) DeletionInterval() time.Duration {
	return min(max(s.Grace()/48, 3*s.Interval()), s.SweepInterval(), 30*time.Minute)
}
