package mirror

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/core"
)

// A broker reports at most maxRefusals refused topics, each for refusalMemory after its last request.
const (
	maxRefusals   = 100
	refusalMemory = time.Hour
)

// awaits reports whether the mirror would forward the writes to a topic that does not exist here.
func (l *rollingLink) awaits(image *catalog.Image, topic string) bool {
	_, exists := image.Topic(topic)
	return !exists && l.rolls() && l.selectsTopic(topic) && l.forwards(topic)
}

// CheckNewTopic refuses a topic that a rolling mirror awaits from its source. If a moved client created it here, its
// records would never reach the consumers there.
func (s *Service) CheckNewTopic(
	c *core.Request, image *catalog.Image, topic string, configs catalog.Configs,
) catalog.Result {
	for _, l := range s.rollingIn(image) {
		if !l.awaits(image, topic) {
			continue
		}
		if s.belongsToMoved(c, l, topic, configs) {
			if !s.existsAtSource(c, l, topic) {
				continue
			}
			why := fmt.Sprintf("Topic '%s' already exists at the source, and mirror %s will copy it.", topic, l.Name)
			return catalog.Result{Error: wire.ErrTopicAlreadyExists, Message: why}
		}
		if r, err := s.runnerOf(l.Link); err == nil {
			r.noteRefusal(topic)
		}
		why := fmt.Sprintf("Until its cutover, mirror %s takes topic '%s' from its source: %s.",
			l.Name, topic, adminapi.CreateAtSource(l.Name))
		return catalog.Result{Error: wire.ErrPolicyViolation, Message: why}
	}
	return catalog.Result{}
}

// belongsToMoved recognizes the topics of queues, Connect and Streams. These never run on both sides, and could not
// use a mirror: dead letters and transactions are not forwarded.
func (s *Service) belongsToMoved(c *core.Request, l *rollingLink, topic string, configs catalog.Configs) bool {
	deadLetters, _ := configs.Get(config.AcceptsDeadLetters)
	if deadLetters == "true" || isConnect(c.ClientID) {
		return true
	}
	stem, internal := cutStreamsSuffix(topic)
	if !internal {
		return false
	}
	var here followResponse
	c.Blocked(func() {
		// The coordinators that have responded are enough to find a group. The others matter only if none is found.
		survey := s.newSyncer(l.Link)
		var err error
		here, err = survey.askCoordinators(followRequest{Survey: true})
		if err != nil && survey.reload() == nil { // the release of any group changes the mirror's version
			here, _ = survey.askCoordinators(followRequest{Survey: true})
		}
	})
	return slices.ContainsFunc(here.Occupied, func(id string) bool { return strings.HasPrefix(stem, id+"-") })
}

// isConnect recognizes the default ids of the clients with which Kafka Connect creates topics.
func isConnect(clientID string) bool {
	prefixes := []string{"connector-producer-", "connector-adminclient-", "connector-dlq-"}
	task := slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(clientID, prefix) })
	return task || strings.HasSuffix(clientID, "-shared-admin")
}

// existsAtSource finds a topic that the next round will copy. An unreachable source must not stop an application that
// has moved, so that counts as no; a round reports a topic that both sides have.
func (s *Service) existsAtSource(c *core.Request, l *rollingLink, topic string) (exists bool) {
	client := s.client(s.tasks.Tasks(), l.Source)
	defer client.Close()
	client.Timeout = returnPatience
	c.Blocked(func() {
		at, err := client.Metadata([]string{topic})
		exists = err == nil && len(at.Topic(topic).Partitions) > 0
	})
	return exists
}

// cutStreamsSuffix returns APPLICATION-NAME for the name of an internal topic of Kafka Streams.
func cutStreamsSuffix(topic string) (stem string, found bool) {
	for _, suffix := range []string{"-changelog", "-repartition"} {
		if stem, found := strings.CutSuffix(topic, suffix); found {
			return stem, true
		}
	}
	stem, found = strings.CutSuffix(topic, "-topic") // those of foreign-key joins
	return stem, found && strings.Contains(strings.ToLower(stem), "-subscription-re")
}

func (r *runner) noteRefusal(topic string) {
	now := r.now()
	r.lock.Do(func() {
		maps.DeleteFunc(r.refused, func(_ string, at host.Instant) bool { return now.Sub(at) > refusalMemory })
		if _, listed := r.refused[topic]; listed || len(r.refused) < maxRefusals {
			r.refused[topic] = now
		}
	})
}

// refusedTopics returns the topics that this broker has recently refused, and would refuse again.
func (r *runner) refusedTopics(image *catalog.Image) (names []string) {
	now := r.now()
	for _, l := range r.rollingIn(image) {
		if l.Name != r.name {
			continue
		}
		r.lock.Do(func() {
			maps.DeleteFunc(r.refused, func(topic string, at host.Instant) bool {
				return now.Sub(at) > refusalMemory || !l.awaits(image, topic)
			})
			names = slices.Sorted(maps.Keys(r.refused))
		})
	}
	return names
}
