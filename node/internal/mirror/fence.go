package mirror

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

func auditFence(q *adminapi.MirrorFenceRequest) string {
	return fmt.Sprintf("mirror fence for cluster %.100q, lift=%t: %.1000s", q.Cluster, q.Lift, strings.Join(q.Topics, ","))
}

func (s *Service) fenceCommand(image *catalog.Image, t *catalog.Topic, q *adminapi.MirrorFenceRequest) catalog.Command {
	owner := image.ImportOf(t.ID).Owner
	owner.Cluster, owner.Since, owner.Fenced, owner.Attempt = q.Cluster, s.wall(), !q.Lift, q.Attempt
	if q.Lift {
		owner.Cluster = image.ClusterID
	}
	return catalog.SetOwner{Topic: t.ID, Owner: owner}
}

// serveFence runs at the source of a planned failover.
func (s *Service) serveFence(c *core.Request, q *adminapi.MirrorFenceRequest) (*struct{}, error) {
	defer c.EndWait(c.BeginWait())
	image, err := s.broker.Latest()
	if err != nil {
		return nil, err
	}
	var topics []*catalog.Topic
	for _, name := range q.Topics {
		t, ok := image.Topic(name)
		if !ok && q.Lift {
			continue
		} else if !ok || catalog.IsInternal(name) {
			return nil, fmt.Errorf("there is no topic %s to fence", core.Truncate(name))
		}
		switch x := image.ImportOf(t.ID); {
		case q.Lift && (!x.Owner.Fenced || x.Owner.Cluster != q.Cluster):
		case x.Active:
			return nil, adminapi.Errorf(wire.ErrUnsupportedVersion, "its topic %s is a mirror too", name)
		case x.Owner.Fenced && x.Owner.Cluster != q.Cluster:
			return nil, fmt.Errorf("topic %s has failed over to cluster %s already; see `millrace mirror unfence`", name, x.Owner.Cluster)
		default:
			topics = append(topics, t)
		}
	}
	return &struct{}{}, s.setFences(image, topics, q)
}

// setFences changes the metadata, and waits until every partition has committed the change.
func (s *Service) setFences(image *catalog.Image, topics []*catalog.Topic, q *adminapi.MirrorFenceRequest) error {
	var c catalog.Atomic
	for _, t := range topics {
		c.Commands = append(c.Commands, s.fenceCommand(image, t, q))
	}
	if err := s.broker.Change(c); err != nil {
		return err
	}
	for deadline := s.now().Add(8 * time.Second); s.now() < deadline && s.tasks.Tasks().Sleep(50*time.Millisecond); {
		logs, image := s.inspect(topics, ""), s.broker.Store.Catalog()
		if !slices.ContainsFunc(topics, func(t *catalog.Topic) bool {
			for index := range int32(len(t.Partitions)) {
				log := logs[partition.ID{Topic: t.ID, Index: index}]
				if log == nil || log.Import.Fenced == q.Lift || log.Import.Number != image.ImportOf(t.ID).Number {
					return true
				}
			}
			return false
		}) {
			return nil
		}
	}
	return errors.New("not every partition has confirmed the change of its fence")
}

func (s *Service) runUnfence(image *catalog.Image, q *adminapi.MirrorTopicsRequest, r *Report) error {
	selects, err := adminapi.NameFilter(q.Topics, "")
	if err != nil {
		return err
	}
	if q.Name == "" {
		var topics []*catalog.Topic
		for _, t := range image.Topics.All {
			if image.ImportOf(t.ID).Owner.Fenced && selects(t.Name) {
				topics = append(topics, t)
			}
		}
		r.Topics = len(topics)
		return s.setFences(image, topics, &adminapi.MirrorFenceRequest{Lift: true, Attempt: math.MaxUint64})
	}
	l, err := linkOf(image, q.Name)
	if err != nil {
		return err
	}
	var names []string
	for t := range topicsOf(image, l.Name) {
		if selects(t.Name) {
			names = append(names, t.Name)
		}
	}
	d := s.newSyncer(l)
	defer d.client.Close()
	if _, err := d.client.Metadata([]string{}); err != nil {
		return err
	}
	r.Topics = len(names)
	if err := d.askFence(names, true); !source.Unavailable(err) {
		return err
	}
	// An operator's ACL has the form of a fence. It is known by its copy, because older fences have no record.
	recorded, _ := l.recordedFences(image)
	taken := l.takeover(image).ACLs
	names = slices.DeleteFunc(names, func(name string) bool {
		e := source.Fence(name)
		wasCopied := slices.ContainsFunc(taken, func(a datedACL) bool { return a.Entry == e })
		_, isCopied := image.ACLs.Get(aclOf(l.Name, e).ID)
		foreign := recorded[name] == 0 && (wasCopied || isCopied)
		if foreign {
			r.Notes = append(r.Notes, fmt.Sprintf("the source's ACL that %v stays, because no failover has made it", e))
		}
		return foreign
	})
	r.Topics = len(names)
	return d.allowWrites(names)
}

