package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/access"
	"millrace/node/host"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

const (
	// attemptLimit is the age at which the controller voids an attempt. It is half of the usual request timeout.
	attemptLimit = 15 * time.Second
	// stepLimit limits each wait of an attempt.
	stepLimit = 4 * time.Second
	// fenceWatch is for how long the fence of a voided attempt is looked for. Its request may arrive after the lift.
	fenceWatch = time.Minute
)

// attempt is a cutover in progress. Its promotion is conditional on the version of the Link, so whoever removes the
// attempt from the Link voids it.
type attempt struct {
	// ID is the version of the Link before the attempt, which Broker runs.
	ID     uint64 `json:"id"`
	Broker int32  `json:"broker"`
	// Topics are sorted. Their leaders park new batches.
	Topics []string `json:"topics"`
}

func (l *Link) parks(topic string) bool {
	if l.Attempt == nil {
		return false
	}
	_, parked := slices.BinarySearch(l.Attempt.Topics, topic)
	return parked
}

// cutOver is planned for a rolling mirror. It pauses the writes only when nothing else is left to wait for.
func (f *failover) cutOver() error {
	f.stillForwarded = f.link.compile().forwards
	f.passes(f.checkSource)
	f.checkDirectWrites(triesFence(f.request, f.millrace))
	f.checkUndecided()
	if len(f.result.Waiting) > 0 {
		return nil
	}
	names := namesOf(f.living(f.broker.Store.Catalog()))
	if err := f.recordFences(names); err != nil {
		return fmt.Errorf("the source cannot be fenced: %w", err)
	}
	f.attempts.Add(1)
	defer f.attempts.Add(-1)
	id := f.link.version
	f.link.Attempt = &attempt{ID: id, Broker: f.broker.Config.NodeID, Topics: names}
	f.stillForwarded, f.ends, f.client.Timeout = nil, nil, stepLimit
	refusal := f.preparePromotion(names)
	if refusal != nil || len(f.result.Waiting) > 0 {
		if err := f.voidAndUnfence(id); err != nil {
			f.waitf("the controller will end this attempt and lift its fence (%v)", err)
		}
		return refusal
	}
	f.noteDoubtfulGroups()
	f.result.GroupsAt, f.result.Confirmed = f.broker.Host.Clock.Wall(), true
	if err := f.promote(); err != nil {
		return f.resolvePromotion(id, names, err)
	}
	return nil
}

// checkUndecided waits for the held groups whose position in a selected topic is unknown.
// The cutover would release them.
func (f *failover) checkUndecided() {
	waiting := f.gatherWaiting(f.link.Name, nil)
	for _, g := range f.undecidedGroups(f.broker.Store.Catalog()) {
		if slices.ContainsFunc(waiting, func(w waitingGroup) bool { return w.Group == g.ID }) {
			f.waitf("group %q: %s", g.ID, undecidedText(f.link.Name, g.ID, g.Offsets))
		}
	}
}

// noteDoubtfulGroups names the groups that do not delay the cutover, but may not have moved.
func (f *failover) noteDoubtfulGroups() {
	selected := source.SortedIDs(f.groups)
	for _, g := range f.gather(f.link.Name).synced.Unmoved {
		if g.State == adminapi.GroupIdle && slices.Contains(selected, g.Group) {
			f.notef("group %q has not run here: at the source it gets no new records", g.Group)
		}
	}
	for _, g := range f.groups {
		doubt := f.activity().of(g.ID).doubt(g, f.now())
		if doubt != "" && !strings.HasPrefix(g.ID, adminapi.CopyBackPrefix) {
			f.notef("group %q may still have a consumer at the source: %s", g.ID, doubt)
		}
	}
}

// resolvePromotion finds out whether a promotion has committed in spite of its error.
func (f *failover) resolvePromotion(id uint64, names []string, failure error) error {
	if err := f.void(id); err != nil {
		return fmt.Errorf("it is unknown whether the cutover has taken place (%w): run the command again", failure)
	}
	promoted := func(topic string) bool { return slices.Contains(f.link.FailedOver, topic) }
	if f.link.Ended || slices.ContainsFunc(names, promoted) {
		if f.repeatReport() {
			return nil
		}
		return fmt.Errorf("the topics have failed over without a report (%w): see `millrace mirror status`", failure)
	}
	f.waitf("the attempt was voided: %v", failure)
	f.passes(f.liftVoidedFences)
	return nil
}

