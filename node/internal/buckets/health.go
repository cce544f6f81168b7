package buckets

import (
	"errors"
	"fmt"
	"slices"

	"millrace/internal/api/health"
	"millrace/internal/storage/bucketio"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/store"
	"millrace/partition/remote"
)

// IsTiered reports whether a topic's configs turn tiered storage on.
func IsTiered(t *catalog.Topic) bool {
	enabled, _ := t.Configs.Get("remote.storage.enable")
	return enabled == "true"
}

// missingStore returns an error if the cluster has tiered topics, and this broker no bucket for them.
func (s *Service) missingStore() error {
	image := s.broker.Store.Catalog()
	if s.Tier != nil || !image.HasDocument(catalog.RemoteClaim) {
		return nil
	}
	for _, t := range image.Topics.All {
		if IsTiered(t) {
			return fmt.Errorf("the topic %s is tiered, but %s is not set: restart the broker with it", t.Name, config.RemoteURL)
		}
	}
	return nil
}

// Unavailable returns the reasons for which this broker cannot use its buckets as it is configured to.
func (s *Service) Unavailable() []string { return s.unavailable(nil) }

// unavailable is Unavailable without one kind of error.
func (s *Service) unavailable(except error) (reasons []string) {
	if err := s.missingStore(); err != nil {
		reasons = append(reasons, err.Error())
	}
	for _, k := range s.All {
		switch err := k.Status().Err; {
		case err == nil || err == remote.ErrReadOnly || errors.Is(err, except):
		case err == errUnchecked: // the rolling restart that introduces a bucket waits for a healthy cluster
		case k == s.Tier:
			reasons = append(reasons, err.Error())
		default:
			reasons = append(reasons, k.Config+": "+err.Error())
		}
	}
	return reasons
}

// Warnings say why this broker's last deletions have failed. That costs only space, and is normal under Object Lock.
func (s *Service) Warnings() (all []string) {
	for _, k := range s.All {
		if err := k.deletionFailure(); err != nil {
			all = append(all, err.Error())
		}
	}
	return all
}

// deletionFailure returns why deletions make no progress, or nil.
func (k *Bucket) deletionFailure() error {
	if d := k.written.Peek(); d != nil && d.unlisted != nil {
		return d.unlisted
	}
	return *k.stuck.Peek()
}

// full returns the error of the last heartbeat or of a recent write, if the store had no space for it.
func (k *Bucket) full() error {
	if err := k.status.Peek().Err; errors.Is(err, bucketio.ErrFull) {
		return err
	}
	return k.Client.Full()
}

// awaitsFirstWrite reports whether this broker must write the heartbeats, and has tried none since its start. Only a
// write shows that a bucket is full or read-only, and awaitEndOfSilence delays the first.
func (k *Bucket) awaitsFirstWrite(image *catalog.Image) bool {
	return k.status.Peek().Err == errUnchecked && k.broker.IsController() && k.Claim(image).Number > 0
}

// usesBucket reports whether the cluster depends on a bucket.
func (s *Service) usesBucket(image *catalog.Image) bool {
	return s.Backup != nil || image.HasDocument(catalog.RemoteClaim)
}

func (s *Service) problems(image *catalog.Image) []health.Problem {
	var reason string
	if image.Document(catalog.RemoteHold, &reason) == 0 || s.Backup == nil {
		return nil
	}
	return []health.Problem{health.PruningHeld.Problem(health.Subject{}, "no backup is pruned: "+reason)}
}

func (s *Service) ownProblems(image *catalog.Image) []health.Problem {
	if !s.usesBucket(image) {
		return nil
	}
	all := problemsOf(s.broker.Config.NodeID, s.unavailable(bucketio.ErrFull))
	for _, k := range s.All {
		if k.awaitsFirstWrite(image) {
			message := "it is unknown whether the bucket of " + k.Config + " takes writes: the controller has just started"
			all = append(all, health.CheckFailed.Problem(health.OnBroker(s.broker.Config.NodeID), message))
		}
		if err := k.full(); err != nil {
			message := "the bucket of " + k.Config + " is full"
			all = append(all, health.RemoteFull.Because(health.Subject{}, message, err.Error()))
		}
		if err := *k.invalidCredentials.Peek(); err != nil {
			id := s.broker.Config.NodeID
			message := fmt.Sprintf("the credentials file for %s on broker %d is invalid", k.Config, id)
			all = append(all, health.RemoteCredentials.Because(health.OnBroker(id), message, err.Error()))
		}
		if err := k.deletionFailure(); err != nil {
			all = append(all, health.RemoteDeletionsFailing.Because(health.Subject{}, "deletions from "+k.Config+" are failing", err.Error()))
		}
	}
	return all
}

func problemsOf(broker int32, reasons []string) (all []health.Problem) {
	for _, reason := range reasons {
		all = append(all, health.RemoteStorage.Problem(health.OnBroker(broker), fmt.Sprintf("remote storage on broker %d: %s", broker, reason)))
	}
	return all
}

func (s *Service) metrics(*store.Overview) []core.Metric {
	var m core.Families
	available := m.Add("millrace_remote_available", core.MetricGauge, "1 while the broker can reach the object store and the cluster owns it.")
	unclaimed := slices.ContainsFunc(s.All, func(k *Bucket) bool { return k.Status().Err == errUnchecked })
	if unclaimed || len(s.Unavailable()) > 0 {
		available.Sample(0)
	} else if s.Backup != nil {
		available.Sample(1)
	}
	m.AddBucketRequests("millrace_remote", "the object store", s.requestStats())
	return m.List()
}
