package buckets

import (
	"errors"
	"fmt"
	"path"
	"strconv"
	"time"

	"millrace/internal/base/tasks"
	"millrace/internal/storage/bucketio"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/copyguard"
	"millrace/partition/remote"
)

const (
	heartbeats = "heartbeats/"
	// beatsPerObject limits the versions that a bucket with versioning keeps of one object.
	beatsPerObject = 1000
	// maxHeartbeatInterval also limits how long a corrupt heartbeat can delay a takeover.
	maxHeartbeatInterval = 30 * time.Second
)

var errUnrecorded = errors.New("the bucket's heartbeat could not be recorded in the cluster metadata")

// heartbeat shows that the owner of a bucket is running. The metadata has the last one, without the times and Backup.
type heartbeat struct {
	Claim Claim `json:"claim"`
	copyguard.Beat
	// WriteOnce means that the store refuses to overwrite objects, so each heartbeat takes the next one.
	WriteOnce bool `json:"writeOnce,omitempty"`
	// TimeMs changes even while the metadata cannot. IntervalMs is the time until the next heartbeat.
	TimeMs     int64 `json:"timeMs,omitempty"`
	IntervalMs int64 `json:"intervalMs,omitempty"`
	// Backup is the number of the cluster's last complete backup, in either bucket.
	Backup int32 `json:"backup,omitempty"`
}

func (h heartbeat) aheadOf(recorded heartbeat) bool {
	return h.Beat.AheadOf(recorded.Beat)
}

// next returns the heartbeat that follows h. With locked it changes to WriteOnce.
func (h heartbeat) next(nonce uint64, locked bool) heartbeat {
	next := heartbeat{Claim: h.Claim, Sequence: h.Sequence + 1, Nonce: nonce}
	if locked || h.WriteOnce {
		next.Sequence, next.WriteOnce = (h.Sequence/beatsPerObject+1)*beatsPerObject, true
	}
	return next
}

func heartbeatDir(c Claim) string { return fmt.Sprintf("%s%06d-%s/", heartbeats, c.Number, c.Token) }

func heartbeatName(dir string, sequence int64) string {
	return fmt.Sprintf("%s%08d", dir, sequence/beatsPerObject)
}

func (k *Bucket) heartbeatInterval() time.Duration {
	image := k.broker.Store.Catalog()
	claim, _ := k.recorded(image)
	interval := max(5*k.service.Interval(), 500*time.Millisecond)
	if k.recordedHeartbeat(image, claim).WriteOnce {
		interval *= 6
	}
	return min(interval, maxHeartbeatInterval)
}

// recordedHeartbeat returns the metadata's last heartbeat under a claim.
func (k *Bucket) recordedHeartbeat(image *catalog.Image, c Claim) (h heartbeat) {
	image.Document(k.documents+"heartbeat", &h)
	if h.Claim != c {
		return heartbeat{Claim: c}
	}
	return h
}

// readHeartbeat returns the heartbeat in the object of a sequence number, or that in the next object if it exists. It
// returns the zero value if there is none.
func (k *Bucket) readHeartbeat(dir string, sequence int64) (last heartbeat, err error) {
	for _, name := range []string{heartbeatName(dir, sequence), heartbeatName(dir, sequence+beatsPerObject)} {
		var h heartbeat
		err := remote.Confirm(func() error { return k.Client.GetJSON(name, 1024, &h) })
		if errors.Is(err, host.ErrNotExist) {
			break
		}
		if err != nil {
			return heartbeat{}, err
		}
		last = h
		// In a bucket of backups, a lock may have moved the heartbeat to the next object at any time.
		full := (h.Sequence+1)%beatsPerObject == 0
		if !full && !h.WriteOnce && k == k.service.Tier {
			break
		}
	}
	return last, nil
}

func (k *Bucket) readOwnHeartbeat(image *catalog.Image, c Claim) (heartbeat, error) {
	h, err := k.readHeartbeat(heartbeatDir(c), k.recordedHeartbeat(image, c).Sequence)
	if remote.Unreadable(err) {
		err = fmt.Errorf("%w: if the bucket is this cluster's, run `millrace remote claim`", err)
	}
	return h, err
}

// Beat is Owns followed by a heartbeat, after which every existing copy of the data directories is refused. The active
// controller also claims an empty bucket.
func (k *Bucket) Beat() (err error) {
	if err := k.awaitEndOfSilence(); err != nil {
		return err
	}
	k.beating.Do(func() { err = k.beat() })
	return err
}

func (k *Bucket) beat() error {
	o, err := k.observe()
	if err == errUnchecked && k.broker.IsController() {
		if err := k.claimIfEmpty(o.image, o.claim); err != nil {
			return err
		}
		o, err = k.observe()
	}
	if err != nil {
		return err
	}
	err = k.advance(o, false)
	mayBeLocked := errors.Is(err, host.ErrBucketRefused) && !errors.Is(err, bucketio.ErrFull)
	if !mayBeLocked || k == k.service.Tier || o.beat.Sequence == 0 {
		return err
	}
	// A lock without versioning refuses to overwrite an object, but accepts a new one. Read-only keys refuse both.
	if _, failed := k.writeProbe(); failed != nil {
		return err
	}
	if o, err = k.observe(); err != nil {
		return err
	}
	return k.advance(o, true)
}

