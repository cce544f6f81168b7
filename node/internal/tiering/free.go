package tiering

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/internal/buckets"
	"millrace/node/internal/core"
)

// maxFreed is about how many uploads one broker reports for `remote free`.
const maxFreed = 50_000

// retiredUploads is the response to callRetired.
type retiredUploads struct {
	core.Outcome
	Decisions []buckets.Decision
}

func (s *Service) retiredCall() core.LeaderCall[struct{}, retiredUploads] {
	return core.NewLeaderCall(s.broker, callRetired, func(*struct{}) retiredUploads {
		if s.client == nil {
			return retiredUploads{Outcome: core.OutcomeOf(buckets.ErrNoStore)}
		}
		image, err := s.broker.Latest() // so that it has the scope of the caller, who checks that before and after
		if err != nil {
			return retiredUploads{Outcome: core.OutcomeOf(err)}
		}
		decisions, _ := s.retired(image, maxFreed)
		return retiredUploads{Decisions: decisions}
	})
}

// unrecorded returns the deletions that only the replicated state has. They stay there until the bucket takes them.
func (s *Service) unrecorded(image *catalog.Image) (all []buckets.Decision, warnings []string) {
	for _, node := range s.broker.RunningBrokers(image) {
		a, err := s.retiredCall().To(node, &struct{}{}, 30*time.Second)
		if failure := cmp.Or(err, a.Err()); failure != nil {
			warnings = append(warnings, fmt.Sprintf("records that have expired on broker %d stay: %v", node, failure))
		}
		all = append(all, a.Decisions...)
	}
	image.Documents.From(catalog.RemotePurged, func(key ordered.String, _ *catalog.Document) bool {
		text, ok := strings.CutPrefix(string(key), catalog.RemotePurged)
		if !ok {
			return false
		}
		id, _ := catalog.ParseID(text)
		if _, restored := image.StoredTopic(id); !restored {
			all = append(all, purgeOf(id))
		}
		return true
	})
	return all, warnings
}

func (s *Service) serveFree(c *core.Request, q *adminapi.RemoteFreeRequest) (*Report, error) {
	return s.pollJob(c, q.Job, func(r *Report) error { return s.free(q, r) })
}

func (s *Service) free(q *adminapi.RemoteFreeRequest, r *Report) error {
	image, err := s.broker.Latest()
	if err != nil {
		return err
	}
	var orphans []*buckets.Orphans
	if q.Orphans != "" {
		if orphans, _, err = s.findOrphans(); err != nil {
			return err
		}
		if q.Orphans != buckets.Fingerprint(orphans) {
			return errOtherOrphans
		}
	}
	var failure error // of one bucket, which must not keep the other one full
	for i, k := range s.buckets.All {
		var decisions []buckets.Decision
		if k == s.bucket {
			decisions, r.Warnings = s.unrecorded(image)
		}
		if orphans != nil {
			decisions = append(decisions, orphans[i].Decision())
		}
		freed, err := k.Free(image, decisions, q.DryRun)
		if err != nil && failure == nil {
			failure = fmt.Errorf("%s: %w", k.Config, err)
		}
		r.Freed = append(r.Freed, freed)
	}
	return failure
}
