package tiering

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/tasks"
	"millrace/partition/remote"
)

// Claim says which cluster may write to a bucket. Each has an object of its own, so a late write never replaces a newer claim.
// The cluster metadata repeats it, which exposes a broker whose remote.storage.url names another place.
type Claim struct {
	Number     int    `json:"number"`
	Cluster    string `json:"cluster"`
	Generation uint64 `json:"generation"`
	// Token tells apart clusters with the same id.
	Token string `json:"token"`
}

// standing says whether this broker can use the bucket, and since when that is so.
type standing struct {
	err   error
	since time.Time
}

var errUnchecked = errors.New("the active controller has not claimed the bucket yet")

// claimOf returns the claim that a cluster would make.
func claimOf(image *catalog.Image, number int) Claim {
	token := sha256.Sum256(append([]byte("claim"), image.LoginSecret[:]...))
	return Claim{number, image.ClusterID, image.Generation, hex.EncodeToString(token[:8])}
}

func claimName(number int) string { return fmt.Sprint("claims/", number) }

// LastClaim returns the bucket's last claim from a number on; the zero value if there is none.
func (s *Service) LastClaim(from int) (last Claim, err error) {
	for number := max(from, 1); ; number++ {
		var c Claim
		switch err := s.Client.GetJSON(claimName(number), 1024, &c); {
		case errors.Is(err, host.ErrNotExist):
			return last, nil
		case err != nil:
			return last, err
		case c.Number != number:
			return last, fmt.Errorf("%s: %w", claimName(number), remote.ErrCorrupt)
		}
		last = c
	}
}

// Owns returns an error unless the bucket belongs to this cluster now.
func (s *Service) Owns() error {
	image := s.broker.Store.Catalog()
	if at := image.Level(); at < level.Six {
		return errors.New(level.Refusal(level.Six, at))
	}
	var recorded Claim
	version := image.Document(catalog.RemoteClaim, &recorded)
	last, err := s.LastClaim(recorded.Number)
	switch own := claimOf(image, last.Number); {
	case err != nil:
		return err
	case last == own && version > 0:
		return nil
	case last.Number > 0 && last.Token == own.Token && last != own:
		return errors.New("the bucket was claimed before `recover controllers`: take it over with `millrace remote claim`")
	case last.Number > 0 && last != own:
		return fmt.Errorf("the bucket belongs to cluster %s: use another prefix, or restore that cluster with `millrace recover bucket`", last.Cluster)
	case version > 0:
		return errors.New("the bucket lacks this cluster's claim: all brokers need the same remote.storage.url; `millrace remote claim` accepts a new bucket")
	case s.broker.Store.Controller() != s.broker.Config.NodeID:
		return errUnchecked
	}
	return s.claim(image, last)
}

// claim makes the claim after last, unless that is this cluster's, and records it.
func (s *Service) claim(image *catalog.Image, last Claim) error {
	if last != claimOf(image, last.Number) {
		last = claimOf(image, last.Number+1)
		if err := s.Client.PutJSON(claimName(last.Number), last, true); errors.Is(err, host.ErrExist) {
			if found, failed := s.LastClaim(last.Number); found != last { // otherwise an earlier attempt has written it
				return cmp.Or(failed, err)
			}
		} else if err != nil {
			return err
		}
	}
	return s.broker.Change(catalog.NewDocument(catalog.RemoteClaim, image.Document(catalog.RemoteClaim, new(Claim)), last))
}

// TakeOver claims the bucket from whichever cluster has it. Unlisted objects are kept, for the given reason.
func (s *Service) TakeOver(reason string) error {
	image, err := s.broker.Latest()
	if err != nil {
		return err
	}
	last, err := s.LastClaim(1)
	if err == nil {
		err = s.broker.Change(catalog.NewDocument(catalog.RemoteHold, image.Document(catalog.RemoteHold, new(string)), reason))
	}
	if err == nil {
		err = s.claim(image, last)
	}
	return err
}

// ReleaseHold lets sweeps delete unlisted objects again.
func (s *Service) ReleaseHold() error {
	version := s.broker.Store.Catalog().Document(catalog.RemoteHold, new(string))
	return s.broker.Change(catalog.SetDocument{Key: catalog.RemoteHold, Version: version})
}

// watchClaim is the task that keeps Service.standing current.
func (s *Service) watchClaim() {
	h := s.broker.Host
	for failures, pause := 0, time.Duration(0); s.Client.Tasks.Sleep(pause); {
		was, err := s.standing.Load(), s.Owns()
		is := &standing{err, was.since}
		if (was.err == nil) != (err == nil) || was.err == errUnchecked {
			if is.since = h.Clock.Wall(); err == nil {
				h.Log.Info("remote storage is available")
			} else if err != errUnchecked && !s.Client.Tasks.Stopped() {
				h.Log.Warn("remote storage is unavailable; records stay on local disks", "reason", err)
			}
		}
		s.standing.Store(is)
		if failures++; err == nil {
			failures, pause = 0, min(10*s.interval(), time.Minute)
		} else {
			pause = tasks.Backoff(h.Random, failures, 3*time.Second)
		}
	}
}

// mayDelete is asked after objects were listed and before they are deleted. It returns the current metadata, and whether
// catalog.RemoteHold is set.
func (s *Service) mayDelete() (image *catalog.Image, held bool, err error) {
	if err = s.Owns(); err == nil {
		image, err = s.broker.Latest() // after the claim, which follows the hold
	}
	return image, err == nil && image.Document(catalog.RemoteHold, new(string)) > 0, err
}
