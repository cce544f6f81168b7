package namespaces

import (
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// usageMaxAge is the age up to which a survey serves a report. It limits the surveys that clients can cause.
const usageMaxAge = time.Second

// usage serves adminapi.CallNamespaceUsage.
func (s *Service) usage(c *core.Request, q *adminapi.NamespaceUsageRequest) (*adminapi.NamespaceUsageReport, error) {
	// Each of these operations implies DESCRIBE on its topic, but not for the question whether any topic is allowed.
	implying := []access.Operation{access.Describe, access.Read, access.Write, access.Delete, access.Alter}
	if !slices.ContainsFunc(implying, func(o access.Operation) bool { return c.AllowedOnAny(o, access.Topic) }) {
		if code := c.Authorize(core.OnCluster(access.Describe)); code != wire.ErrNone {
			return nil, code
		}
	}
	var sizes *Sizes
	c.Blocked(func() { sizes = s.Sizes(usageMaxAge) })
	// The time precedes the image, so that a use during the wait cannot lengthen the time without one.
	now := s.broker.Store.AgreedWall()
	image, read := c.LinearizableCatalog(c.Now().Add(s.broker.ReadIndexTimeout()))
	r := &adminapi.NamespaceUsageReport{
		Namespaces: []adminapi.NamespaceUsage{}, Topics: []adminapi.NamespaceTopic{}, Quotas: ownQuotas(c),
		Unconfirmed: read.Error != wire.ErrNone,
	}
	if r.Unconfirmed {
		image = s.broker.Store.Catalog()
	}
	hasTopics, shown := map[string]bool{}, map[string]bool{}
	for _, t := range image.Topics.All {
		u := topicUsage(image, t, sizes, now)
		selected := !catalog.OutsideNamespaces(t.Name) && (q.Prefix == "" || q.Prefix == u.Namespace)
		if !selected || !c.Allowed(core.OnTopic(access.Describe, t.Name)) {
			continue
		}
		if r.Unconfirmed {
			u.UnusedMs = 0
		}
		r.Topics, hasTopics[u.Namespace] = append(r.Topics, u), true
		shown[t.Name] = true
	}
	for _, h := range sizes.Holders {
		if shown[h.Topic] {
			r.Holders = append(r.Holders, c.Conceal(h))
		}
	}
	deleted := deletedBytes(image, sizes)
	for _, n := range image.Namespaces.All {
		if q.Prefix != "" && q.Prefix != n.Prefix {
			continue
		}
		// A team's ACL for the prefix shows it its namespace before that has a topic.
		if hasTopics[n.Prefix] || c.Allowed(core.OnCluster(access.Describe), core.OnTopic(access.Describe, n.Prefix)) {
			r.Namespaces = append(r.Namespaces, adminapi.NamespaceUsage{
				NamespaceStatus: s.status(c, image, n), StoredSize: sizes.Namespaces[n.Prefix].stored(),
				DeletedBytes: deleted[n.Prefix],
			})
		}
	}
	if q.Prefix != "" && len(r.Namespaces) == 0 {
		return nil, adminapi.Errorf(wire.ErrResourceNotFound,
			"there is no namespace with the prefix %.260q, or you may describe none of its topics", q.Prefix)
	}
	return r, nil
}

func (s Size) stored() adminapi.StoredSize {
	return adminapi.StoredSize{Bytes: s.Bytes, BytesIncomplete: s.Incomplete}
}

// deletedBytes returns, by prefix, what the deleted topics take of each budget.
func deletedBytes(image *catalog.Image, sizes *Sizes) map[string]int64 {
	bytes := map[string]int64{}
	for id, d := range image.Deleted.All {
		if n := image.NamespaceOf(d.Topic.Name); n != nil {
			bytes[n.Prefix] += sizes.Topics[id].Bytes
		}
	}
	return bytes
}

func topicUsage(image *catalog.Image, t *catalog.Topic, sizes *Sizes, now time.Time) adminapi.NamespaceTopic {
	use, _ := image.Uses.Get(t.ID)
	u := adminapi.NamespaceTopic{
		Topic: t.Name, Partitions: len(t.Partitions), StoredSize: sizes.Topics[t.ID].stored(),
		LastWrite: describeDay(use, use.Written), LastRead: describeDay(use, use.Read),
	}
	if n := image.NamespaceOf(t.Name); n != nil {
		u.Namespace, u.Owner = n.Prefix, n.Owner
	}
	if use.Since != 0 {
		u.CountedSince = time.UnixMilli(use.Since).UTC()
		// A use may have been at the very end of its day.
		endOfLastDay := (max(use.Written, use.Read) + 1).Start()
		from := slices.MaxFunc([]time.Time{u.CountedSince, endOfLastDay}, time.Time.Compare)
		u.UnusedMs = max(now.Sub(from).Milliseconds(), 0)
	}
	return u
}

func describeDay(use catalog.Use, day catalog.Day) string {
	switch {
	case day != 0:
		return day.Start().Format(time.DateOnly)
	case use.FromCreation:
		return adminapi.UseNever
	}
	return adminapi.UseUnknown
}
