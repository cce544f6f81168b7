package trial

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/base/ordered"
	"millrace/internal/base/sections"
	"millrace/node/catalog"
	"millrace/partition/remote"
	"millrace/sim/internal/checks"
)

// decisionPrecision is by how much the timestamp of a decision, in whole milliseconds, may precede its request.
const decisionPrecision = 10 * time.Millisecond

// sentDecision is a decision that a broker has tried to upload, whether or not the request succeeded.
type sentDecision struct {
	Prefixes []string
	Copies   []int32
	Replaced bool

	name string
	at   time.Duration
}

// hasPrefixOf reports whether the decision names an object by a prefix.
func (d sentDecision) hasPrefixOf(name string) bool {
	return slices.ContainsFunc(d.Prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

func (s *objectStore) noteDecision(name string, data []byte) {
	if !strings.HasPrefix(name, "deletions/") {
		return
	}
	d := sentDecision{name: name, at: s.t.world.Now()}
	text, _, _ := bytes.Cut(data, []byte("\n"))
	if err := json.Unmarshal(text, &d); err != nil {
		s.t.violate(checks.B7, "bucket: the decision %s is malformed: %w", name, err)
	}
	s.decisions = append(s.decisions, d)
}

// decided returns when the first decision that names an object was sent.
func (s *objectStore) decided(name string) (time.Duration, bool) {
	_, u, _, isPart := remote.ParseObject(name)
	isCopy := isPart && strings.HasPrefix(name, remote.Copies)
	for _, d := range s.decisions {
		if d.hasPrefixOf(name) || d.name == name || (isCopy && slices.Contains(d.Copies, u.Epoch)) {
			return d.at, true
		}
	}
	return 0, false
}

// checkDeletion fails the run unless a decision names the object, and its grace period is over (B7). The marker that hides
// a backup needs none: removing it lists the backup again, so its manifest must exist.
func (s *objectStore) checkDeletion(name string, by *broker) {
	if s.t.exempt(checks.ExemptFreedByOperator, s.freeing && !s.stranger(by)) {
		return
	}
	if number, isMarker := strings.CutPrefix(name, "deleted-backups/"); isMarker {
		if _, exists := s.objects.Get(ordered.String("backups/" + number)); exists {
			return
		}
	}
	at, ok := s.decided(name)
	if !ok {
		s.t.violate(checks.B7, "bucket: %s is deleted without a decision", name)
		return
	}
	waited := s.t.world.Now() - at
	early := waited < s.plan.Grace-decisionPrecision
	jumped := by.siteConfig == nil && s.t.graceDistorted()
	if !s.t.exempt(checks.ExemptEarlyDeletionByClock, early && jumped) && early {
		s.t.violate(checks.B7, "bucket: %s is deleted without its grace period, %v after the decision", name, waited)
	}
}

// wallClockJumped reports whether the wall clock of a broker of the main cluster has jumped so far.
func (t *trial) wallClockJumped() bool {
	fired := t.world.Fired()
	return fired["wall clock forward"]+fired["wall clock back"] > 0
}

// graceDistorted reports whether the main cluster's wall clocks can have mismeasured a grace period. Besides faults,
// a RestPlan sets them.
func (t *trial) graceDistorted() bool {
	setAhead := t.healed && t.plan.Rest != nil && t.plan.Rest.ClockAhead > 0
	return setAhead || t.wallClockJumped()
}

// appearedLate reports whether listings showed an object only after the decision to delete it. The deletion may then have
// missed it, and it stays as an orphan.
func (s *objectStore) appearedLate(name string, o *object) bool {
	at, ok := s.decided(name)
	return ok && o.listed > at
}

// pinned returns what the backup manifests in the bucket protect from deletion: the name prefixes of the tiered parts
// that they refer to, and the names of the objects that describe those parts' topics.
func (s *objectStore) pinned() map[string]bool {
	pins := map[string]bool{}
	for name, o := range s.under("backups/") {
		var m struct {
			Version int
			Topics  []struct {
				ID     [16]byte
				Stored []struct {
					Extents       []byte
					Start, Tiered int64
				}
			}
		}
		text, _, _ := bytes.Cut(o.data, []byte("\n"))
		if err := json.Unmarshal(text, &m); err != nil {
			s.t.violate(checks.B7, "bucket: the manifest %s is malformed: %w", name, err)
		}
		for _, t := range m.Topics {
			for index, p := range t.Stored {
				if m.Version == 1 && p.Tiered > p.Start { // it names no extents, so it protects all below an offset
					for part := range s.under(remote.Dir(remote.Topics, t.ID, int32(index))) {
						if dir, u, _, ok := remote.ParseObject(part); ok && u.Start < p.Tiered {
							pins[u.Prefix(dir)] = true
							pins[remote.TopicDir(remote.Topics, t.ID)+"topic"] = true
						}
					}
				}
				for _, e := range remote.DecodeList(&sections.Fields{Left: p.Extents}).All() {
					pins[e.Prefix(remote.Dir(remote.Topics, t.ID, int32(index)))] = true
					pins[remote.TopicDir(remote.Topics, t.ID)+"topic"] = true
				}
			}
		}
	}
	return pins
}

// leftover returns an error if an object under prefix should have been deleted (B3): it is not among the listed ones,
// no backup refers to it, and no exemption applies.
func (w *tieredStorage) leftover(image *catalog.Image, prefix string, listed map[string]bool) error {
	pins := w.store.pinned()
	var remaining []string
	for name := range w.store.under(prefix) {
		dir, u, _, _ := remote.ParseObject(name)
		if !listed[name] && !pins[name] && !pins[u.Prefix(dir)] {
			remaining = append(remaining, name)
		}
	}
	used := map[*checks.Exemption]bool{}
	for _, name := range remaining {
		e := w.orphanExemption(image, name)
		if e == nil {
			return fmt.Errorf("the orphan %s is left", name)
		}
		used[e] = true
	}
	for _, e := range checks.Exemptions() { // only the attempt that passes is counted
		if e.Check == checks.B3 {
			w.t.exempt(e, used[e])
		}
	}
	return nil
}

// orphanExemption returns the reason for which an object may stay although nothing needs it, or nil.
func (w *tieredStorage) orphanExemption(image *catalog.Image, name string) *checks.Exemption {
	s, fired := w.store, w.t.world.Fired()
	o, _ := s.objects.Get(ordered.String(name))
	_, inherited := w.inherited.Get(ordered.String(name))
	_, decided := s.decided(name)
	switch {
	case inherited:
		return checks.ExemptOrphanAfterRestore
	case awaitsPurge(image, name):
		return checks.ExemptObjectsBeforePurge
	case s.appearedLate(name, o):
		return checks.ExemptOrphanListedLate
	case decided && w.t.graceDistorted():
		return checks.ExemptLateDeletionByClock
	case fired["accepted loss of _schemas"]+fired["accepted loss under share groups"] > 0:
		return checks.ExemptOrphanAfterLoss
	case s.decidedAsReplaced(name) && w.t.hasUndeclaredLoss(image):
		return checks.ExemptReplacedWhileBrokerDown
	}
	return nil
}

// decidedAsReplaced reports whether a decision says that other uploads have the records of an object.
func (s *objectStore) decidedAsReplaced(name string) bool {
	return slices.ContainsFunc(s.decisions, func(d sentDecision) bool { return d.Replaced && d.hasPrefixOf(name) })
}

// hasUndeclaredLoss reports whether a registered broker is down for good, and its disk is not declared lost.
func (t *trial) hasUndeclaredLoss(image *catalog.Image) bool {
	return slices.ContainsFunc(t.brokers, func(b *broker) bool {
		registered, ok := image.Broker(int32(b.id))
		return ok && b.lost != "" && !image.DeclaredLost(registered.Directory)
	})
}

// awaitsPurge reports whether an object belongs to a topic that is deleted, but still stored.
func awaitsPurge(image *catalog.Image, name string) bool {
	for t := range image.StoredTopics {
		if strings.HasPrefix(name, remote.TopicDir(remote.Topics, t.ID)) {
			_, visible := image.TopicByID(t.ID)
			return !visible
		}
	}
	return false
}
