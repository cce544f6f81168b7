package core

import (
	"fmt"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
)

// TopicDefaults returns the defaults by which the limits of namespaces judge a topic.
func (s *Settings) TopicDefaults(image *catalog.Image) catalog.TopicDefaults {
	c := s.TopicConfig(image, &catalog.Topic{})
	var policies []string
	if c.Compact {
		policies = append(policies, "compact")
	}
	if c.Delete {
		policies = append(policies, "delete")
	}
	return catalog.TopicDefaults{RetentionMs: c.RetentionMs, CleanupPolicy: strings.Join(policies, ",")}
}

// WithinLimits returns a client's command in the form that the limits of the image's namespaces apply to.
func (s *Settings) WithinLimits(image *catalog.Image, c catalog.Command) catalog.Command {
	if image.Namespaces.Len() == 0 {
		return c
	}
	return image.Limit(c, s.TopicDefaults(image))
}

// DryRun returns the result that a client's command would have in an image.
func (s *Settings) DryRun(image *catalog.Image, c catalog.Command) catalog.Result {
	_, result := catalog.Apply(image, image.Index+1, s.WithinLimits(image, c))
	return result
}

// refuseByLimits returns the policy's refusal of a new topic by the current metadata. Clients repeat an automatic
// creation many times a second, and each proposal would cost the controller quorum a durable write.
func (m *Topics) refuseByLimits(t catalog.CreateTopic) (_ catalog.Result, refused bool) {
	image := m.set.Catalog()
	if image.NamespaceOf(t.Name) == nil {
		return catalog.Result{}, false
	}
	result := m.settings.DryRun(image, t)
	return result, result.Error == wire.ErrPolicyViolation
}

// BudgetMessage is the message for the producers of a namespace that has used up its budget.
func BudgetMessage(n *catalog.Namespace) string {
	return fmt.Sprintf("%v has used up its budget of %s: writes resume when it frees space, or the budget is raised",
		n, human.Bytes(n.MaxBytes))
}

// BudgetRefusal returns why the producers of a topic are refused. It is empty if they are not.
func BudgetRefusal(image *catalog.Image, topic string) adminapi.BudgetRefusal {
	n := image.FullNamespaceOf(topic)
	if n == nil {
		return adminapi.BudgetRefusal{}
	}
	if t, exists := image.Topic(topic); exists && image.Importing(t.ID) != nil { // a mirror's source decides
		return adminapi.BudgetRefusal{}
	}
	return adminapi.BudgetRefusal{Prefix: n.Prefix, Message: BudgetMessage(n)}
}

// BudgetRefusal is the function of that name for this client's writes, except that it lets the commands pass that
// restore records. Any client can choose their transactional ids, so it must be one that could raise the budget anyway.
func (c *Request) BudgetRefusal(image *catalog.Image, topic string, transactionalID *string) adminapi.BudgetRefusal {
	refusal := BudgetRefusal(image, topic)
	if refusal.Message == "" {
		return refusal
	}
	id := StringValue(transactionalID)
	restores := strings.HasPrefix(id, adminapi.RestorePrefix) || strings.HasPrefix(id, adminapi.CopyBackPrefix)
	if restores && c.Allowed(OnCluster(access.Alter)) {
		return adminapi.BudgetRefusal{}
	}
	return refusal
}
