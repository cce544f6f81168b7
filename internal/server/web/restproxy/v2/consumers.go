package v2

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/rest"
	"millrace/internal/server/web/restproxy/consumer"
	"millrace/node/access"
)

// maxTopics limits a subscription, which an instance keeps in memory.
const maxTopics = 10_000

// set applies one setting of a new instance, and reports whether it is known and valid.
func (in *instance) set(config *consumer.Config, name, value string) bool {
	n, err := strconv.ParseInt(value, 10, 32)
	lower := strings.ToLower(value)
	switch name {
	case "name", "id":
		in.key.name = value
		return len(value) <= 255
	case "format":
		in.format = lower
		return knownFormat(lower)
	case "auto.offset.reset":
		config.Reset = cmp.Or(map[string]string{"smallest": "earliest", "largest": "latest"}[lower], lower)
		return config.Reset == "earliest" || config.Reset == "latest" || config.Reset == "none"
	case "auto.commit.enable", "enable.auto.commit":
		config.AutoCommit = lower == "true"
		return lower == "true" || lower == "false"
	case "isolation.level":
		config.ReadCommitted = lower == "read_committed"
		return config.ReadCommitted || lower == "read_uncommitted"
	case "fetch.min.bytes":
		config.MinBytes = int(n)
		return err == nil && n >= -1
	case "consumer.request.timeout.ms":
		in.timeout = time.Duration(n) * time.Millisecond
		return err == nil && n >= 0
	case "topic.metadata.refresh.interval.ms":
		config.MetadataAge = time.Duration(n) * time.Millisecond
		return err == nil && n >= 100 && config.MetadataAge <= time.Hour
	}
	return false
}

func (a *api) create(c call) (any, error) {
	group := c.PathValue("group")
	var settings map[string]json.RawMessage
	if err := rest.Require(c.user, access.Read, access.Group, group); err != nil {
		return nil, err
	}
	if err := rest.Read(c.Body, &settings, 42204); err != nil {
		return nil, err
	}
	in := &instance{key: key{user: c.user.Who().User(), group: group}, format: "binary", timeout: time.Second, groups: c.user.Who().Groups()}
	config := consumer.Config{Group: group, Reset: "latest", AutoCommit: true, MetadataAge: 5 * time.Second}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		var value string
		if json.Unmarshal(settings[name], &value) != nil {
			value = string(settings[name])
		}
		if !rest.IsNull(settings[name]) && !in.set(&config, name, value) {
			return nil, rest.Errorf(42204, "Invalid consumer configuration: unknown setting or invalid value: %.100s=%.100s", name, value)
		}
	}
	named, perUser := in.key.name != "", maxInstancesPerUser
	if !named {
		in.key.name = "rest-consumer-" + strings.ToLower(rand.Text())
	}
	if in.key.user == access.Anonymous { // stands for all clients
		perUser = maxInstances
	}
	in.Consumer = consumer.New(config)
	if err := a.instances.add(in, perUser, idleTimeout); err != nil {
		return nil, err
	}
	// Adding before asking means that of two concurrent creations at least one sees the other. A broker that is down prevents none.
	if named {
		if _, found, _ := a.locate(c, in.key); found {
			a.instances.remove(in)
			return nil, errExists(in.key)
		}
	}
	return map[string]string{"instance_id": in.key.name, "base_uri": endpoint.BaseURL(c.Request) + in.key.path()}, nil
}

func (a *api) destroy(_ call, in *instance) (any, error) {
	a.instances.remove(in)
	return nil, nil
}

func subscribe(c call, in *instance) (any, error) {
	var q struct {
		Topics  []string `json:"topics"`
		Pattern string   `json:"topic_pattern"`
	}
	switch err := rest.Read(c.Body, &q, 422); {
	case err != nil:
		return nil, err
	case len(q.Topics) > 0 && q.Pattern != "":
		return nil, consumer.ErrMixed()
	case q.Topics == nil && q.Pattern == "":
		return nil, rest.Errorf(422, "topics or topic_pattern is required")
	case len(q.Topics) > maxTopics || len(q.Pattern) > 1000:
		return nil, rest.Errorf(422, "a subscription may have at most %d topics, or a pattern of 1000 bytes", maxTopics)
	}
	for _, topic := range q.Topics {
		if err := checkTopic(c, topic); err != nil {
			return nil, err
		}
	}
	return nil, in.Subscribe(c.user, q.Topics, q.Pattern)
}

