package mirror

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/mirror/source"
)

// strictValues are the values of group configs that no other value here may replace unnoticed.
var strictValues = map[string]string{config.ShareOrder: "key", "share.isolation.level": "read_committed"}

// reportUnreadGroups gives a problem to each of some sorted topics that has a share group with unknown configs.
func (s *syncer) reportUnreadGroups(topics []string) {
	wanted := inSorted(topics)
	for _, g := range s.shares.sorted() {
		for _, topic := range g.Topics {
			if g.unread != nil && wanted(topic) && s.Topics[topic] == "" {
				s.setTopicProblem(topic, codeQueueUnknown, unreadText(g))
			}
		}
	}
}

// noteQueueLosses names what the mirrored share groups would lose in a failover.
func (s *syncer) noteQueueLosses(at *source.Cluster) {
	wanted := inSorted(s.wanted(at))
	for _, g := range s.shares.sorted() {
		if g.unread != nil {
			continue // reportUnreadGroups has it
		}
		for _, text := range s.queueLosses(g, wanted) {
			s.notef("%s", text)
		}
	}
}

func unreadText(g *shareGroup) string {
	return fmt.Sprintf("the configs of share group %q are unknown: %v", g.ID, g.unread)
}

// queueLosses describes how a share group would treat its jobs worse here than at the source. mirrored selects the
// topics that come with it.
func (s *syncer) queueLosses(g *shareGroup, mirrored func(topic string) bool) (texts []string) {
	if g.unread != nil {
		return []string{unreadText(g)}
	}
	image := s.settledImage()
	own, taken := image.Configs(catalog.ResourceGroup, g.ID), s.link.takeover(image).Settings
	values, needs := s.broker.Layers(image).Group(own), image.Level()
	var lacking []string
	for _, name := range slices.Sorted(maps.Keys(g.configs)) {
		value := g.configs[name]
		equal := config.GroupKey(name) != nil && values.String(name) == value
		chosenHere := values.Overrides(name) && strictValues[name] != value
		if !equal && !chosenHere && taken[groupSettingKey(g.ID, name)] == 0 {
			lacking = append(lacking, name+"="+value)
			needs = max(needs, config.Since(name))
		}
	}
	if len(lacking) > 0 {
		action := "set that with `millrace config alter group`"
		if needs > image.Level() {
			action = fmt.Sprintf("run `%s`", level.Finish)
		}
		texts = append(texts, fmt.Sprintf("share group %q has %s at the source, but not here: %s",
			g.ID, strings.Join(lacking, ", "), action))
	}
	if name := values.String(config.DeadLetterTopic); name != "" {
		if why := s.whyNoLetters(image, name, mirrored(name)); why != "" {
			texts = append(texts, fmt.Sprintf("share group %q cannot write to its dead letter topic %s here: %s",
				g.ID, name, why))
		}
	}
	return texts
}

// whyNoLetters returns why a topic would take no dead letters after a failover, or "".
func (s *syncer) whyNoLetters(image *catalog.Image, name string, mirrored bool) string {
	const prefixConfig = "errors.deadletterqueue.topic.name.prefix"
	const acceptLetters = "errors.deadletterqueue.group.enable=true"
	layers := s.broker.Layers(image)
	t, exists := image.Topic(name)
	switch prefix := layers.String(prefixConfig); {
	case !strings.HasPrefix(name, prefix):
		return fmt.Sprintf("the brokers have %s=%s", prefixConfig, prefix)
	case mirrored, !exists && layers.Bool("errors.deadletterqueue.auto.create.topics.enable"):
		return ""
	case !exists:
		return "it is excluded, or the source lacks or hides it; mirror it, or create it here with " +
			fmt.Sprintf("`millrace topic create %s --config %s`", name, acceptLetters)
	case image.Importing(t.ID) != nil || image.ImportOf(t.ID).Owner.Fenced:
		return "it is read-only; fail it over first"
	case !s.broker.TopicConfig(image, t).DeadLetters:
		return fmt.Sprintf("it lacks %[2]s; run `millrace config alter topic %[1]s --set %[2]s`", name, acceptLetters)
	}
	return ""
}