// advance records the next heartbeat, and then writes it. With locked it changes to heartbeat.WriteOnce.
func (k *Bucket) advance(o observation, locked bool) error {
	last := k.recordedHeartbeat(o.image, o.claim)
	if o.beat.Lacks(last.Beat) && !locked {
		if err := k.writeHeartbeat(last); err != nil {
			return err
		}
	}
	key := k.documents + "heartbeat"
	next := last.next(k.broker.Host.Random.Uint64("buckets.heartbeat"), locked)
	failed := k.broker.Change(catalog.NewDocument(key, o.image.Document(key, new(heartbeat)), next))
	if failed == nil {
		return k.writeHeartbeat(next)
	}
	if !errors.Is(failed, catalog.Conflict) && !next.WriteOnce { // after a conflict another broker writes a newer one
		if err := k.writeHeartbeat(last); err != nil {
			return err
		}
	}
	return fmt.Errorf("%w: %w", errUnrecorded, failed)
}

func (k *Bucket) writeHeartbeat(h heartbeat) error {
	h.TimeMs, h.IntervalMs = k.broker.Host.Clock.Wall().UnixMilli(), k.heartbeatInterval().Milliseconds()
	h.Backup = k.service.Backup.Backups(k.broker.Store.Catalog()).Complete
	return k.Client.PutJSON(heartbeatName(heartbeatDir(h.Claim), h.Sequence), h, false)
}

// Owner is what AwaitSilence has found out about the cluster that last claimed a bucket.
type Owner struct {
	Claim
	// Running means that its heartbeat has changed. Unknown means that it has none, as below feature level 7.
	Running, Unknown bool
}

// UnknownOwner is the warning for Owner.Unknown.
const UnknownOwner = "the bucket lacks the heartbeat or the claim of its previous owner, so it is unknown whether that cluster still runs"

// AwaitSilence watches the heartbeat of another owner for three of its intervals. It compares no clocks, and only reads.
func (k *Bucket) AwaitSilence() (o Owner, err error) {
	if own, err := k.observe(); err == nil {
		return Owner{Claim: own.claim}, nil
	}
	if o.Claim, err = LastClaim(k.Client); err != nil {
		return o, err
	}
	dir, sequence, err := k.findHeartbeat(o.Claim)
	if err != nil {
		return o, err
	}
	claimed := o.Claim
	first, clock := heartbeat{}, k.broker.Host.Clock
	for deadline := host.Never; ; {
		last := clock.Now() >= deadline
		h, err := k.readHeartbeat(dir, sequence)
		if err != nil && !remote.Unreadable(err) {
			return o, err
		}
		if deadline == host.Never {
			interval := time.Duration(min(h.IntervalMs, maxHeartbeatInterval.Milliseconds())) * time.Millisecond
			first, deadline = h, clock.Now().Add(max(3*interval, 6*time.Second))
		}
		o = ownerOf(claimed, first, h)
		if o.Running || last {
			return o, nil
		}
		if !k.service.Tasks.Sleep(500 * time.Millisecond) {
			return o, tasks.ErrStopped
		}
	}
}

// ownerOf describes a bucket's owner by its last claim and two readings of its heartbeat.
func ownerOf(claimed Claim, first, latest heartbeat) Owner {
	o := Owner{Claim: claimed}
	o.Running, o.Unknown = latest != first, latest == heartbeat{}
	// A replica of a bucket may lack the claims. An owner that misses its claim writes no heartbeats, so its silence
	// proves nothing.
	if latest.Claim.Number > claimed.Number {
		o.Claim, o.Unknown = latest.Claim, true
	}
	return o
}

// findHeartbeat returns where the last heartbeat in the bucket is, given its last claim.
func (k *Bucket) findHeartbeat(last Claim) (dir string, sequence int64, err error) {
	name := heartbeatName(heartbeatDir(last), 0) // a listing may not show it yet
	err = remote.Each(k.Client, heartbeats, func(listed host.Object) error {
		if _, err := strconv.Atoi(path.Base(listed.Name)); err == nil {
			name = max(name, listed.Name)
		}
		return nil
	})
	dir, file := path.Split(name)
	number, _ := strconv.ParseInt(file, 10, 32)
	return dir, number * beatsPerObject, err
}

// AnnouncedBackup returns the last complete backup according to the bucket's last heartbeat, or 0 if that is unknown.
func (k *Bucket) AnnouncedBackup() (int32, error) {
	dir, sequence, err := k.findHeartbeat(Claim{})
	if err != nil {
		return 0, err
	}
	h, err := k.readHeartbeat(dir, sequence)
	if remote.Unreadable(err) {
		return 0, nil
	}
	return h.Backup, err
}
