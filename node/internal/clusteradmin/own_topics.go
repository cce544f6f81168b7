package clusteradmin

// This file has the rules that keep clients from breaking the topics in which Millrace keeps its own state. The broker
// creates those topics, and mirrors and restores fill them, without passing these checks.

import (
	"fmt"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// refuseOwn returns the refusal of a change to an own topic.
func refuseOwn(topic, rule string) catalog.Result {
	message := fmt.Sprintf("Topic '%s' holds %s, so %s.", topic, adminapi.OwnTopicHolds(topic), rule)
	return catalog.Result{Error: wire.ErrPolicyViolation, Message: message}
}

// checkOwnCreation refuses an own topic that could not keep its state. Another registry, or a copy of one, may create
// _schemas as Millrace would.
func (s *Service) checkOwnCreation(image *catalog.Image, c catalog.CreateTopic) catalog.Result {
	if adminapi.OwnTopicHolds(c.Name) == "" {
		return checkOwnCollision(c.Name)
	}
	got, want := int64(c.Partitions), s.ownPartitions(image, c.Name)
	if len(c.Assignments) > 0 {
		got = int64(len(c.Assignments))
	}
	if got == want && onlyCompacts(c.Configs) {
		return catalog.Result{}
	}
	const rule = "it needs cleanup.policy=compact and a partition count of %d; Millrace creates it on first use"
	return refuseOwn(c.Name, fmt.Sprintf(rule, want))
}

// checkOwnCollision refuses a name that differs from an own topic's only in '.' and '_'. Such names exclude each other,
// so the own topic could never be created.
func checkOwnCollision(name string) catalog.Result {
	own := strings.ReplaceAll(name, ".", "_")
	if own == name || adminapi.OwnTopicHolds(own) == "" {
		return catalog.Result{}
	}
	message := fmt.Sprintf("Topic '%s' collides with the internal topic %s.", name, own)
	return catalog.Result{Error: wire.ErrInvalidTopicException, Message: message}
}

// ownPartitions returns the number of partitions that an own topic must have.
func (s *Service) ownPartitions(image *catalog.Image, topic string) int64 {
	switch topic {
	case core.OffsetsTopic:
		return s.broker.Layers(image).Int("offsets.topic.num.partitions")
	case core.TransactionsTopic:
		return s.broker.Layers(image).Int("transaction.state.log.num.partitions")
	}
	return 1
}

// onlyCompacts reports whether a topic's own configs exclude retention. A broker's default could change later.
func onlyCompacts(configs catalog.Configs) bool {
	policy, _ := configs.Get("cleanup.policy")
	return policy == "compact"
}

// checkOwnConfigs refuses a change of an own topic's cleanup policy to any other than compact. A topic that an earlier
// release has let go wrong takes other changes.
func checkOwnConfigs(topic string, before, after catalog.Configs) catalog.Result {
	was, wasSet := before.Get("cleanup.policy")
	is, isSet := after.Get("cleanup.policy")
	unchanged := is == was && isSet == wasSet
	if adminapi.OwnTopicHolds(topic) == "" || unchanged || onlyCompacts(after) {
		return catalog.Result{}
	}
	return refuseOwn(topic, "it must keep cleanup.policy=compact")
}

// checkOwnGrowth refuses new partitions of an own topic, whose readers find a key's state by the number of partitions.
func checkOwnGrowth(t *catalog.Topic, count int32) catalog.Result {
	if adminapi.OwnTopicHolds(t.Name) == "" || int(count) <= len(t.Partitions) {
		return catalog.Result{}
	}
	return refuseOwn(t.Name, "its number of partitions cannot change")
}

// checkOwnDeletion makes deletion protection the default of own topics. The topic is nil if it does not exist.
func checkOwnDeletion(t *catalog.Topic) catalog.Result {
	if t == nil || adminapi.OwnTopicHolds(t.Name) == "" {
		return catalog.Result{}
	}
	if protected, _ := t.Configs.Get(catalog.ProtectionConfig); protected == "false" {
		return catalog.Result{}
	}
	const rule = "it is protected from deletion; if that loss is intended, " +
		"first run `millrace config alter topic %s --set %s=false`"
	return refuseOwn(t.Name, fmt.Sprintf(rule, t.Name, catalog.ProtectionConfig))
}

// mayAutoCreate reports whether a Metadata request may create a topic. Of the own topics that holds only for _schemas,
// which a client may import; Topics.AutoCreate gives it the registry's configs.
func mayAutoCreate(name string) bool {
	if adminapi.OwnTopicHolds(name) != "" {
		return name == catalog.SchemasTopic
	}
	return checkOwnCollision(name).Error == wire.ErrNone
}