func checkTopic(c call, topic string) error {
	if topic == "" || len(topic) > 249 {
		return rest.Errorf(422, "a topic name must have 1 to 249 characters")
	}
	return rest.Require(c.user, access.Read, access.Topic, topic)
}

func getSubscription(c call, in *instance) (any, error) {
	topics, err := in.Subscription(c.Context(), c.user)
	return map[string]any{"topics": topics}, err
}

func unsubscribe(_ call, in *instance) (any, error) {
	in.Unsubscribe()
	return nil, nil
}

// readOffsets reads a list that is named offsets or partitions; Redpanda's clients commit with the second name.
func readOffsets(c call, needOffset bool) (offsets []consumer.Offset, partitions []rest.TopicPartition, err error) {
	type entry struct {
		Topic     string      `json:"topic"`
		Partition *number     `json:"partition"`
		Offset    json.Number `json:"offset"`
		Metadata  string      `json:"metadata"`
	}
	var q struct {
		Offsets    []entry `json:"offsets"`
		Partitions []entry `json:"partitions"`
	}
	if c.ContentLength > 1<<20 {
		return nil, nil, rest.Errorf(413, "a list of partitions may have at most 1 MiB")
	}
	if err := rest.Read(io.LimitReader(c.Body, 1<<20), &q, 422); err != nil {
		return nil, nil, err
	}
	for _, e := range append(q.Offsets, q.Partitions...) {
		if err := checkTopic(c, e.Topic); err != nil {
			return nil, nil, err
		}
		offset, err := e.Offset.Int64()
		if e.Partition == nil {
			return nil, nil, rest.Errorf(422, "an entry of topic %s has no partition", e.Topic)
		}
		p := rest.TopicPartition{Topic: e.Topic, Partition: int32(*e.Partition)}
		if needOffset && (err != nil || offset < -1 || offset == math.MaxInt64) {
			return nil, nil, rest.Errorf(422, "the offset of %v is missing or invalid", p)
		}
		offsets, partitions = append(offsets, consumer.Offset{TopicPartition: p, Offset: offset, Metadata: e.Metadata}), append(partitions, p)
	}
	return offsets, partitions, nil
}

func assign(c call, in *instance) (any, error) {
	_, partitions, err := readOffsets(c, false)
	if err != nil {
		return nil, err
	}
	return nil, in.Assign(c.user, partitions)
}

func getAssignments(_ call, in *instance) (any, error) {
	return map[string]any{"partitions": append([]rest.TopicPartition{}, in.Assignment()...)}, nil
}

func seek(c call, in *instance) (any, error) {
	list, _, err := readOffsets(c, true)
	if err != nil {
		return nil, err
	}
	offsets := map[rest.TopicPartition]int64{}
	for _, o := range list {
		offsets[o.TopicPartition] = o.Offset
		if o.Offset < 0 {
			return nil, rest.Errorf(422, "the offset of %v is negative", o.TopicPartition)
		}
	}
	return nil, in.Seek(c.user, offsets)
}

func seekTo(at int64) func(call, *instance) (any, error) {
	return func(c call, in *instance) (any, error) {
		_, partitions, err := readOffsets(c, false)
		if err != nil {
			return nil, err
		}
		return nil, in.SeekTo(c.Context(), c.user, partitions, at)
	}
}

func commit(c call, in *instance) (any, error) {
	offsets, _, err := readOffsets(c, true)
	if err != nil {
		return nil, err
	}
	for i := range offsets {
		offsets[i].Offset++ // the request names the last record that was processed
	}
	return nil, in.Commit(c.Context(), c.user, offsets)
}

func getCommitted(c call, in *instance) (any, error) {
	_, partitions, err := readOffsets(c, false)
	if err != nil {
		return nil, err
	}
	if len(partitions) == 0 {
		partitions = in.Assignment()
	}
	offsets, err := in.Committed(c.Context(), c.user, partitions)
	return map[string]any{"offsets": offsets}, err
}
