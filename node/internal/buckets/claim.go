package buckets

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"millrace/internal/base/crc"
	"millrace/internal/base/tasks"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/partition/remote"
)

// Claim says which cluster may write to a bucket. Each has an object of its own, so a late write never replaces a newer
// claim. The cluster metadata repeats it, which exposes a broker whose URL names another place.
type Claim struct {
	Number     int    `json:"number"`
	Cluster    string `json:"cluster"`
	Generation uint64 `json:"generation"`
	// Token tells apart clusters with the same id.
	Token string `json:"token"`
}

const claims = "claims/"

var errUnchecked = errors.New("the controller has not claimed the bucket yet")

// Refusal is an error that a retry does not help with.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// Refusef formats a Refusal.
func Refusef(format string, args ...any) error { return Refusal(fmt.Sprintf(format, args...)) }

// Token identifies a cluster in its buckets.
func Token(image *catalog.Image) string {
	token := sha256.Sum256(append([]byte("claim"), image.LoginSecret[:]...))
	return hex.EncodeToString(token[:8])
}

// claimOf returns the claim that a cluster would make.
func claimOf(image *catalog.Image, number int) Claim {
	return Claim{number, image.ClusterID, image.Generation, Token(image)}
}

// Tag is what the names of the extents that are uploaded under a claim have in common; see remote.Writer.SetTag.
func (c Claim) Tag() uint32 { return crc.Checksum(fmt.Appendf(nil, "%d-%s", c.Number, c.Token)) }

// Claim returns the claim that the cluster has recorded, or the zero value.
func (k *Bucket) Claim(image *catalog.Image) Claim {
	c, _ := k.recorded(image)
	return c
}

func claimName(number int) string { return fmt.Sprint(claims, number) }

// recorded returns the claim in the cluster metadata, and the version of its document.
func (k *Bucket) recorded(image *catalog.Image) (c Claim, version uint64) {
	version = image.Document(k.documents+"claim", &c)
	return c, version
}

// LastClaim returns a bucket's last claim; the zero value if there is none. Earlier claims may be missing.
func LastClaim(r remote.Reader) (Claim, error) {
	listed := 1
	err := remote.Each(r, claims, func(o host.Object) error {
		number, _ := strconv.ParseInt(o.Name[len(claims):], 10, 31)
		listed = max(listed, int(number))
		return nil
	})
	if err != nil {
		return Claim{}, err
	}
	return lastClaimFrom(r, listed)
}

// lastClaimFrom reads the claims from a number on, and returns the last. A corrupt one is returned with only its number.
func lastClaimFrom(r remote.Reader, from int) (last Claim, err error) {
	for number := from; ; number++ {
		var c Claim
		err := remote.Confirm(func() error { return r.GetJSON(claimName(number), 1024, &c) })
		misplaced := err == nil && c.Number != number
		switch {
		case errors.Is(err, host.ErrNotExist):
			return last, nil
		case remote.Unreadable(err) || misplaced:
			c = Claim{Number: number}
		case err != nil:
			return last, err
		}
		last = c
	}
}

// Owns returns an error unless this cluster may write to the bucket now. It changes nothing.
func (k *Bucket) Owns() error {
	_, err := k.observe()
	return err
}

// observation is the state of a bucket that the cluster owns, with metadata that is at least as new.
type observation struct {
	image *catalog.Image
	claim Claim
	beat  heartbeat
}

func (k *Bucket) observe() (o observation, err error) {
	o.image = k.broker.Store.Catalog()
	if recorded, version := k.recorded(o.image); version > 0 {
		o.claim, err = lastClaimFrom(k.Client, recorded.Number)
	} else {
		o.claim, err = LastClaim(k.Client)
	}
	if err != nil {
		return o, err
	}
	if k.service.ReadOnly() {
		return o, remote.ErrReadOnly
	}
	if o.claim.Token == Token(o.image) {
		if o.beat, err = k.readOwnHeartbeat(o.image, o.claim); err != nil {
			return o, err
		}
	}
	if k.judge(&o) == nil {
		return o, nil
	}
	if o.image, err = k.broker.Latest(); err != nil { // this broker's metadata may lag
		return o, err
	}
	return o, k.judge(&o)
}

// judge compares what was read from the bucket with the metadata.
func (k *Bucket) judge(o *observation) error {
	recorded, _ := k.recorded(o.image)
	return ownership{
		config: k.Config, last: o.claim, own: claimOf(o.image, o.claim.Number), recorded: recorded,
		heartbeatAhead: o.beat.aheadOf(k.recordedHeartbeat(o.image, o.claim)),
	}.check()
}

// ownership is what decides whether a cluster may write to a bucket.
type ownership struct {
	// config names the bucket's URL in messages.
	config string
	// last is the bucket's last claim, and own the one that this cluster would have made with that number. recorded is
	// the claim in the cluster metadata. last and recorded are zero if there is none.
	last, own, recorded Claim
	heartbeatAhead      bool
}

