package mirror

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/groups"
)

const (
	// holdDelay delays the response to a held join, which some clients repeat without a pause. The first request of a
	// group waits for up to firstHold, so that a group which the source does not have sees no error.
	holdDelay = time.Second
	firstHold = 3 * time.Second
	// waiterMemory is how long a group counts as waiting after its last request, and maxWaiters limits their number.
	waiterMemory = 10 * time.Second
	maxWaiters   = 4096
	// releasePrefix begins the documents of the groups that may run here.
	releasePrefix = "mirror-release/"
)

// release is the document of a group that a rolling mirror no longer holds.
type release struct {
	Group string
	Since int64
}

// jsonSafe returns a group's id as other brokers receive it: JSON replaces invalid UTF-8.
func jsonSafe(id string) string { return string([]rune(id)) }

// groupKey returns the key of a group's document. It has a digest, because a group's id may be longer than a key.
func groupKey(prefix, mirror, id string) string {
	sum := sha256.Sum256([]byte(jsonSafe(id)))
	return fmt.Sprintf("%s%s/%x", prefix, mirror, sum[:16])
}

func releaseKey(mirror, id string) string { return groupKey(releasePrefix, mirror, id) }

// releaseCommands returns the commands that release groups.
func (s *syncer) releaseCommands(image *catalog.Image, ids []string) (commands []catalog.Command) {
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		if key := releaseKey(s.link.Name, id); s.link.rolls() && !image.HasDocument(key) {
			commands = append(commands, catalog.NewDocument(key, 0, release{id, s.wall()}))
		}
	}
	return commands
}

// dropReleases returns the commands that delete some of a mirror's releases.
func dropReleases(image *catalog.Image, mirror string, drops func(release) bool) (commands []catalog.Command) {
	for _, key := range documentKeys(image, releasePrefix+mirror+"/") {
		var r release
		version := image.Document(key, &r)
		if drops(r) {
			commands = append(commands, catalog.SetDocument{Key: key, Version: version})
		}
	}
	return commands
}

// concerns reports whether a topic is one that the mirror copies, or may be about to create.
func (l *rollingLink) concerns(image *catalog.Image, topic string) bool {
	if t, exists := image.Topic(topic); exists {
		return l.copies(image, t.ID)
	}
	return l.selectsTopic(topic)
}

// reads reports whether a group may read one of the mirror's topics.
func (l *rollingLink) reads(image *catalog.Image, e groups.Entry) bool {
	return e.AnyTopic || slices.ContainsFunc(e.Topics, func(topic string) bool { return l.concerns(image, topic) })
}

// holderOf returns a mirror that holds a request, or nil.
func (s *Service) holderOf(e groups.Entry) *rollingLink {
	image := s.broker.Store.Catalog()
	for _, l := range s.rollingIn(image) {
		selected := l.rolls() && l.selectsGroup(e.Group) && l.reads(image, e)
		if selected && !image.HasDocument(releaseKey(l.Name, e.Group)) {
			return l
		}
	}
	return nil
}

// HoldsGroups implements groups.Holder.
func (s *Service) HoldsGroups() bool { return len(s.rollingIn(s.broker.Store.Catalog())) > 0 }

// Admit implements groups.Holder.
func (s *Service) Admit(c *core.Request, e groups.Entry) (wire.ErrorCode, string) {
	if e.Kind != "" {
		s.checkReturns(c, e.Group)
	}
	for {
		l := s.holderOf(e)
		if l == nil || e.Group == "" { // the coordinator refuses a member of a group without a name
			return wire.ErrNone, ""
		}
		w := s.noteWaiting(l, e)
		if w.occupied && mustStop(e.Kind) {
			return wire.ErrPolicyViolation, refusalText(l.Name, e.Kind)
		}
		until := c.Arrived
		if e.Kind != "" { // delayed commits would pile up
			until = until.Add(holdDelay)
		}
		if !w.occupied {
			until = max(until, w.first.Add(firstHold))
		}
		if c.Now() >= until || c.Closing() {
			const why = "Mirror %s makes the group wait until it stops at the source: see `millrace mirror status`."
			return wire.ErrCoordinatorLoadInProgress, fmt.Sprintf(why, l.Name)
		}
		c.Blocked(func() { c.Waiter.WaitUntil(min(until, c.Now().Add(planEvery/2))) })
	}
}

// mustStop reports whether a kind of group cannot move by a rolling deploy.
func mustStop(kind string) bool { return kind != "" && kind != adminapi.GroupConsumer }

func refusalText(mirror, kind string) string {
	flags := "--topics ITS-TOPICS"
	if kind == adminapi.GroupShare {
		flags = "--groups GROUP"
	}
	return fmt.Sprintf("a %s group cannot move by a rolling deploy: %s", kind, adminapi.StopAndMove(mirror, flags))
}

// waiter is a group that this broker holds.
type waiter struct {
	kind        string
	first, last host.Instant
	// occupied is set while the controller finds members at the source.
	occupied bool
}

// noteWaiting lists a group for the controller. One that does not fit stays held, and asks again.
func (s *Service) noteWaiting(l *rollingLink, e groups.Entry) (w waiter) {
	r, err := s.runnerOf(l.Link)
	if err != nil {
		return w
	}
	id, now := jsonSafe(e.Group), s.now()
	r.lock.Do(func() {
		var listed bool
		w, listed = r.waiters[id]
		if listed || len(r.waiters) < maxWaiters {
			w.kind, w.first, w.last = cmp.Or(e.Kind, w.kind), cmp.Or(w.first, now), now
			r.waiters[id] = w
		}
	})
	return w
}

// waitingRequest is the request of callWaiting. Occupied, unless it is nil, has the groups with members at the source.
type waitingRequest struct {
	Mirror   string
	Occupied map[string]bool
}

// waitingGroup is a held group, with the age of its last request.
type waitingGroup struct {
	Group, Kind string
	Age         time.Duration
}

func (s *Service) serveWaiting(q *waitingRequest) (all []waitingGroup) {
	r, running := s.runners.Load().Get(ordered.String(q.Mirror))
	if !running {
		return nil
	}
	image := s.broker.Store.Catalog()
	r.lock.Do(func() {
		for _, id := range slices.Sorted(maps.Keys(r.waiters)) {
			w := r.waiters[id]
			age := s.now().Sub(w.last)
			if age > waiterMemory || image.HasDocument(releaseKey(q.Mirror, id)) {
				delete(r.waiters, id)
				continue
			}
			if q.Occupied != nil {
				w.occupied = q.Occupied[id]
				r.waiters[id] = w
			}
			all = append(all, waitingGroup{id, w.kind, age})
		}
	})
	return all
}

// gatherWaiting returns the groups that the reachable brokers hold, sorted.
func (s *Service) gatherWaiting(mirror string, occupied map[string]bool) []waitingGroup {
	ids := s.liveBrokers()
	reports := make([][]waitingGroup, len(ids))
	_ = s.tasks.Tasks().Each("mirror.waiting", len(ids), len(ids), func(i int) error {
		reports[i], _ = s.waiting.To(ids[i], &waitingRequest{mirror, occupied}, time.Second) // its groups stay held
		return nil
	})
	all := slices.Concat(reports...)
	slices.SortFunc(all, func(a, b waitingGroup) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Age, b.Age))
	})
	return slices.CompactFunc(all, func(a, b waitingGroup) bool { return a.Group == b.Group })
}
