package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/mirror/source"
)

const probeTimeout = 5 * time.Second

// configure gives the mirror the requested settings, and returns the source's metadata once every broker has reached it.
func (s *Service) configure(image *catalog.Image, l *Link, request *adminapi.MirrorDefineRequest) (*source.Cluster, error) {
	q := &request.Link
	if !slices.Equal(l.Source.Brokers, q.Source.Brokers) {
		l.Source.ClusterID = "" // a source that was restored elsewhere has a new id; each topic is still compared
	}
	l.Source.Brokers, l.Source.ConfigFile = q.Source.Brokers, q.Source.ConfigFile
	l.Topics, l.Exclude, l.Rate, l.SkipACLs = q.Topics, q.Exclude, q.Rate, q.SkipACLs
	l.Options = cmp.Or(request.Options, l.Options)
	if err := l.validate(); err != nil {
		return nil, err
	}
	if err := s.configureRolling(image, l, request); err != nil {
		return nil, err
	}
	client := s.client(s.tasks.Tasks(), l.Source)
	defer client.Close()
	client.Timeout = probeTimeout
	at, err := client.Metadata(nil)
	if err != nil {
		return nil, err
	}
	if at.ID == image.ClusterID {
		return nil, errors.New("the source has this cluster's own id: a cluster cannot mirror itself")
	}
	l.Source.ClusterID = at.ID
	_, err = s.probeBrokers(l, false)
	return at, err
}

// define creates or changes a mirror.
func (s *Service) define(image *catalog.Image, l *Link, q *adminapi.MirrorDefineRequest, r *Report) error {
	retention, rolled := l.options().RetentionMs, l.rolls()
	at, err := s.configure(image, l, q)
	if err != nil {
		return err
	}
	if q.FollowRetention {
		l.Follows = slices.Clone(l.Failback)
	}
	d := s.newSyncer(l)
	defer d.client.Close()
	d.readShareGroups(at)
	d.dryRun, r.Topics = q.DryRun, len(d.wanted(at))
	var commands []catalog.Command
	switch {
	case q.Failback:
		back := &failback{newPreview(d, image, at)}
		commands, err = back.plan(q)
		back.report(r)
	case l.version > 0 && (q.FollowRetention || l.options().RetentionMs != retention):
		p := newPreview(d, image, at)
		err = p.addRetention(activeTopics(image, l.Name))
		p.report(r)
	}
	if err != nil {
		return err
	}
	if l.rolls() {
		if _, err := s.probeBrokers(l, true); err != nil {
			return err
		}
		r.Notes = append(r.Notes, d.forwardingNotes(at)...)
	}
	if rolled {
		if err := d.checkWaiting(r); err != nil {
			return err
		}
	}
	if l.rolls() != rolled {
		releases, err := d.switchRolling(image)
		if err != nil {
			return err
		}
		commands = append(commands, releases...)
	}
	if err := d.change(append(commands, l.command())...); err != nil {
		return err
	}
	s.awaitApplied()
	return nil
}

// awaitApplied waits a little for the other brokers to have this one's metadata.
func (s *Service) awaitApplied() {
	s.broker.AwaitApplied(s.broker.Store.Catalog().Index, s.now().Add(core.ApplyTimeout))
}

// refuseCycle fails if the source still mirrors a selected topic from this cluster. Neither side would take writes, and this one
// would truncate what the other has not copied yet.
func refuseCycle(client *source.Client, cluster string, selects func(string) bool) error {
	r, err := adminapi.CallMirrorStatus.Invoke(client.SendAdmin, &adminapi.MirrorStatusRequest{})
	if adminapi.IsUnknown(err) {
		return nil // Kafka has no mirrors
	}
	if refusal, ok := errors.AsType[*adminapi.Error](err); ok {
		return source.Check(refusal.Code, "DESCRIBE on the cluster")
	}
	if err != nil {
		return err
	}
	for _, m := range r.Mirrors {
		for _, t := range m.Topics {
			if m.Mirror.Source.ClusterID == cluster && t.State != adminapi.MirrorFailedOver && len(t.Partitions) > 0 && selects(t.Topic) {
				return fmt.Errorf("the source still mirrors %s from this cluster: run `millrace mirror failover %s` there first, or leave the topic out", t.Topic, m.Mirror.Name)
			}
		}
	}
	return nil
}

