package buckets

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/storage/bucketio"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/remote"
)

// maxOrphans limits the orphans that one survey lists. A later one finds the rest.
const maxOrphans = 20_000

// KnownUploads returns the uploads that a partition lists or has in its ledger, as of a moment after the call began.
type KnownUploads func(partition.ID) ([]remote.Upload, error)

// Orphans are the objects of a bucket that nothing needs and that no decision names.
type Orphans struct {
	adminapi.BucketOrphans
	bucket *Bucket
	since  *catalog.Image
}

// explanations are the reasons for which an object outside the partitions' state is no orphan.
type explanations struct {
	image   *catalog.Image
	scope   string
	backups Backups
	pins    *Pins
	aside   asidePins
	// decided has the prefixes of the pending decisions, and copies their numbers of backups.
	decided map[string]bool
	copies  []int32
}

// FindOrphans lists the bucket. It changes nothing.
//
// An object is recorded before it is written, and then moves from a partition's state or the metadata to a decision or a
// manifest. They are read in that order, after the listing, so an object that is in use is never taken for an orphan.
func (k *Bucket) FindOrphans(known KnownUploads) (*Orphans, error) {
	// A first reading keeps the candidates few, when backups pin most of the bucket.
	x, err := k.explanations()
	if err != nil {
		return nil, err
	}
	o := &Orphans{bucket: k, since: x.image}
	o.URL = k.URL
	candidates, err := o.candidates(x, known)
	if err != nil || len(candidates) == 0 {
		return o, err
	}
	bucketio.SortByName(candidates)
	if x, err = k.explanations(); err != nil {
		return nil, err
	}
	for _, c := range candidates {
		if !x.explains(c.Name) {
			o.Objects = append(o.Objects, adminapi.Orphan{Name: c.Name, Bytes: c.Size, Topic: x.topicOf(c.Name)})
			o.Bytes += c.Size
			if x.aside.mayNeed(c.Name, Operator) {
				o.AwaitedBrokers = x.aside.unknown
			}
		}
	}
	return o, nil
}

var errEnoughOrphans = errors.New("the limit of orphans is reached")

func (o *Orphans) candidates(x *explanations, known KnownUploads) (found []host.Object, err error) {
	k := o.bucket
	records := expectedRecords(k, x)
	err = k.Client.Walk("", func(page []host.Object) error {
		// The leaders are asked again for each page, since a later page may have a later upload.
		inUse, asked := map[string]bool{}, map[partition.ID]bool{}
		for _, object := range page {
			kind := kindOf(object.Name)
			records.add(object.Name, kind)
			if kind == foreign && object.Name != "" && !strings.HasSuffix(object.Name, "/") {
				o.Foreign++
			}
			if x.explains(object.Name) {
				continue
			}
			id := PartitionOf(object.Name)
			if kind == extentPart && k == k.service.Tier && strings.HasPrefix(object.Name, remote.Topics) && !asked[id] {
				uploads, err := known(id)
				if err != nil {
					return err
				}
				asked[id] = true
				for _, u := range uploads {
					inUse[u.Prefix(id.RemoteDir())] = true
				}
			}
			if !inUse[prefixOf(object.Name)] {
				found = append(found, object)
			}
		}
		if len(found) >= maxOrphans {
			return errEnoughOrphans
		}
		return nil
	})
	if errors.Is(err, errEnoughOrphans) {
		o.More = true
		return found, nil
	}
	if err != nil {
		return nil, err
	}
	_, err = k.CheckUnlisted("", records.unseen())
	return found, err
}

// prefixOf returns how a decision names an object.
func prefixOf(name string) string {
	if dir, u, _, ok := remote.ParseObject(name); ok {
		return u.Prefix(dir)
	}
	return name
}

func (k *Bucket) explanations() (*explanations, error) {
	image, err := k.broker.Latest()
	if err != nil {
		return nil, err
	}
	if Restoring(image) {
		return nil, ErrRestoring
	}
	x := &explanations{image: image, scope: k.scope(image), backups: k.Backups(image), decided: map[string]bool{}}
	x.copies = slices.Concat(x.backups.Unfinished, x.backups.Dropped)
	decisions, err := k.readDecisions(x.scope, func(string, time.Time) bool { return true })
	if err != nil {
		return nil, err
	}
	for _, d := range decisions {
		x.copies = append(x.copies, d.Copies...)
		for _, prefix := range d.Prefixes {
			x.decided[prefix] = true
		}
	}
	for _, kept := range x.backups.Kept { // what such a backup has uploaded in vain is deleted with it
		x.copies = append(x.copies, kept.Number)
	}
	x.aside = k.readAsidePins(image)
	x.pins, err = k.service.ReadPins(k)
	return x, err
}

func (x *explanations) explains(name string) bool {
	if x.decided[prefixOf(name)] {
		return true
	}
	topic := catalog.ID(PartitionOf(name).Topic)
	purged := x.decided[remote.TopicDir(remote.Topics, topic)] || x.image.HasDocument(catalog.RemotePurged+topic.String())
	switch kindOf(name) {
	case extentPart:
		if strings.HasPrefix(name, remote.Copies) {
			_, u, _, _ := remote.ParseObject(name)
			return x.pins.Has(name) || slices.Contains(x.copies, u.Epoch)
		}
		return x.pins.Has(name) || x.aside.has(name) || purged
	case description:
		_, stored := x.image.StoredTopic(topic)
		return stored || purged
	case manifest:
		return !x.pins.Deleted[name] || slices.Contains(x.backups.Dropped, BackupNumber(name))
	case decisionRecord:
		return strings.HasPrefix(name, x.scope)
	}
	return true
}

func (x *explanations) topicOf(name string) string {
	if t, ok := x.image.StoredTopic(PartitionOf(name).Topic); ok {
		return t.Name
	}
	return ""
}

// Fingerprint identifies a set of orphans, so that only what an operator has seen is deleted.
func Fingerprint(all []*Orphans) string {
	sum := sha256.New()
	for _, o := range all {
		fmt.Fprintln(sum, o.bucket.scope(o.since))
		for _, object := range o.Objects {
			fmt.Fprintln(sum, object.Name)
		}
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:6])
}

// Delete records the operator's decision to delete the orphans.
func (o *Orphans) Delete() error {
	if len(o.Objects) == 0 {
		return nil
	}
	err := o.bucket.Decide(o.since, o.Decision())
	if errors.Is(err, bucketio.ErrFull) {
		return fmt.Errorf("%w: `millrace remote free --orphans FINGERPRINT` needs no write", err)
	}
	return err
}

// Decision returns the decision to delete the orphans.
func (o *Orphans) Decision() Decision {
	d := Decision{Reason: Operator}
	for _, object := range o.Objects {
		d.Prefixes = append(d.Prefixes, prefixOf(object.Name))
	}
	d.Prefixes = slices.Compact(d.Prefixes)
	return d
}