// recordFences adds the topics to the Link that the attempt is about to fence, so that another broker can lift that.
func (f *failover) recordFences(names []string) (err error) {
	if !triesFence(f.request, f.millrace) {
		return nil
	}
	if !f.millrace {
		if names, err = f.withoutFenceACL(names); err != nil {
			return err
		}
	}
	f.link.Fences = slices.Compact(slices.Sorted(slices.Values(slices.Concat(f.link.Fences, names))))
	return nil
}

// preparePromotion records the attempt, and brings both sides to the same ends. It adds to Waiting if another attempt
// may succeed. The fence follows the drain, because it stops forwarded batches too.
func (f *failover) preparePromotion(names []string) error {
	if !f.passes(f.renewLink) || !f.passes(f.awaitDrain) {
		return nil
	}
	if err := f.tryFence(names); err != nil || len(f.result.Waiting) > 0 {
		return err
	}
	if !f.passes(f.awaitFenceACLs) || !f.passes(f.checkSource) {
		return nil
	}
	f.checkDirectWrites(f.lift != nil)
	if !slices.Equal(names, namesOf(f.living(f.broker.Store.Catalog()))) {
		f.waitf("the source's topics have changed")
	}
	return nil
}

// poll repeats a check until it passes, for at most stepLimit.
func (s *syncer) poll(check func() error) error {
	for deadline := s.now().Add(stepLimit); ; {
		err := check()
		if err == nil || s.now() >= deadline || !s.tasks.Tasks().Sleep(forwardTick) {
			return err
		}
	}
}

// awaitDrain waits until every leader parks new batches, and has the results of those that it has forwarded.
func (f *failover) awaitDrain() error {
	return f.poll(func() error {
		here := f.gather(f.link.Name)
		for _, t := range f.living(f.broker.Store.Catalog()) {
			for index := range int32(len(t.Partitions)) {
				if here.traffic[partition.ID{Topic: t.ID, Index: index}].Drained != f.link.Attempt.ID {
					return fmt.Errorf("%s:%d: forwarded writes may still be in flight", t.Name, index)
				}
			}
		}
		return nil
	})
}

// awaitFenceACLs waits until each broker of a Kafka source enforces the fence.
func (f *failover) awaitFenceACLs() error {
	if f.lift == nil || f.result.Fenced {
		return nil
	}
	return f.awaitACLs(f.at.Brokers, f.link.Attempt.Topics, "the fence", f.lacksFenceACL)
}

// awaitACLs waits until a change of the topics' ACLs is pending on none of the source's brokers.
func (s *syncer) awaitACLs(brokers, topics []string, change string, pending func([]access.Entry, string) bool) error {
	return s.poll(func() error {
		for _, broker := range brokers {
			entries, _, err := s.client.ACLsAt(broker)
			if err != nil {
				return err
			}
			if slices.ContainsFunc(topics, func(name string) bool { return pending(entries, name) }) {
				return fmt.Errorf("%s has not reached the source's broker at %s", change, broker)
			}
		}
		return nil
	})
}

// checkDirectWrites requires that no producer has recently bypassed this cluster. Without a fence, the silence must
// also exceed the pauses of those that did.
func (f *failover) checkDirectWrites(fenced bool) {
	var earlier map[string][]time.Duration
	if !fenced {
		earlier = f.writes()
	}
	here := f.gather(f.link.Name)
	for _, t := range f.living(f.broker.Store.Catalog()) {
		seen := here.trafficOf(t)
		ages := slices.Sorted(slices.Values(slices.Concat(seen.Direct, earlier[t.Name])))
		switch needed := silenceNeeded(ages); {
		case len(ages) > 0 && ages[0] < shortestSilence:
			f.waitf("topic %s: it is still written directly at the source: move or stop its producers", t.Name)
		case len(ages) > 0 && ages[0] < needed && !fenced:
			f.waitf("topic %s: its direct writes have pauses, so without a fence there must be none for %v",
				t.Name, needed.Round(time.Second))
		case seen.Observed < shortestSilence:
			f.waitf("topic %s: it has not been observed for long enough to rule out direct writes", t.Name)
		}
	}
}

