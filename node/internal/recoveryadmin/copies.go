package recoveryadmin

import (
	"errors"
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/aside"
	"millrace/node/aside/copyread"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/recovery"
	"millrace/node/store"
)

// describe returns a copy's description with the present name of its topic, which an undelete may have changed.
func (s *Service) describe(kept *aside.Copy) adminapi.Copy {
	d := copyread.Describe(kept)
	d.Broker = s.broker.Config.NodeID
	if t, stored := s.broker.Store.Catalog().StoredTopic(kept.Log.ID.Topic); stored {
		d.Topic = t.Name
	}
	return d
}

// permission returns what an operation on a copy requires. No topic ACL can match an unknown name, so the records of
// such a copy are for those who can change ACLs.
func permission(to access.Operation, topic string) core.Permission {
	switch {
	case topic != "":
		return core.OnTopic(to, topic)
	case to == access.Describe:
		return core.OnCluster(access.Describe)
	}
	return core.OnCluster(access.Alter)
}

func (s *Service) listCopies(c *core.Request, _ *struct{}) (*adminapi.BrokerCopies, error) {
	// A broker that has just returned may not know yet that a partition has left it.
	image := c.LatestCatalog()
	r := &adminapi.BrokerCopies{Brokers: recovery.CopyHolders(image), AfterRecovery: recovery.HasOccurred(image)}
	var err error
	if r.Undecided, err = s.undecidedTopics(c, image); err != nil {
		return nil, err
	}
	for _, kept := range s.broker.Store.Keeper.AsideCopies() {
		if d := s.describe(kept); c.Allowed(permission(access.Describe, d.Topic)) {
			r.Copies = append(r.Copies, d)
		}
	}
	return r, nil
}

// undecidedTopics returns the topics that the client may describe, and of which this broker may yet list a copy.
func (s *Service) undecidedTopics(c *core.Request, image *catalog.Image) (topics []adminapi.UndecidedTopic, _ error) {
	defer c.EndWait(c.BeginWait())
	ids, err := s.broker.Store.UndecidedReplicas(image)
	seen := map[catalog.ID]bool{}
	for _, id := range ids {
		u := adminapi.UndecidedTopic{TopicID: catalog.ID(id.Topic).String()}
		if t, stored := image.StoredTopic(id.Topic); stored {
			u.Topic = t.Name
		}
		if !seen[id.Topic] && c.Allowed(permission(access.Describe, u.Topic)) {
			topics = append(topics, u)
		}
		seen[id.Topic] = true
	}
	return topics, err
}

// authorized returns the copy with an id, if the client may apply an operation to it.
func (s *Service) authorized(c *core.Request, to access.Operation, id string) (*aside.Copy, error) {
	all := s.broker.Store.Keeper.AsideCopies()
	i := slices.IndexFunc(all, func(kept *aside.Copy) bool { return kept.ID == id })
	if i < 0 {
		return nil, adminapi.Errorf(wire.ErrResourceNotFound, "broker %d has no copy %.40q", s.broker.Config.NodeID, id)
	}
	return all[i], c.Authorize(permission(to, s.describe(all[i]).Topic)).Err()
}

func (s *Service) copyParts(c *core.Request, q *adminapi.CopyRequest) (*adminapi.CopyParts, error) {
	kept, err := s.authorized(c, access.Read, q.ID)
	if err != nil {
		return nil, err
	}
	return copyread.Reader{Copy: kept}.Parts()
}

func (s *Service) readCopy(c *core.Request, q *adminapi.CopyReadRequest) (*adminapi.CopyPage, error) {
	kept, err := s.authorized(c, access.Read, q.ID)
	if err != nil {
		return nil, err
	}
	defer c.EndWait(c.BeginWait())
	r := copyread.Reader{Copy: kept, Disk: s.broker.Host.Disk}
	if s.buckets.Tier != nil {
		r.Bucket = s.buckets.Tier.Client
	}
	return r.Read(q)
}

func (s *Service) discardCopy(c *core.Request, q *adminapi.CopyRequest) (*struct{}, error) {
	kept, err := s.authorized(c, access.Delete, q.ID)
	if err != nil {
		return nil, err
	}
	defer c.EndWait(c.BeginWait())
	d := s.describe(kept)
	c.AuditChange(permission(access.Delete, d.Topic), fmt.Sprintf("discard the copy %s of %s", d.ID, d.Name()))
	if err := s.broker.Store.Keeper.Discard(d.ID); err != nil && !errors.Is(err, store.ErrNoCopy) {
		return nil, err
	}
	s.broker.Host.Log.Info("discarded a copy on request", "copy", d.ID, "partition", d.Name())
	return &struct{}{}, nil
}
