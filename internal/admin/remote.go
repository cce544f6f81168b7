package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node"
)

// errUnknownQuery is the error for a broker that ignores one of Millrace's own requests.
var errUnknownQuery = &Error{Kind: Rejected, Message: "the broker does not know this request", Hint: "it needs a current release of Millrace"}

// brokerIDs returns the live brokers, sorted.
func (k Client) brokerIDs(ctx context.Context) (ids []int32, err error) {
	metadata, err := k.metadata(ctx, nil)
	if err != nil {
		return nil, err
	}
	for _, b := range metadata.Brokers {
		ids = append(ids, b.NodeID)
	}
	slices.Sort(ids)
	return ids, nil
}

// controllerID returns a broker that takes requests for the whole cluster.
func (k Client) controllerID(ctx context.Context) (int32, error) {
	metadata, err := k.metadata(ctx, nil)
	if err != nil {
		return 0, err
	}
	if metadata.ControllerID < 0 && len(metadata.Brokers) > 0 {
		return metadata.Brokers[0].NodeID, nil
	}
	return metadata.ControllerID, nil
}

// askBroker sends a query to one broker, and returns a part of its report.
func askBroker[R any](ctx context.Context, k Client, id int32, q node.ActivityQuery, part func(*node.ActivityReport) *R) (*R, error) {
	question, _ := json.Marshal(q)
	_, text, err := k.describeLogDirsTagged(ctx, id, []kmsg.DescribeLogDirsRequestTopic{}, question)
	if err != nil {
		return nil, err
	}
	var report node.ActivityReport
	if json.Unmarshal(text, &report) != nil || part(&report) == nil {
		return nil, errUnknownQuery
	}
	return part(&report), nil
}

// outcomeError converts the error of a report.
func outcomeError(o node.Outcome) error {
	switch code := kerr.TypedErrorForCode(o.Code); code {
	case nil:
		return nil
	case kerr.ClusterAuthorizationFailed, kerr.TopicAuthorizationFailed:

		return code
	case kerr.ResourceNotFound:
		return &Error{Kind: NotFound, Message: o.Message}
	}
	return &Error{Kind: Rejected, Message: o.Message}
}

// askRemote sends a query about remote storage to one broker, and waits for the end of its operation.
func (k Client) askRemote(ctx context.Context, id int32, q node.RemoteQuery) (*node.RemoteReport, error) {
	for {
		r, err := askBroker(ctx, k, id, node.ActivityQuery{Remote: &q}, func(r *node.ActivityReport) *node.RemoteReport { return r.Remote })
		if err != nil {
			return nil, err
		}
		if !r.Running {
			return r, outcomeError(r.Outcome)
		}
	}
}

// RemoteStatus is the state of a cluster's remote storage.
type RemoteStatus struct {
	// URL is empty if remote storage is off.
	URL      string          `json:"url"`
	Problems []RemoteProblem `json:"problems"`
	// Hold is why orphaned objects are being kept.
	Hold       string                 `json:"hold,omitempty"`
	LastBackup time.Time              `json:"lastBackup,omitzero"`
	Topics     []node.RemoteUsage     `json:"topics"`
	Partitions []node.RemotePartition `json:"partitions,omitempty"`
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
	replies := askEach(ctx, ids, func(ctx context.Context, id int32) (*node.RemoteReport, error) {
		return k.askRemote(ctx, id, node.RemoteQuery{Topic: topic})
	})
	s, topics, responded := &RemoteStatus{Problems: []RemoteProblem{}, Topics: []node.RemoteUsage{}}, map[string]node.RemoteUsage{}, false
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
		s.Partitions = append(s.Partitions, r.Partitions...)
		for _, u := range r.Topics {
			u.Add(topics[u.Topic])
			topics[u.Topic] = u
		}
	}
	if !responded {
		return nil, cmp.Or(err, errNoResponse)
	}
	for _, name := range sortedKeys(topics) {
		s.Topics = append(s.Topics, topics[name])
	}
	slices.SortFunc(s.Partitions, func(a, b node.RemotePartition) int { return cmp.Compare(a.Partition, b.Partition) })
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
	*node.RemoteReport
}

// RemoteOperation runs a test or a check on all brokers.
func (k Client) RemoteOperation(ctx context.Context, q node.RemoteQuery) ([]RemoteResult, error) {
	q.Token = rand.Text()
	return onAllBrokers(ctx, k, func(id int32) (RemoteResult, error) {
		r, err := k.askRemote(ctx, id, q)
		return RemoteResult{id, r}, err
	})
}

// onAllBrokers runs an operation on all live brokers at once, and fails if any of them does.
func onAllBrokers[R any](ctx context.Context, k Client, do func(id int32) (R, error)) ([]R, error) {
	ids, err := k.brokerIDs(ctx)
	results, failures := make([]R, len(ids)), make([]error, len(ids))
	var all sync.WaitGroup
	for i, id := range ids {
		all.Go(func() {
			results[i], failures[i] = do(id)
			if e, ok := errors.AsType[*Error](failures[i]); ok {
				failures[i] = &Error{Kind: e.Kind, Message: fmt.Sprintf("broker %d: %s", id, e.Message), Hint: e.Hint}
			}
		})
	}
	all.Wait()
	return results, cmp.Or(err, cmp.Or(failures...))
}

// CheckRemote compares the bucket with all partitions that have a leader. A repair also ends the hold on orphans.
func (k Client) CheckRemote(ctx context.Context, check node.RemoteCheck) (total node.RemoteFindings, err error) {
	results, err := k.RemoteOperation(ctx, node.RemoteQuery{Check: &check})
	if err != nil {
		return total, err
	}
	for _, r := range results {
		total.Add(*r.Findings)
	}
	if check.Repair {
		err = k.ChangeRemote(ctx, node.RemoteQuery{Release: true})
	}
	return total, err
}

// ChangeRemote runs an operation that concerns the whole cluster.
func (k Client) ChangeRemote(ctx context.Context, q node.RemoteQuery) error {
	id, err := k.controllerID(ctx)
	if q.Token = rand.Text(); err == nil {
		_, err = k.askRemote(ctx, id, q)
	}
	return err
}

// Backup runs a backup or a restore to its end, and reports the finished partitions meanwhile.
func (k Client) Backup(ctx context.Context, q node.BackupQuery, progress func(done, total int64)) (*node.BackupReport, error) {
	id, err := k.controllerID(ctx)
	if err != nil {
		return nil, err
	}
	for q.Token = rand.Text(); ; {
		r, err := askBroker(ctx, k, id, node.ActivityQuery{Backup: &q}, func(r *node.ActivityReport) *node.BackupReport { return r.Backup })
		if err != nil {
			return nil, err
		}
		if !r.Running {
			slices.SortFunc(r.Topics, func(a, b node.BackupTopic) int { return cmp.Compare(a.Topic, b.Topic) })
			return r, outcomeError(r.Outcome)
		}
		progress(r.Done, r.Total)
	}
}