// probeRequest is the request of callProbe. With Forwarding, the broker also checks that it may forward writes.
type probeRequest struct {
	source.Address
	Forwarding bool `json:",omitempty"`
}

// probeResponse has the rules of the broker's authorizer, if the request has Forwarding.
type probeResponse struct {
	core.Outcome
	Rules *access.Rules `json:",omitempty"`
}

// probeBrokers has every broker try the source. It returns what the rules of any of them allow, or nil without rules.
func (s *Service) probeBrokers(l *Link, forwarding bool) (rules *access.Rules, _ error) {
	for _, id := range s.liveBrokers() {
		r, err := s.probe.To(id, &probeRequest{l.Source, forwarding}, 4*probeTimeout)
		if err = cmp.Or(err, r.Err()); err != nil {
			return nil, fmt.Errorf("broker %d: %w", id, err)
		}
		if r.Rules != nil {
			rules = cmp.Or(rules, &access.Rules{})
			rules.SuperUsers = append(rules.SuperUsers, r.Rules.SuperUsers...)
			rules.Lenient = rules.Lenient || r.Rules.Lenient
		}
	}
	return rules, nil
}

func (s *Service) serveProbe(q *probeRequest) probeResponse {
	client := s.client(s.tasks.Tasks(), q.Address)
	defer client.Close()
	client.Timeout = probeTimeout
	_, err := client.Metadata([]string{})
	if err != nil || !q.Forwarding {
		return probeResponse{Outcome: core.OutcomeOf(err)}
	}
	there, err := client.Security()
	if err == nil {
		err = s.mayForward(there, s.broker.Authenticates())
	}
	return probeResponse{core.OutcomeOf(err), s.broker.Rules}
}

func (s *Service) delete(image *catalog.Image, l *Link, force bool, r *Report) error {
	for t := range image.StoredTopics {
		if l.copies(image, t.ID) && l.rolls() {
			return fmt.Errorf("mirror %s still copies topics, forwards writes and makes groups wait: "+
				"cut over with `millrace mirror failover %[1]s --planned` first", l.Name)
		}
		if l.copies(image, t.ID) {
			return fmt.Errorf("mirror %s still copies the topic %s: `millrace mirror failover %[1]s` makes its topics ordinary ones", l.Name, t.Name)
		}
	}
	d := s.newSyncer(l)
	defer d.client.Close()
	late := d.unfetched()
	if len(late) > 0 && !force {
		return fmt.Errorf("deleting mirror %s would end the alarm on late writes (%s): run `millrace mirror fetch-late %[1]s` "+
			"or fail back first, or add --force", l.Name, strings.Join(late, "; "))
	}
	r.Notes = slices.Concat(late, d.Notes)
	c := s.imports.End(nil)
	c.Mirror, c.Document = l.Name, catalog.SetDocument{Key: l.key(), Version: l.version}
	commands := append([]catalog.Command{c}, dropDocuments(image, l.Name, releasePrefix, startsPrefix, reportPrefix)...)
	for _, prefix := range []string{settingsPrefix, sharesPrefix, aclsPrefix, subscriptionsPrefix} {
		key := prefix + l.Name
		if version := image.Document(key, new(struct{})); version > 0 {
			commands = append(commands, catalog.SetDocument{Key: key, Version: version})
		}
	}
	return d.change(commands...)
}

// unfetched describes the late writes at the source now or, if that is unreachable, as they were seen last.
func (s *syncer) unfetched() (all []string) {
	s.client.Timeout = probeTimeout
	last := s.gather(s.link.Name).synced
	s.Late = last.Late
	s.watch()
	for _, id := range last.Readers {
		s.notef("%s", lateReaderText(s.link.Name, id))
	}
	for _, name := range slices.Sorted(maps.Keys(s.Late)) {
		if s.Late[name] > 0 {
			all = append(all, fmt.Sprintf("topic %s: only the source has %d offsets", name, s.Late[name]))
		}
	}
	return all
}
