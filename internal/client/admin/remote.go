package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
)

// askRemote sends a query about remote storage to one broker, and waits for the end of its operation.
func (k Client) askRemote(ctx context.Context, id int32, q adminapi.RemoteQuery) (*adminapi.RemoteReport, error) {
	for {
		r, err := adminapi.InvokeRemote(k.transport(ctx, id), &q)
		if r == nil {
			return nil, callError(err)
		}
		if !r.Running {
			return r, callError(err)
		}
	}
}

// RemoteStatus is the state of a cluster's remote storage.
type RemoteStatus struct {
	// URL is empty if remote storage is off.
	URL      string          `json:"url"`
	Problems []RemoteProblem `json:"problems"`
	// Warnings are about backups and restores.
	Warnings []string `json:"warnings,omitempty"`
	// Hold is why backups and abandoned uploads are not being deleted.
	Hold       string                     `json:"hold,omitempty"`
	LastBackup time.Time                  `json:"lastBackup,omitzero"`
	Topics     []adminapi.Usage           `json:"topics"`
	Partitions []adminapi.RemotePartition `json:"partitions,omitempty"`
}

// RemoteProblem says why some brokers cannot use the object store.
type RemoteProblem struct {
	Brokers []int32   `json:"brokers"`
	Reason  string    `json:"reason"`
	Since   time.Time `json:"since,omitzero"`
}

// RemoteStatus sums up the reports of all brokers. With a topic, it has only that one, and its partitions.
func (k Client) RemoteStatus(ctx context.Context, topic string) (*RemoteStatus, error) {
	ids, err := k.brokerIDs(ctx)
	if err != nil {
		return nil, err
	}
	replies := askEach(ctx, ids, func(ctx context.Context, id int32) (*adminapi.RemoteReport, error) {
		return k.askRemote(ctx, id, adminapi.RemoteQuery{Topic: topic})
	})
	s, topics, responded := &RemoteStatus{Problems: []RemoteProblem{}, Topics: []adminapi.Usage{}}, map[string]adminapi.Usage{}, false
	for _, id := range ids {
		r, failed := replies[id].value, replies[id].err
		switch {
		case failed != nil:
			s.addProblem(id, failed.Error(), time.Time{})
			err = failed
			continue
		case r.URL == "":
			s.addProblem(id, "remote.storage.url is not set", time.Time{})
		case r.Unavailable != "":
			s.addProblem(id, r.Unavailable, r.Since)
		}
		responded, s.URL, s.Hold, s.LastBackup = true, cmp.Or(s.URL, r.URL), cmp.Or(s.Hold, r.Hold), cmp.Or(s.LastBackup, r.LastBackup)
		s.Warnings = append(s.Warnings, r.Warnings...)
		s.Partitions = append(s.Partitions, r.Partitions...)
		for _, u := range r.Topics {
			u.Add(topics[u.Topic])
			topics[u.Topic] = u
		}
	}
	if !responded {
		return nil, cmp.Or(err, errNoResponse)
	}
	slices.Sort(s.Warnings)
	s.Warnings = slices.Compact(s.Warnings)
	for _, name := range sortedKeys(topics) {
		s.Topics = append(s.Topics, topics[name])
	}
	slices.SortFunc(s.Partitions, func(a, b adminapi.RemotePartition) int { return cmp.Compare(a.Partition, b.Partition) })
	return s, nil
}

func (s *RemoteStatus) addProblem(broker int32, reason string, since time.Time) {
	if i := slices.IndexFunc(s.Problems, func(p RemoteProblem) bool { return p.Reason == reason }); i >= 0 {
		s.Problems[i].Brokers = append(s.Problems[i].Brokers, broker)
	} else {
		s.Problems = append(s.Problems, RemoteProblem{[]int32{broker}, reason, since})
	}
}

// RemoteResult is the result of an operation on one broker.
type RemoteResult struct {
	Broker int32 `json:"broker"`
	*adminapi.RemoteReport
}

// RemoteOperation runs a test or a check on all brokers.
func (k Client) RemoteOperation(ctx context.Context, q adminapi.RemoteQuery) ([]RemoteResult, error) {
	q.Token = rand.Text()
	return onAllBrokers(ctx, k, func(id int32) (RemoteResult, error) {
		r, err := k.askRemote(ctx, id, q)
		return RemoteResult{id, r}, err
	})
}

// CheckRemote compares the bucket with all partitions that have a leader. A repair also ends the hold on deletions.
func (k Client) CheckRemote(ctx context.Context, check adminapi.RemoteCheck) (total adminapi.RemoteFindings, err error) {
	results, err := k.RemoteOperation(ctx, adminapi.RemoteQuery{Check: &check})
	if err != nil {
		return total, err
	}
	for _, r := range results {
		total.Add(*r.Findings)
	}
	if check.Repair {
		_, err = k.ChangeRemote(ctx, adminapi.RemoteQuery{Release: true})
	}
	return total, err
}

// ChangeRemote runs an operation that concerns the whole cluster.
func (k Client) ChangeRemote(ctx context.Context, q adminapi.RemoteQuery) (*adminapi.RemoteReport, error) {
	id, err := k.ControllerID(ctx)
	if err != nil {
		return nil, err
	}
	q.Token = rand.Text()
	return k.askRemote(ctx, id, q)
}

// Orphans lists the objects that the cluster does not know. With the fingerprint of an earlier list it deletes them.
func (k Client) Orphans(ctx context.Context, fingerprint string) (*adminapi.RemoteOrphans, error) {
	q := &adminapi.RemoteOrphansRequest{Job: NewJob(), Delete: fingerprint}
	r, err := awaitJob(ctx, k, adminapi.CallRemoteOrphans, q, func(r *adminapi.RemoteReport) bool { return r.Running })
	if err != nil {
		return nil, err
	}
	return r.Orphans, nil
}

// FreeRemote deletes at once the objects that the cluster has given up.
func (k Client) FreeRemote(ctx context.Context, q adminapi.RemoteFreeRequest) (*adminapi.RemoteReport, error) {
	q.Job = NewJob()
	return awaitJob(ctx, k, adminapi.CallRemoteFree, &q, func(r *adminapi.RemoteReport) bool { return r.Running })
}

// NewJob returns a job with a random token.
func NewJob() adminapi.Job { return adminapi.Job{Token: rand.Text()} }

// awaitJob repeats a call to the controller while its job is running. An error may come with a partial response.
func awaitJob[Q, R any](ctx context.Context, k Client, call adminapi.Call[Q, R], q *Q, running func(*R) bool) (*R, error) {
	id, err := k.ControllerID(ctx)
	if err != nil {
		return nil, err
	}
	for {
		r, err := Call(ctx, k, id, call, q)
		if err != nil || !running(r) {
			return r, err
		}
	}
}
