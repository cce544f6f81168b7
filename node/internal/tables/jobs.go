package tables

import (
	"errors"
	"fmt"
	"time"

	"millrace/internal/base/tasks"
	"millrace/net/peer"
	"millrace/node/host"
	"millrace/node/internal/core"
)

// A broker serves only a few bulk calls of each peer at a time, and replicas catch up through them. So a conversion,
// which may wait for the bucket, runs as a job, and polls for it return at once.

const (
	pollTimeout      = 10 * time.Second
	minPoll, maxPoll = 5 * time.Millisecond, 250 * time.Millisecond
)

// jobRequest starts a conversion if Start is set, and otherwise polls for it.
type jobRequest struct {
	Key   string
	Start *convertRequest `json:",omitempty"`
}

type job struct {
	result    *host.Future[convertResponse]
	collected *host.Future[struct{}]
}

// callWhenFree repeats a call while the peer refuses it as busy.
func callWhenFree[Q, A any](s *Service, call core.LeaderCall[Q, A], node int32, q *Q, timeout time.Duration) (A, error) {
	deadline := s.now().Add(timeout)
	for {
		a, err := call.To(node, q, timeout)
		if !errors.Is(err, peer.ErrBusy) || s.now() >= deadline || !s.tasks.Tasks().Sleep(tasks.Backoff(s.broker.Host.Random, 0, maxPoll)) {
			return a, err
		}
	}
}

// convertOn runs a conversion on a broker. If its response is lost, its files stay in the bucket unreferenced.
func (s *Service) convertOn(node int32, q *convertRequest) convertResponse {
	if node == s.broker.Config.NodeID {
		return s.runConversion(q)
	}
	began := s.now()
	for request := (jobRequest{Key: q.Prefix, Start: q}); ; request.Start = nil {
		response, err := callWhenFree(s, s.convertCall, node, &request, pollTimeout)
		switch elapsed := s.now().Sub(began); {
		case err != nil:
		case response != nil:
			return *response
		case elapsed > convertTimeout:
			err = fmt.Errorf("broker %d has not written its files within %v", node, convertTimeout)
		case !s.tasks.Tasks().Sleep(min(max(elapsed/4, minPoll), maxPoll)):
			err = tasks.ErrStopped
		}
		if err != nil {
			return convertResponse{Outcome: core.OutcomeOf(err)}
		}
	}
}

// serveJob returns nil while the job runs.
func (s *Service) serveJob(q *jobRequest) *convertResponse {
	var j *job
	s.jobsLock.Do(func() {
		if j = s.jobs[q.Key]; j == nil && q.Start != nil {
			j = &job{host.NewFuture[convertResponse](s.broker.Host.Tasks), host.NewFuture[struct{}](s.broker.Host.Tasks)}
			s.jobs[q.Key] = j
			s.tasks.Tasks().Go("tables.worker", func() { s.runJob(j, q) })
		}
	})
	if j == nil {
		return &convertResponse{Outcome: core.OutcomeOf(fmt.Errorf("broker %d no longer has the conversion", s.broker.Config.NodeID))}
	}
	response, done := j.result.Try()
	if !done {
		return nil
	}
	j.collected.Set(struct{}{})
	return &response
}

func (s *Service) runJob(j *job, q *jobRequest) {
	j.result.Set(s.runConversion(q.Start))
	tasks.Await(s.tasks.Tasks(), j.collected, 2*pollTimeout)
	s.jobsLock.Do(func() { delete(s.jobs, q.Key) })
}
