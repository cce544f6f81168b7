package core

import (
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/holdgrant"
)

// CopiesTopic returns a share group's dead letter topic if the group asks for copies of records in it, or "".
func (s *Settings) CopiesTopic(image *catalog.Image, group string) string {
	values := s.Layers(image).Group(image.Configs(catalog.ResourceGroup, group))
	if !values.Bool(config.DeadLetterCopies) {
		return ""
	}
	return values.String(config.DeadLetterTopic)
}

// CopiesDenied reports whether a share group asks for copies of a topic's records that nobody has permitted.
func (b *Broker) CopiesDenied(image *catalog.Image, group, topic string) bool {
	setter := holdgrant.CopiesSetter(image, group, topic)
	if setter == nil || b.CopiesTopic(image, group) == "" {
		return false
	}
	return !b.SetterMayCopy(setter, topic)
}

// SetterMayCopy reports whether the principal that has turned on copies in dead letters permits those of a topic.
func (b *Broker) SetterMayCopy(setter *access.Who, topic string) bool {
	if holdgrant.IsUnknown(setter) {
		return b.Rules == nil
	}
	return b.Allows(setter, OnTopic(access.Read, topic))
}

// CopiesOverBudget returns the namespace of a share group's dead letter topic if that is too full for copies of a
// topic's records, or nil. Records from within it are still copied: its producers are refused, which limits them.
func (s *Settings) CopiesOverBudget(image *catalog.Image, group, topic string) *catalog.Namespace {
	if !image.HasFullNamespace() {
		return nil
	}
	full := image.FullNamespaceOf(s.CopiesTopic(image, group))
	if full == image.NamespaceOf(topic) {
		return nil
	}
	return full
}
