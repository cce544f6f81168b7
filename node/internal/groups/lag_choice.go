package groups

import (
	"cmp"
	"slices"
	"time"

	"millrace/internal/base/limits"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/host"
)

// Clients can create any number of groups, and abandon most. A round therefore measures the live groups, and only as
// many of the others as the metrics can show, by their last commit.

const (
	// committingAge is for how long after a commit a group without members is ordered by its name. Consumers that
	// assign their own partitions would otherwise change places in each round, and their series would come and go.
	committingAge = time.Minute
	// dormantOffsets limits the measured partitions of the groups that have neither members nor a commit in dormantAge.
	// Partitions without an offset count from committingAge on.
	dormantAge     = 10 * time.Minute
	dormantOffsets = 20_000
)

// candidate is a group, with the partition of its coordinator.
type candidate struct {
	group.Activity
	coordinator int32
}

// partitions returns how many partitions a round measures for the group: all of each topic in which it has an offset.
func (c *candidate) partitions(image *catalog.Image) (n int) {
	for _, name := range c.Topics {
		if t, exists := image.Topic(name); exists {
			n += len(t.Partitions)
		}
	}
	return n
}

// rankedGroups are the groups of one coordinator that have not been considered yet.
type rankedGroups struct {
	coordinator int32
	left        []group.Activity
}

// observeChosen returns the offsets of the groups that matter most, at most q.Most, in the order of their priority.
// It fills in all that r says about groups. stalled names groups that count as live.
func (s *Service) observeChosen(
	r *LagReport, stalled map[string][]string, q group.ObserveRequest, deadline host.Instant,
) (offsets []group.StoredOffset) {
	requests := map[int32]*group.ObserveRequest{}
	r.priority = map[string]int{}
	for i, c := range s.chooseGroups(r, stalled, deadline) {
		if requests[c.coordinator] == nil {
			requests[c.coordinator] = new(q)
		}
		requests[c.coordinator].Groups = append(requests[c.coordinator].Groups, c.Group)
		r.priority[c.Group] = i
	}
	s.observe(r, requests, deadline, func(_ int32, seen *group.ObserveResponse) {
		r.Readers = append(r.Readers, seen.Readers...)
		r.omitted += seen.Omitted
		offsets = append(offsets, seen.Offsets...)
	})
	slices.SortFunc(r.Readers, func(a, b group.Reader) int { return cmp.Compare(a.Group, b.Group) })
	offsets = byPriority(r, offsets, func(o *group.StoredOffset) string { return o.Group })
	r.omitted += max(len(offsets)-q.Most, 0)
	return offsets[:min(len(offsets), q.Most)]
}

// observe sends requests to coordinators, and passes the responses to take. It sets r.failed if one is missing.
func (s *Service) observe(
	r *LagReport, requests map[int32]*group.ObserveRequest, deadline host.Instant,
	take func(coordinator int32, seen *group.ObserveResponse),
) {
	all := s.coordinators.Current()
	responses := make([]*host.Future[group.Response], all.Len())
	for i := range int32(all.Len()) {
		if q := requests[i]; q != nil {
			responses[i] = all.Ask(i, q)
		}
	}
	for i, f := range responses {
		if f == nil {
			continue
		}
		response, _ := f.GetUntil(deadline)
		if seen, ok := response.(*group.ObserveResponse); ok && seen.Error == wire.ErrNone {
			take(int32(i), seen)
		} else {
			r.failed = true
		}
	}
}

// chooseGroups returns the groups to measure, in the order of their priority. It counts all groups in r.
func (s *Service) chooseGroups(r *LagReport, stalled map[string][]string, deadline host.Instant) (chosen []candidate) {
	requests := map[int32]*group.ObserveRequest{}
	for _, i := range s.ledCoordinators(s.coordinators.Current()) {
		requests[i] = &group.ObserveRequest{Rank: true}
	}
	var lists []rankedGroups
	live := map[string]bool{}
	s.observe(r, requests, deadline, func(i int32, seen *group.ObserveResponse) {
		r.addCounts(seen.Counts)
		r.Coordinated = append(r.Coordinated, i)
		for _, id := range seen.Joined {
			live[id] = true
		}
		for _, a := range seen.Ranked {
			if live[a.Group] || stalled[a.Group] != nil {
				live[a.Group] = true
				chosen = append(chosen, candidate{a, i})
			}
			r.unmeasuredOffsets += a.Offsets
			r.unmeasuredTopics += len(a.Topics)
		}
		lists = append(lists, rankedGroups{i, seen.Ranked})
	})
	sortByName(chosen)
	chosen = append(chosen, s.latestGroups(lists, live)...)
	for _, c := range chosen {
		r.unmeasuredOffsets -= c.Offsets
		r.unmeasuredTopics -= len(c.Topics)
	}
	return chosen
}

// latestGroups returns some of the groups that are not live, those with the latest commits first.
func (s *Service) latestGroups(lists []rankedGroups, live map[string]bool) (chosen []candidate) {
	limit, now := limits.ExportedOffsets.On(s.broker.Host), s.broker.Host.Clock.Wall()
	image := s.broker.Store.Catalog()
	committing, offsets, dormant := 0, 0, 0
	for len(chosen) < limit && offsets < lagOffsets && dormant < dormantOffsets {
		c, found := takeLatest(lists)
		if !found {
			break
		}
		if live[c.Group] {
			continue
		}
		chosen = append(chosen, c)
		offsets += c.Offsets
		switch age := now.Sub(time.UnixMilli(c.CommitMillis)); {
		case age < committingAge:
			committing++
		case age > dormantAge:
			dormant += c.partitions(image)
		default:
			dormant += max(c.partitions(image)-c.Offsets, 0)
		}
	}
	sortByName(chosen[:committing])
	return chosen
}

// takeLatest removes the group with the latest commit from the lists.
func takeLatest(lists []rankedGroups) (candidate, bool) {
	var best *rankedGroups
	for i := range lists {
		l := &lists[i]
		if len(l.left) > 0 && (best == nil || group.CompareActivity(l.left[0], best.left[0]) < 0) {
			best = l
		}
	}
	if best == nil {
		return candidate{}, false
	}
	c := candidate{best.left[0], best.coordinator}
	best.left = best.left[1:]
	return c, true
}

func sortByName(list []candidate) {
	slices.SortFunc(list, func(a, b candidate) int { return cmp.Compare(a.Group, b.Group) })
}

// addCounts adds the groups of one coordinator to r.Counts, which is sorted by type and state.
func (r *LagReport) addCounts(counts []group.Counted) {
	for _, c := range counts {
		i, found := slices.BinarySearchFunc(r.Counts, c, func(a, b group.Counted) int {
			return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.State, b.State))
		})
		if found {
			r.Counts[i].Groups += c.Groups
		} else {
			r.Counts = slices.Insert(r.Counts, i, c)
		}
	}
}

// byPriority returns a copy of a list in which the elements of each group are adjacent, in the order of the groups'
// priority.
func byPriority[T any](r *LagReport, list []T, groupOf func(*T) string) []T {
	type run struct{ priority, from, to int }
	var runs []run
	for i := range list {
		if id := groupOf(&list[i]); i == 0 || id != groupOf(&list[i-1]) {
			runs = append(runs, run{priority: r.priority[id], from: i})
		}
		runs[len(runs)-1].to = i + 1
	}
	slices.SortFunc(runs, func(a, b run) int { return cmp.Or(a.priority-b.priority, a.from-b.from) })
	sorted := make([]T, 0, len(list))
	for _, x := range runs {
		sorted = append(sorted, list[x.from:x.to]...)
	}
	return sorted
}
