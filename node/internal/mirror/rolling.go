package mirror

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/internal/mirror/source"
)

// rollingLink is a rolling mirror with its compiled patterns, for the paths of client requests. It is immutable.
type rollingLink struct {
	*Link
	forwards, selectsTopic, selectsGroup func(name string) bool
}

// rollingLinks are the rolling mirrors in one version of the metadata's documents, including those that have ended.
type rollingLinks struct {
	documents ordered.Map[ordered.String, *catalog.Document]
	all       []*rollingLink
}

// rolls reports whether the mirror forwards writes and makes groups wait.
func (l *Link) rolls() bool { return l.Rolling != "" && !l.Ended }

// compile needs a mirror that validate has accepted.
func (l *Link) compile() *rollingLink {
	selects, _ := l.Selector()
	matches, _ := adminapi.NameFilter(l.Rolling, catalog.SchemasTopic)
	forwards := func(topic string) bool { return l.Rolling != "" && matches(topic) }
	return &rollingLink{Link: l, forwards: forwards, selectsTopic: selects, selectsGroup: l.groupFilter()}
}

// rollingIn returns the rolling mirrors of an image. A runner's Link will not do for a request, since it may be older
// than the topics that the request sees.
func (s *Service) rollingIn(image *catalog.Image) []*rollingLink {
	names := linkNames(image)
	if len(names) == 0 {
		return nil
	}
	if cached := s.rolling.Load(); cached.documents == image.Documents {
		return cached.all
	}
	next := &rollingLinks{documents: image.Documents}
	for _, name := range names {
		if l, _ := linkOf(image, name); l.Rolling != "" {
			next.all = append(next.all, l.compile())
		}
	}
	s.rolling.Store(next)
	return next.all
}

// rollingOf returns the rolling mirror that copies or has copied a topic, or nil.
func (s *Service) rollingOf(image *catalog.Image, topic catalog.ID) *rollingLink {
	x := image.ImportOf(topic)
	for _, l := range s.rollingIn(image) {
		if x.Kind == catalog.Mirrored && x.Mirror == l.Name {
			return l
		}
	}
	return nil
}

// configureRolling applies --rolling to a mirror that has its other settings.
func (s *Service) configureRolling(image *catalog.Image, l *Link, q *adminapi.MirrorDefineRequest) error {
	rolled := l.Rolling != ""
	if q.Rolling != nil && *q.Rolling != l.Rolling {
		if l.Rolling == "" {
			l.RollingSince = s.wall()
		}
		l.Rolling = *q.Rolling
	}
	if _, err := adminapi.CompileTopicPattern(l.Rolling); err != nil {
		return fmt.Errorf("--rolling: %w", err)
	}
	switch {
	case l.Attempt != nil:
		return fmt.Errorf("mirror %s is cutting over: try again in a few seconds", l.Name)
	case l.Rolling == "":
		return nil
	case l.Rate > 0:
		return errors.New("--rolling cannot be combined with --rate, because forwarded writes wait for the copy: " +
			"finish the first copy without --rolling, and then set it with --rate 0")
	case q.Failback, !rolled && !s.finishedFailback(image, l):
		return errors.New("--rolling cannot be combined with --failback until that has caught up: " +
			"run `millrace mirror status --wait` without it, and then set it with `millrace mirror alter`")
	case l.Rolling == catalog.SchemasTopic:
		return errors.New("writes to _schemas are never forwarded: keep the source's registry until the cutover")
	}
	return nil
}

// finishedFailback reports whether no topic of a failback awaits its truncation, which needs its groups to be stopped.
func (s *Service) finishedFailback(image *catalog.Image, l *Link) bool {
	if len(l.Failback) == 0 {
		return true
	}
	here := s.gather(l.Name)
	return !slices.ContainsFunc(l.Failback, func(id catalog.ID) bool {
		t, exists := image.TopicByID(id)
		if !exists || slices.Contains(l.FailedOver, t.Name) {
			return false
		}
		return slices.ContainsFunc(here.topic(t).Partitions, func(p PartitionStatus) bool { return !p.Matched })
	})
}

// checkWaiting refuses a definition that no longer holds a waiting group, unless it excludes that group on purpose.
func (s *syncer) checkWaiting(r *Report) error {
	selects := s.link.groupFilter()
	notExcluded, _ := adminapi.NameFilter("", s.link.options().ExcludeGroups) // validate has compiled it
	for _, w := range s.gatherWaiting(s.link.Name, nil) {
		switch {
		case !notExcluded(w.Group):
			r.Notes = append(r.Notes, fmt.Sprintf("group %q no longer waits, and may run on both sides", w.Group))
		case !s.link.rolls() || !selects(w.Group):
			return fmt.Errorf("group %q waits here, and would run on both sides: "+
				"move its members back to the source first, or name it in --exclude-groups", w.Group)
		}
	}
	return nil
}

// switchRolling returns the commands that accompany the beginning or the end of the holds. Groups that already read
// the mirror here are released, so that they keep running.
func (s *syncer) switchRolling(image *catalog.Image) ([]catalog.Command, error) {
	if s.link.Rolling == "" {
		return dropDocuments(image, s.link.Name, releasePrefix, startsPrefix), nil
	}
	if s.link.version == 0 {
		return nil, nil
	}
	here, err := s.askCoordinators(followRequest{Survey: true})
	return s.releaseCommands(image, here.Reading), err
}

// forwardingNotes returns what keeps a new definition from forwarding.
func (s *syncer) forwardingNotes(at *source.Cluster) []string {
	names := s.forwardedTopics(at)
	if len(names) == 0 {
		return []string{"--rolling matches none of the mirror's topics: groups wait, but no write is forwarded"}
	}
	var notes []string
	for _, f := range s.checkWritable(names) {
		notes = append(notes, f.Message+": "+strings.Join(f.Names, ", "))
	}
	return notes
}

func (s *syncer) forwardedTopics(at *source.Cluster) []string {
	forwards := s.link.compile().forwards
	return slices.DeleteFunc(s.wanted(at), func(name string) bool { return !forwards(name) })
}

// errOpenCluster refuses a write that would let a client bypass the source's security.
var errOpenCluster = errors.New("an open cluster never forwards to a secured one")

// mayForward fails unless this broker checks a client as far as the source would.
func (s *Service) mayForward(there source.Security, authenticated bool) error {
	switch {
	case there.Authenticates && !authenticated:
		return fmt.Errorf("%w: the source requires authentication, so clients need SASL or mTLS here", errOpenCluster)
	case there.Authorizes && s.broker.Rules == nil:
		return fmt.Errorf("%w: the source has authorization, so set authorizer.class.name here", errOpenCluster)
	}
	return nil
}
