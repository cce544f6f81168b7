package core

import (
	"strings"

	"millrace/net/wire"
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