func (o ownership) check() error {
	last, own := o.last, o.own
	hasRecord := o.recorded != Claim{}
	switch {
	case last.Number == 0 && hasRecord:
		return fmt.Errorf("the bucket lacks this cluster's claim: all brokers need the same %s; "+
			"`millrace remote claim` accepts a new bucket", o.config)
	case last.Number == 0:
		return errUnchecked
	case last.Token == "":
		return fmt.Errorf("%s is unreadable: if the bucket is this cluster's, run `millrace remote claim`", claimName(last.Number))
	case last.Token != own.Token:
		return Refusef("the bucket belongs to cluster %s: use another prefix, or restore that cluster with `millrace recover bucket`", last.Cluster)
	case last.Generation < own.Generation:
		return Refusal("the bucket was claimed before `recover controllers`: take it over with `millrace remote claim`")
	case last != own || o.heartbeatAhead:
		return errAhead
	case !hasRecord && last.Number == 1: // the controller has written the first claim, and not recorded it yet
		return errUnchecked
	case last != o.recorded:
		return errAhead
	}
	return nil
}

// errAhead does not suggest a takeover first, since the usual cause is a copy beside the running original.
const errAhead = Refusal("the bucket is ahead of this cluster's metadata: these data directories are an old copy, or a copy " +
	"of them has used the bucket. Only if this cluster is the one to keep, stop the other and run `millrace remote claim`")

// claimIfEmpty makes the first claim of a cluster. last is the bucket's: none, or this cluster's own.
func (k *Bucket) claimIfEmpty(image *catalog.Image, last Claim) error {
	if last.Number > 0 {
		return k.record(image, last)
	}
	err := remote.Each(k.Client, "", func(o host.Object) error {
		isFolder := o.Name == "" || strings.HasSuffix(o.Name, "/")
		if isFolder || strings.HasPrefix(o.Name, probes) {
			return nil
		}
		return Refusef("the bucket has no claim, but it is not empty (%q): restore it with `millrace recover bucket`, "+
			"use an empty prefix, or adopt it with `millrace remote claim`", o.Name)
	})
	if err != nil {
		return err
	}
	return k.claim(image, 1)
}

// claim writes a claim and records it.
func (k *Bucket) claim(image *catalog.Image, number int) error {
	c := claimOf(image, number)
	err := k.Client.PutJSON(claimName(number), c, true)
	if errors.Is(err, host.ErrExist) {
		if found, failed := lastClaimFrom(k.Client, number); found != c {
			return cmp.Or[error](failed, Refusal("another cluster has claimed the bucket at the same moment"))
		}
		err = nil // an earlier call, whose outcome was unknown, has written it
	}
	if err != nil {
		return err
	}
	return k.record(image, c)
}

func (k *Bucket) record(image *catalog.Image, c Claim) error {
	_, version := k.recorded(image)
	return k.broker.Change(catalog.NewDocument(k.documents+"claim", version, c))
}

// TakeOver claims the bucket from the owner that AwaitSilence has found stopped. That voids all pending deletions.
func (k *Bucket) TakeOver(from Owner) error {
	image, err := k.broker.Latest()
	if err != nil {
		return err
	}
	last, err := LastClaim(k.Client)
	if err != nil {
		return err
	}
	if last.Number > from.Number && last.Token != Token(image) {
		return Refusef("cluster %s has claimed the bucket in the meantime", last.Cluster)
	}
	if err := k.claim(image, max(last.Number, from.Number)+1); err != nil {
		return err
	}
	err = k.Beat()
	k.setStatus(err)
	return err
}

// watchClaim is the task that keeps the status current, and on the active controller writes the heartbeats.
func (k *Bucket) watchClaim() {
	s := k.service
	// A broker that is refused the bucket says so at once.
	if err := k.Owns(); errors.As(err, new(Refusal)) {
		k.setStatus(err)
	}
	if k.awaitEndOfSilence() != nil {
		return
	}
	for failures, pause := 0, time.Duration(0); s.Tasks.Sleep(pause); {
		var err error
		if s.broker.IsController() {
			err = k.Beat()
		} else {
			err = k.Owns()
		}
		if errors.Is(err, errUnrecorded) {
			err = nil // uploads and local retention must go on, since a full disk may be the cause
		}
		k.setStatus(err)
		if checker, ok := k.store.(credentialsChecker); ok {
			k.invalidCredentials.Store(new(checker.CheckCredentialsFile()))
		}
		if err == nil {
			failures, pause = 0, k.heartbeatInterval()
		} else {
			failures++
			pause = tasks.Backoff(k.broker.Host.Random, failures, 3*time.Second)
		}
	}
}

func (k *Bucket) setStatus(err error) {
	h, previous := k.broker.Host, k.status.Load()
	next := &Status{err, previous.Since}
	if (previous.Err == nil) != (err == nil) || previous.Err == errUnchecked {
		next.Since = h.Clock.Wall()
		switch {
		case err == nil:
			h.Log.Info("remote storage is available", "config", k.Config)
		case err != errUnchecked && err != remote.ErrReadOnly && !k.service.Tasks.Stopped():
			h.Log.Warn("remote storage is unavailable; records stay on local disks", "config", k.Config, "reason", err)
		}
	}
	k.status.Store(next)
}
