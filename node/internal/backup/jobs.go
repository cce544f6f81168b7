package backup

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/base/tasks"
	"millrace/node/host"
	"millrace/node/internal/buckets"
	"millrace/node/internal/core"
	"millrace/partition"
)

const (
	// parallel is how many partitions a run works on at a time.
	parallel = 16
	// maxAttempts is how often a step is tried, which takes about a minute.
	maxAttempts = 20
)

// run is one operation, on the broker that directs it.
type run struct {
	*Service
	// key identifies the run to its client, and id to other brokers.
	key string
	id  uint64
	// Service.lock guards progress, and the warnings of the report.
	progress progress
	report   Report
}

// progress counts partitions. It is the response to callProgress.
type progress struct {
	Active      bool
	Done, Total int64
}

// direct carries out a run.
func (s *Service) direct(key string, do func(*run) error) Report {
	r := &run{Service: s, key: key, id: s.broker.Host.Random.Uint64("backup.run"), progress: progress{Active: true}}
	r.report.URL = s.bucket.URL
	s.lock.Do(func() { s.active = append(s.active, r) })
	err := do(r)
	s.lock.Do(func() { s.active = slices.DeleteFunc(s.active, func(other *run) bool { return other == r }) })
	r.report.Outcome = core.OutcomeOf(err)
	return r.report
}

func (s *Service) progressOf(match func(*run) bool) (p progress) {
	if s.bucket == nil {
		return p
	}
	s.lock.Do(func() {
		if i := slices.IndexFunc(s.active, match); i >= 0 {
			p = s.active[i].progress
		}
	})
	return p
}

func (s *Service) progressCall() core.LeaderCall[uint64, progress] {
	return core.NewLeaderCall(s.broker, callProgress, func(id *uint64) progress {
		return s.progressOf(func(r *run) bool { return r.id == *id })
	})
}

func (r *run) setProgress(done, total int64) {
	r.lock.Do(func() { r.progress.Done, r.progress.Total = done, total })
}

// warn adds a warning to the report, once.
func (r *run) warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.lock.Do(func() {
		if !slices.Contains(r.report.Warnings, text) {
			r.report.Warnings = append(r.report.Warnings, text)
		}
	})
}

// partitionJob is the request of callPartition.
type partitionJob struct {
	Key string
	ID  partition.ID
	// Backup is the number of the backup to make, or 0 in a restore.
	Backup int32
	// Stored is what the previous backup has of the partition, or the backup to restore.
	Stored storedPartition

	// Cut is where the backup ends.
	Cut *partitionCut `json:",omitempty"`
	// Unfinished are the backups whose copies may be reused although no manifest names them.
	Unfinished []int32 `json:",omitempty"`
	// Quick checks only that objects exist.
	Quick bool `json:",omitempty"`

	// Plan asks any broker to plan the restore. Load asks the leader to carry a plan out.
	Plan *planOptions `json:",omitempty"`
	Load *plan        `json:",omitempty"`
	// Limits go with the Load of a partition of the offsets topic.
	Limits offsetLimits `json:",omitempty"`
}

type partitionResult struct {
	core.Outcome
	Running bool
	Stored  storedPartition
	Report  PartitionReport

	// Final means that another attempt would fail too.
	Final bool `json:",omitempty"`
	// BaseDamaged means that an object of the previous backup is unreadable.
	BaseDamaged bool  `json:",omitempty"`
	Plan        *plan `json:",omitempty"`
}

func (s *Service) partitionCall() core.LeaderCall[partitionJob, partitionResult] {
	return core.NewLeaderCall(s.broker, callPartition, s.servePartition)
}

func (s *Service) servePartition(j *partitionJob) partitionResult {
	if s.bucket == nil {
		return partitionResult{Outcome: core.OutcomeOf(buckets.ErrNoStore), Final: true}
	}
	r, done := s.partitions.Poll(j.Key, func() (r partitionResult) {
		var err error
		switch {
		case j.Backup > 0:
			err = s.copyPartition(j, &r)
		case j.Plan != nil:
			r.Plan, err = s.planPartition(j, nil)
		case j.Load != nil:
			err = s.loadPartition(j, &r)
		default:
			err = buckets.Refusal("a restore needs brokers of one release")
		}
		r.Outcome, r.Final, r.Report.Partition = core.OutcomeOf(err), isFinal(err), j.ID.Index
		return r
	})
	r.Running = !done
	return r
}

func isFinal(err error) bool {
	_, refused := errors.AsType[buckets.Refusal](err)
	return refused || errors.Is(err, host.ErrBucketRefused)
}

// retry repeats a step through failovers and brief outages of the store.
func (s *Service) retry(step func() error) error { return s.retryUpTo(maxAttempts, step) }

func (s *Service) retryUpTo(attempts int, step func() error) error {
	for attempt := 1; ; attempt++ {
		err := step()
		if err == nil || isFinal(err) || attempt == attempts {
			return err
		}
		if !s.tasks.Sleep(tasks.Backoff(s.broker.Host.Random, attempt, 5*time.Second)) {
			return err
		}
	}
}

// await polls a job until it ends. After a lost connection the job keeps its key, so the next call finds it running.
func (r *run) await(j *partitionJob, send func(partition.ID, *partitionJob) (partitionResult, error)) (partitionResult, error) {
	if j.Key == "" {
		j.Key = fmt.Sprint(j.ID, r.broker.Host.Random.Uint64("backup.job"))
	}
	for {
		request := *j // a local job keeps it
		result, err := send(j.ID, &request)
		switch {
		case err != nil:
			return result, err
		case result.Final:
			return result, buckets.Refusal(result.Message)
		case !result.Running:
			j.Key = ""
			return result, result.Err()
		case !r.tasks.Sleep(10 * time.Millisecond):
			return result, tasks.ErrStopped
		}
	}
}

// eachPartition works on the partitions of some topics, several at a time, and counts them as done.
func (r *run) eachPartition(topics []*storedTopic, do func(t *storedTopic, index int32) error) error {
	type item struct {
		topic *storedTopic
		index int32
	}
	var items []item
	for _, t := range topics {
		for index := range t.Partitions {
			items = append(items, item{t, index})
		}
	}
	return r.tasks.Each("backup.partition", len(items), parallel, func(i int) error {
		if err := do(items[i].topic, items[i].index); err != nil {
			return fmt.Errorf("%s-%d: %w", items[i].topic.Name, items[i].index, err)
		}
		r.lock.Do(func() { r.progress.Done++ })
		return nil
	})
}

func countPartitions(topics []*storedTopic) (n int64) {
	for _, t := range topics {
		n += int64(t.Partitions)
	}
	return n
}

// summarize joins the first few items of a list for a message.
func summarize(items []string) string {
	const shown = 3
	if len(items) <= shown {
		return strings.Join(items, "; ")
	}
	return fmt.Sprintf("%s; and %d more", strings.Join(items[:shown], "; "), len(items)-shown)
}
