package namespaces

import (
	"encoding/json"
	"fmt"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

func auditDeclaration(q *adminapi.NamespaceDeclaration) string {
	if q.DryRun {
		return ""
	}
	text, _ := json.Marshal(q.Namespace) // a plain struct
	return fmt.Sprintf("declare the namespace %.700s", text)
}

func auditDeletion(q *adminapi.NamespaceDeletion) string {
	return fmt.Sprintf("delete the namespace %.260q", q.Prefix)
}

func (s *Service) declare(c *core.Request, q *adminapi.NamespaceDeclaration) (*adminapi.NamespaceStatus, error) {
	image, err := s.change(c, catalog.SetNamespace{Namespace: q.Namespace}, q.DryRun)
	if err != nil {
		return nil, err
	}
	n, _ := image.Namespace(q.Namespace.Prefix)
	return new(s.status(c, image, n)), nil
}

func (s *Service) delete(c *core.Request, q *adminapi.NamespaceDeletion) (*adminapi.NamespaceDeletion, error) {
	if _, err := s.change(c, catalog.DeleteNamespace{Prefix: q.Prefix}, false); err != nil {
		return nil, err
	}
	return q, nil
}

// change validates a command and, unless dryRun is set, commits it. It returns the image that the validation has made.
func (s *Service) change(c *core.Request, command catalog.Command, dryRun bool) (*catalog.Image, error) {
	deadline := c.ChangeDeadline(0)
	image, result := c.LinearizableCatalog(deadline)
	if result.Error != wire.ErrNone {
		return nil, core.ResultError(result)
	}
	image, result = catalog.Apply(image, image.Index+1, command)
	if result.Error != wire.ErrNone || dryRun {
		return image, core.ResultError(result)
	}
	defer c.EndWait(c.BeginWait())
	result = s.broker.Store.Change(command, deadline)
	if result.Error == wire.ErrNone { // the client's next request may go to another broker
		s.broker.AwaitApplied(result.Index, min(deadline, c.Now().Add(core.ApplyTimeout)))
	}
	return image, core.ResultError(result)
}

func (s *Service) list(c *core.Request, _ *struct{}) (*adminapi.NamespaceList, error) {
	image := c.LatestCatalog()
	b, defaults := s.broker, s.broker.TopicDefaults(image)
	list := &adminapi.NamespaceList{Namespaces: []adminapi.NamespaceStatus{}, Defaults: adminapi.TopicDefaults{
		Partitions:  int32(b.Layers(image).Int("num.partitions")),
		Replicas:    int32(b.ReplicationFactor(image, "default.replication.factor", false)),
		RetentionMs: defaults.RetentionMs, CleanupPolicy: defaults.CleanupPolicy,
	}}
	for _, n := range image.Namespaces.All {
		list.Namespaces = append(list.Namespaces, s.status(c, image, n))
	}
	return list, nil
}

// status describes a namespace of an image. It names only topics that the client may describe.
func (s *Service) status(c *core.Request, image *catalog.Image, n *catalog.Namespace) adminapi.NamespaceStatus {
	topics, state, defaults := image.TopicsIn(n), image.BudgetOf(n), s.broker.TopicDefaults(image)
	status := adminapi.NamespaceStatus{
		Namespace: *n, Topics: len(topics), Filling: state >= catalog.BudgetFilling, Full: state == catalog.BudgetFull,
		Partitions: image.PartitionsIn(n),
	}
	for _, t := range topics {
		if !c.Allowed(core.OnTopic(access.Describe, t.Name)) {
			continue
		}
		for _, why := range image.Violations(t, defaults) {
			status.Violations = append(status.Violations, adminapi.NamespaceViolation{Topic: t.Name, Message: why})
		}
	}
	if n.MaxPartitions > 0 && status.Partitions > n.MaxPartitions {
		why := fmt.Sprintf("%v allows at most %d partitions, but has %d", n, n.MaxPartitions, status.Partitions)
		why += image.DeletedPartitionsNote(n)
		status.Violations = append(status.Violations, adminapi.NamespaceViolation{Message: why})
	}
	return status
}
