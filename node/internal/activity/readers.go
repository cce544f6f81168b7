package activity

import (
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/core"
)

// mirrorsReturnWithin is how long a running mirror may take to fetch from a broker that has restarted.
const mirrorsReturnWithin = 2 * time.Minute

// readers serves adminapi.CallReaders.
func (s *Service) readers(c *core.Request, q *adminapi.ReadersRequest) (*adminapi.ReadersReport, error) {
	r := &adminapi.ReadersReport{Readers: map[string][]adminapi.Reader{}}
	image, ids := s.broker.Store.Catalog(), map[string]wire.UUID{}
	find := image.Topic
	if q.DeletedID != "" {
		id, err := catalog.ParseID(q.DeletedID)
		if err != nil {
			return nil, adminapi.Errorf(wire.ErrInvalidRequest, "deletedId: %v", err)
		}
		find = func(name string) (*catalog.Topic, bool) {
			t, stored := image.StoredTopic(id)
			return t, stored && t.Name == name
		}
	}
	var mirrors map[catalog.ID][]string
	mirrors, r.MirrorsOmitted = s.records.MirrorHosts(c.Arrived)
	seesHosts := c.Allowed(core.OnCluster(access.Describe))
	for _, name := range q.Topics {
		if !c.Allowed(core.OnTopic(access.Describe, name)) {
			r.Denied = append(r.Denied, name)
			continue
		}
		t, exists := find(name)
		if _, repeated := ids[name]; repeated || !exists {
			continue
		}
		ids[name] = wire.UUID(t.ID)
		if config.TableEnabled(t.Configs) {
			r.Readers[name] = append(r.Readers[name], adminapi.Reader{Kind: adminapi.ReaderTable, Name: name, Active: true, LagIncomplete: true})
		}
		if q.DeletedID != "" {
			continue
		}
		if len(mirrors[t.ID]) == 0 && s.mayMissMirrors(t, c.Arrived) {
			r.MirrorsUnseen = append(r.MirrorsUnseen, name)
		}
		slices.Sort(mirrors[t.ID])
		for _, address := range mirrors[t.ID] {
			if !seesHosts {
				address = ""
			}
			r.Readers[name] = append(r.Readers[name], adminapi.Reader{Kind: adminapi.ReaderMirror, Name: address, Active: true, LagIncomplete: true})
		}
	}
	s.groups.AddReaders(c, q, ids, r)
	return r, nil
}

// mayMissMirrors reports whether a broker that may have led a partition of the topic has lost its record of fetches, which is
// kept in memory. That covers a leader that has just taken over: its predecessor either remembers, or is down, or has restarted.
func (s *Service) mayMissMirrors(t *catalog.Topic, now host.Instant) bool {
	restarted := s.topicsAtStart[t.ID] && now.Sub(s.startedAt) < mirrorsReturnWithin
	for _, p := range t.Partitions {
		for _, id := range p.Replicas {
			if !s.broker.Cluster.Alive(id) || (restarted && id == s.broker.Config.NodeID) {
				return true
			}
		}
	}
	return false
}

// noteStart records what mayMissMirrors needs.
func (s *Service) noteStart() {
	s.startedAt, s.topicsAtStart = s.broker.Host.Clock.Now(), map[catalog.ID]bool{}
	for _, t := range s.broker.Store.Catalog().Topics.All {
		s.topicsAtStart[t.ID] = true
	}
}
