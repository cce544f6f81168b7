package group

import (
	"cmp"
	"slices"
)

// Activity is what the broker needs to choose the groups whose lag it measures.
type Activity struct {
	Group string
	// CommitMillis is the time of the last commit, or 0.
	CommitMillis int64
	// Topics are those in which the group has committed its Offsets, sorted.
	Topics  []string
	Offsets int
}

// CompareActivity orders groups by their last commit, the latest first.
func CompareActivity(a, b Activity) int {
	if a.CommitMillis != b.CommitMillis {
		return cmp.Compare(b.CommitMillis, a.CommitMillis)
	}
	return cmp.Compare(a.Group, b.Group)
}

// ranking caches ObserveResponse.Ranked while the log and the number of groups are unchanged, so that an idle
// coordinator does not read its offsets.
type ranking struct {
	end    int64
	groups int
	ranked []Activity
}

// eachGroup visits all groups in no particular order.
func (c *Coordinator) eachGroup(visit func(id, typ, state string, members int)) {
	for id, g := range c.groups.classic { //host:ordered callers count or sort
		visit(id, typeClassic, g.state.String(), len(g.members))
	}
	for id, g := range c.groups.consumer { //host:ordered callers count or sort
		visit(id, typeConsumer, g.stateName(), len(g.members))
	}
	for _, g := range c.groups.kinds.existing() {
		summary := g.Summary()
		visit(g.id, g.kind.Name, summary.State, summary.Members)
	}
}

// countGroups sets out.Counts and out.Joined.
func (c *Coordinator) countGroups(out *ObserveResponse) {
	c.eachGroup(func(id, typ, state string, members int) {
		i := slices.IndexFunc(out.Counts, func(n Counted) bool { return n.Type == typ && n.State == state })
		if i < 0 {
			i = len(out.Counts)
			out.Counts = append(out.Counts, Counted{Type: typ, State: state})
		}
		out.Counts[i].Groups++
		if members > 0 {
			out.Joined = append(out.Joined, id)
		}
	})
	slices.SortFunc(out.Counts, func(a, b Counted) int {
		return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.State, b.State))
	})
	slices.Sort(out.Joined)
}

// ranked returns ObserveResponse.Ranked.
func (c *Coordinator) ranked() []Activity {
	r := ranking{end: c.journal.image.end, groups: c.groups.count()}
	if r.end != c.ranking.end || r.groups != c.ranking.groups {
		r.ranked = make([]Activity, 0, r.groups)
		c.eachGroup(func(id, _, _ string, _ int) { r.ranked = append(r.ranked, c.activityOf(id)) })
		slices.SortFunc(r.ranked, CompareActivity)
		c.ranking = r
	}
	return c.ranking.ranked
}

func (c *Coordinator) activityOf(id string) Activity {
	topics := c.journal.image.offsets[id]
	a := Activity{Group: id, Topics: sortedKeys(topics)}
	for _, partitions := range topics { //host:ordered a sum and a maximum
		a.Offsets += len(partitions)
		for _, v := range partitions {
			a.CommitMillis = max(a.CommitMillis, v.commitMillis)
		}
	}
	return a
}

// observeGroups handles an ObserveRequest that names its groups.
func (c *Coordinator) observeGroups(r *ObserveRequest) *ObserveResponse {
	out := &ObserveResponse{}
	for _, id := range r.Groups {
		if r.Readers && c.groups.has(id) {
			g := c.subscriber(id)
			g.CommitAges = c.commitAges(id)
			out.Readers = append(out.Readers, g)
		}
		before := len(out.Offsets)
		if before < r.Most {
			out.Offsets = c.offsetsOf(out.Offsets, id, r.Most)
		}
		if len(out.Offsets) == r.Most {
			out.Omitted += c.activityOf(id).Offsets - (r.Most - before)
		}
	}
	return out
}
