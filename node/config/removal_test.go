package config

import (
	"slices"
	"testing"
)

func TestEveryConfigDeclaresWhetherItRemovesRecords(t *testing.T) {
	fitting := map[Removal][]Kind{IfLowered: {Short, Int, Long}, IfDisabled: {Boolean}}
	for _, k := range slices.Concat(topicKeys, brokerKeys, groupKeys, metricsKeys) {
		if k.Removes == 0 {
			t.Errorf("%s: got no Removes, want Never, IfLowered, IfChanged or IfDisabled", k.Name)
		}
		if kinds, limited := fitting[k.Removes]; limited && !slices.Contains(kinds, k.Kind) {
			t.Errorf("%s removes records %v: got type %v, want one of %v", k.Name, k.Removes, k.Kind, kinds)
		}
	}
}

func TestRemovalBy(t *testing.T) {
	for _, c := range []struct {
		key           *Key
		before, after string
		want          bool
	}{
		{TopicKey("retention.ms"), "10", "9", true},
		{TopicKey("retention.ms"), "10", "10", false},
		{TopicKey("retention.ms"), "10", "-1", false},
		{TopicKey("retention.ms"), "-1", "10", true},
		{TopicKey("retention.ms"), UnknownValue, "10", true},
		{TopicKey("retention.ms"), UnknownValue, "-1", false},
		{TopicKey("retention.ms"), "10", UnknownValue, true},
		{BrokerKey("log.retention.hours"), "10", "9", true},
		{BrokerKey(brokerUndeleteWindow), "10", "0", true},
		{GroupKey(ShareRetentionHold), "10", "0", true},
		{TopicKey("cleanup.policy"), "delete,compact", "compact, delete", false},
		{TopicKey("cleanup.policy"), "compact", "delete", true},
		{TopicKey("remote.storage.enable"), "true", "false", true},
		{TopicKey("remote.storage.enable"), "false", "true", false},
		{TopicKey("remote.storage.enable"), "false", UnknownValue, false},
		{TopicKey("local.retention.ms"), "10", "9", false},
	} {
		if got := c.key.Removes.By(c.before, c.after); got != c.want {
			t.Errorf("%s from %s to %s: got %t, want %t", c.key.Name, c.before, c.after, got, c.want)
		}
	}
}