func (s *syncer) askFence(topics []string, lift bool) error {
	q := &adminapi.MirrorFenceRequest{Topics: topics, Cluster: s.broker.Store.Catalog().ClusterID, Lift: lift, Attempt: s.link.version}
	_, err := adminapi.CallMirrorFence.Invoke(s.client.SendAdmin, q)
	return err
}

// fenceSource fences the selected topics as far as the request asks for that. It sets lift if it may have changed the source.
func (f *failover) fenceSource(names []string) error {
	if !triesFence(f.request, f.millrace) {
		return nil
	}
	if err := f.renewLink(); err != nil {
		return err
	}
	err := f.askFence(names, false)
	switch {
	case !source.Unavailable(err):
		f.result.Fenced = err == nil
		f.lift = func(names []string) error { return f.askFence(names, true) }
		return err
	case !f.request.Fence:
		f.result.Notes = append(f.result.Notes, "the source cannot be fenced: "+err.Error())
		return nil
	case f.millrace:
		return err
	}
	own, err := f.withoutFenceACL(names)
	if err != nil {
		return err
	}
	if err := f.recordFenceACLs(own); err != nil {
		return err
	}
	fenced := func(name string) bool { return !slices.Contains(own, name) }
	f.lift = func(names []string) error { return f.allowWrites(slices.DeleteFunc(names, fenced)) }
	f.result.Notes = append(f.result.Notes, "the source now denies WRITE on these topics, which does not stop its super users")
	if len(own) == 0 {
		return nil
	}
	return f.client.DenyWrites(own)
}

// withoutFenceACL returns those of some topics that no ACL of the source fences yet. It fails if one cannot be fenced.
func (f *failover) withoutFenceACL(names []string) (open []string, _ error) {
	entries, _, err := f.client.ACLs()
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if !f.lacksFenceACL(entries, name) {
			continue
		}
		if !hasACL(entries, name) {
			return nil, fmt.Errorf("topic %s has no ACLs there, so that a first one could lock out its readers", name)
		}
		open = append(open, name)
	}
	return open, nil
}

// lacksFenceACL reports whether a topic has yet to be fenced. A dead letter topic without ACLs is left as it is: the
// brokers write to it whatever its ACLs say, and only while its queue's workers run.
func (f *failover) lacksFenceACL(entries []access.Entry, topic string) bool {
	onlyLetters := f.shares.letters[topic] && !hasACL(entries, topic)
	return !onlyLetters && !hasFenceACL(entries, topic)
}

func hasACL(entries []access.Entry, topic string) bool {
	return slices.ContainsFunc(entries, func(e access.Entry) bool { return covers(e, []string{topic}) })
}

func hasFenceACL(entries []access.Entry, topic string) bool {
	return slices.Contains(entries, source.Fence(topic))
}

// renewLink gives the mirror a new version. That makes every round and failover fail that has begun before.
func (s *syncer) renewLink() error {
	result := s.broker.Store.Change(s.link.command(), s.now().Add(5*time.Second))
	if result.Error == wire.ErrNone {
		s.link.version = result.Index
	}
	return core.ResultError(result)
}

// liftFence ends the fence of an attempt that has failed, except on topics that have failed over nevertheless.
func (f *failover) liftFence(names []string) error {
	image, err := f.broker.Latest()
	if err != nil {
		return err
	}
	l, err := linkOf(image, f.link.Name)
	if err != nil {
		return err
	}
	f.link = l
	if err := f.renewLink(); err != nil {
		return err
	}
	return f.lift(slices.DeleteFunc(names, func(name string) bool { return f.mirrored(image, name) == nil }))
}