// reload gives the syncer the latest version of its mirror.
func (s *syncer) reload() error {
	image, err := s.broker.Latest()
	if err != nil {
		return err
	}
	l, err := linkOf(image, s.link.Name)
	if err == nil {
		s.link = l
	}
	return err
}

// void ends an attempt, unless it has ended already. Afterwards it cannot promote, and forwarding resumes.
func (s *syncer) void(id uint64) error {
	if err := s.reload(); err != nil || s.link.Attempt == nil || s.link.Attempt.ID != id {
		return err
	}
	s.link.Attempt = nil
	if err := s.renewLink(); err != nil {
		return err
	}
	s.broker.Host.Log.Info("a mirror's cutover was voided, and forwarding resumes", "mirror", s.link.Name)
	return nil
}

func (s *syncer) voidAndUnfence(id uint64) error {
	if err := s.void(id); err != nil {
		return err
	}
	return s.liftVoidedFences()
}

// liftVoidedFences removes the fences of voided attempts. A promotion takes its topics off that list, and while an
// attempt is recorded, the fences are its own.
func (s *syncer) liftVoidedFences() error {
	if len(s.link.Fences) == 0 || s.link.Attempt != nil {
		return nil
	}
	version := s.link.version
	fenced, err := s.presentFences()
	if err != nil || len(fenced) == 0 {
		return err
	}
	if err := s.reload(); err != nil || s.link.version != version { // the source may have been slow
		return cmp.Or(err, errors.New("the mirror was changed concurrently"))
	}
	if s.millrace {
		return s.askFence(fenced, true)
	}
	return s.allowWrites(fenced)
}

// presentFences returns those of the Link's fences that the source has.
func (s *syncer) presentFences() (fenced []string, err error) {
	if _, err := s.client.Metadata([]string{}); err != nil { // it finds a broker that responds
		return nil, err
	}
	if err := s.readHistory(s.link.Fences); err != nil {
		return nil, err
	}
	var entries []access.Entry
	if !s.millrace {
		entries, _, err = s.client.ACLs()
	}
	for _, name := range s.link.Fences {
		owner := s.history.Topics[name].Owner
		byThisCluster := owner.Fenced && owner.Cluster == s.broker.Store.Catalog().ClusterID
		if byThisCluster || hasFenceACL(entries, name) {
			fenced = append(fenced, name)
		}
	}
	return fenced, err
}

// voidAttempts is the task that ends the attempts whose broker has failed or restarted, or that take too long. It
// never waits for the source.
func (r *runner) voidAttempts() {
	var id uint64
	var since host.Instant
	for r.group.Sleep(planEvery) {
		l := r.link.Load()
		a := l.Attempt
		if a == nil {
			continue
		}
		if a.ID != id {
			id, since = a.ID, r.now()
		}
		orphaned := a.Broker == r.broker.Config.NodeID && r.attempts.Load() == 0
		overdue := !r.broker.Store.Alive(a.Broker) || r.now().Sub(since) >= attemptLimit
		if orphaned || (overdue && r.broker.IsController()) {
			_ = r.newSyncer(l).void(id) // the next turn tries again
		}
	}
}

// liftFences is the controller's task that lifts the fences of voided attempts, and later forgets them.
func (r *runner) liftFences() {
	s := &syncer{Service: r.Service, client: r.client(r.group, r.link.Load().Source)}
	s.client.Timeout = stepLimit
	var version uint64
	var liftedSince host.Instant
	for r.group.Sleep(2 * planEvery) {
		s.link = r.link.Load()
		if len(s.link.Fences) == 0 || s.link.Attempt != nil || !r.broker.IsController() {
			s.client.Close()
			version = 0
			continue
		}
		if err := s.liftVoidedFences(); err != nil {
			s.client.Rotate()
			version = 0
			continue
		}
		if s.link.version != version {
			version, liftedSince = s.link.version, r.now()
		}
		if r.now().Sub(liftedSince) >= fenceWatch {
			next := *s.link
			next.Fences = nil
			_ = r.broker.Change(next.command()) // the next turn tries again
		}
	}
}
