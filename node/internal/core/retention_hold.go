package core

import (
	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/holdgrant"
)

// HasHold reports whether any share group has the config of a retention hold.
func HasHold(image *catalog.Image) bool {
	for _, r := range image.Resources.All {
		if _, set := r.Configs.Get(config.ShareRetentionHold); set && r.Type == catalog.ResourceGroup {
			return true
		}
	}
	return false
}

// ConfiguredHold returns the retention hold that a share group asks for, or 0.
func (s *Settings) ConfiguredHold(image *catalog.Image, group string) int64 {
	return s.Layers(image).Group(image.Configs(catalog.ResourceGroup, group)).Int(config.ShareRetentionHold)
}

// RetentionHold returns a share group's hold as it applies in a topic. Its Bytes are 0 if the group has none.
func (s *Settings) RetentionHold(image *catalog.Image, group string, t *catalog.Topic) adminapi.QueueHold {
	bytes := s.ConfiguredHold(image, group)
	h := adminapi.QueueHold{Group: group, Topic: t.Name, Bytes: bytes, Effective: bytes}
	if bytes == 0 {
		return h
	}
	if limit := s.TopicConfig(image, t).MaxHoldBytes; limit >= 0 {
		h.Effective, h.Capped = min(bytes, limit), limit < bytes
	} else if s.Rules != nil {
		h.Effective = holdgrant.Permitted(image, group, bytes, t.Name)
	}
	return h
}

// effectiveHold is store.Options.RetentionHold. A deleted topic counts too, since it may be restored.
func (s *Settings) effectiveHold(image *catalog.Image, group string, topic catalog.ID) int64 {
	t, stored := image.StoredTopic(topic)
	if !stored {
		return s.ConfiguredHold(image, group)
	}
	return s.RetentionHold(image, group, t).Effective
}
