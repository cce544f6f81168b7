package clusteradmin

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/topicname"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/store"
)

// withUndeleteWindow returns the command that deletes a topic, which is nil if it is unknown. The state of coordinators is never
// kept: they would not know of a restored one.
func (s *Service) withUndeleteWindow(image *catalog.Image, t *catalog.Topic, command catalog.DeleteTopic) catalog.Command {
	if t == nil { // it may be created before the command is applied
		t = &catalog.Topic{Name: command.Name}
	}
	window := s.broker.Layers(image).UndeleteWindowMs(t.Configs)
	awaitsTable := config.AwaitsTable(t.Configs)
	if (window == 0 && !awaitsTable) || catalog.IsInternal(t.Name) {
		return command
	}
	now := s.broker.Host.Clock.Wall().UnixMilli()
	return catalog.SoftDeleteTopic{DeleteTopic: command, At: now, Until: now + min(window, catalog.NoExpiry-max(now, 0))}
}

// serveDeletedTopics serves a DeleteTopics request that carries a DeletedTopicsRequest.
func (s *Service) serveDeletedTopics(c *core.Request, q *wire.DeleteTopicsRequest) []byte {
	var asked adminapi.DeletedTopicsRequest
	var out adminapi.DeletedTopicsResult
	var result catalog.Result
	switch err := json.Unmarshal(q.MillraceDeleted, &asked); {
	case err == nil && asked.Action == adminapi.ListDeleted:
		out.Topics = s.listDeleted(c)
	case err == nil && (asked.Action == adminapi.UndeleteDeleted || asked.Action == adminapi.PurgeDeleted):
		result = s.changeDeleted(c, asked, c.ChangeDeadline(q.TimeoutMs))
	default:
		result = catalog.Result{Error: wire.ErrInvalidRequest, Message: core.MalformedRequestMessage}
	}
	out.Code, out.Message = int16(result.Error), result.Message
	text, _ := json.Marshal(out)
	return text
}

func (s *Service) listDeleted(c *core.Request) []adminapi.DeletedTopic {
	var all []adminapi.DeletedTopic
	for id, d := range c.LatestCatalog().Deleted.All {
		if !c.Allowed(core.OnTopic(access.Describe, d.Topic.Name), core.OnCluster(access.Describe), core.OnCluster(access.Delete)) {
			continue
		}
		t := adminapi.DeletedTopic{
			Name: d.Topic.Name, ID: id.String(), Partitions: len(d.Topic.Partitions), DeletedAt: d.At, PurgeAt: d.Until,
			Bytes: s.broker.Store.StoredBytes(d.Topic),
		}
		if d.Until == catalog.NoExpiry {
			t.PurgeAt = -1
		}
		all = append(all, t)
	}
	slices.SortStableFunc(all, func(a, b adminapi.DeletedTopic) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.DeletedAt, b.DeletedAt))
	})
	return all
}

// changeDeleted restores or purges a deleted topic. A restored topic is usable when it returns, unless the deadline has passed.
func (s *Service) changeDeleted(c *core.Request, asked adminapi.DeletedTopicsRequest, deadline host.Instant) catalog.Result {
	id, err := catalog.ParseID(asked.ID)
	if err != nil {
		return catalog.Result{Error: wire.ErrInvalidRequest, Message: err.Error()}
	}
	image, failed := c.LinearizableCatalog(deadline)
	if failed.Error != wire.ErrNone {
		return failed
	}
	d, ok := image.Deleted.Get(id)
	if !ok {
		return catalog.Result{Error: wire.ErrUnknownTopicId, Message: fmt.Sprintf("There is no deleted topic with id %s.", id)}
	}
	deletion, was := catalog.Deletion{ID: id, Number: d.Number}, d.Topic.Name
	if asked.Action == adminapi.PurgeDeleted {
		return s.changeWithAll(c, catalog.PurgeTopic{Deletion: deletion}, deadline, toDeleteTopic(was))
	}
	name := cmp.Or(asked.Name, was)
	if why := topicname.Problem(name); why != "" {
		return catalog.Result{Error: wire.ErrInvalidTopicException, Message: why}
	}
	if catalog.IsInternal(name) || name == metadataTopic {
		return catalog.Result{Error: wire.ErrInvalidRequest, Message: "Creation of internal topic " + name + " is prohibited."}
	}
	restored := catalog.CreateTopic{Name: name, Partitions: int32(len(d.Topic.Partitions)), Configs: d.Topic.Configs}
	if refused := s.checkOwnCreation(image, restored); name != was && refused.Error != wire.ErrNone {
		return refused
	}
	if image.Importing(id) == nil && c.Allowed(core.ToCreateTopic(name)...) {
		if refused := s.CheckNewTopic(c, image, name, d.Topic.Configs); refused.Error != wire.ErrNone {
			return refused
		}
	}
	needs := [][]core.Permission{core.ToCreateTopic(name)}
	if name != was { // the records leave the ACLs of their name
		needs = append(needs, toDeleteTopic(was), []core.Permission{core.OnTopic(access.Read, was)})
	}
	result := s.changeWithAll(c, catalog.UndeleteTopic{Deletion: deletion, Name: name}, deadline, needs...)
	if result.Error == wire.ErrNone {
		c.Blocked(func() { s.broker.AwaitApplied(result.Index, min(deadline, c.Now().Add(core.ApplyTimeout))) })
	}
	return result
}

// changeWithAll is Request.ChangeCatalog for a command that needs one permission of each list.
func (s *Service) changeWithAll(c *core.Request, command catalog.Command, deadline host.Instant, needs ...[]core.Permission) catalog.Result {
	denied := catalog.Result{Error: wire.ErrTopicAuthorizationFailed, Message: "Authorization failed."}
	if slices.ContainsFunc(needs, func(any []core.Permission) bool { return !c.Authorized(any...) }) {
		return denied
	}
	var allowed func(*catalog.Image) bool
	if !c.Unrestricted() {
		allowed = func(image *catalog.Image) bool {
			return !slices.ContainsFunc(needs, func(any []core.Permission) bool { return !c.AllowedIn(image, any) })
		}
	}
	defer c.EndWait(c.BeginWait())
	before := s.broker.Store.Catalog()
	proposal := store.Proposal{Command: command, Allowed: allowed, Limit: s.broker.WithinLimits}
	result := s.broker.Store.ChangeAll([]store.Proposal{proposal}, deadline)[0]
	c.AuditCommand(before, command, result)
	if result.Error == catalog.AccessChanged {
		return denied
	}
	return result
}

// deletedMetrics report the deleted topics that still take disk space.
func (s *Service) deletedMetrics(*store.Overview) []core.Metric {
	image, bytes := s.broker.Store.Catalog(), int64(0)
	for _, d := range image.Deleted.All {
		bytes += s.broker.Store.StoredBytes(d.Topic)
	}
	return []core.Metric{
		core.GaugeMetric("millrace_deleted_topics", "Deleted topics in the cluster that can still be restored.", float64(image.Deleted.Len())),
		core.GaugeMetric("millrace_deleted_topics_bytes", "Size of the segments of those topics on this broker.", float64(bytes)),
	}
}
