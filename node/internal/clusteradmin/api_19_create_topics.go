package clusteradmin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"millrace/internal/base/ordered"
	"millrace/internal/base/topicname"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/core"
)

// createTopics creates topics, or only validates them. It responds when the partitions are usable, or at the deadline.
//
// Versions: 4 allows defaults for partitions and replication factor (older clients that send -1 get them too); 5 returns the
// created topic with its configs; 7 returns topic ids.
func (s *Service) createTopics(c *core.Request, q *wire.CreateTopicsRequest) wire.Message {
	a := wire.NewCreateTopicsResponse()
	var double []wire.CreateTopicsResponseCreatableTopicResult // last in the response
	mentions := make(map[string]int)
	for i := range q.Topics {
		mentions[q.Topics[i].Name]++
	}
	deadline := c.ChangeDeadline(q.TimeoutMs)
	image, failed := c.LinearizableCatalog(deadline)
	var commands []catalog.CreateTopic
	var requested []*wire.CreateTopicsRequestCreatableTopic
	var positions []int // of the commands in the response
	for i := range q.Topics {
		t := &q.Topics[i]
		r := wire.NewCreateTopicsResponseCreatableTopicResult()
		r.Name, r.NumPartitions, r.ReplicationFactor = t.Name, -1, -1
		r.Configs = []wire.CreateTopicsResponseCreatableTopicConfigs{}
		if n := mentions[t.Name]; n > 1 {
			r.ErrorCode, r.ErrorMessage = wire.ErrInvalidRequest, core.NullString("Duplicate topic name.")
			mentions[t.Name] = -1
			double = append(double, r)
			continue
		} else if n < 0 {
			continue // already rejected
		} else if failed.Error != wire.ErrNone {
			r.ErrorCode, r.ErrorMessage = failed.Error, core.NullString(failed.Message)
		} else if command, result := s.prepareCreate(c, image, t, q.ValidateOnly); result.Error != wire.ErrNone || q.ValidateOnly {
			s.describeCreated(c, image, t, result, &r)
			image = afterValidation(image, t.Name, command, result)
		} else {
			commands, requested, positions = append(commands, command), append(requested, t), append(positions, len(a.Topics))
		}
		a.Topics = append(a.Topics, r)
	}
	for i, result := range s.broker.Topics.CreateAll(c, commands, deadline) {
		s.describeCreated(c, image, requested[i], result, &a.Topics[positions[i]])
	}
	a.Topics = append(a.Topics, double...)
	return a
}

// prepareCreate authorizes and checks one topic. With validate, the result is the one that its creation would have.
func (s *Service) prepareCreate(c *core.Request, image *catalog.Image, t *wire.CreateTopicsRequestCreatableTopic, validate bool,
) (catalog.CreateTopic, catalog.Result) {
	if !c.Authorized(core.ToCreateTopic(t.Name)...) {
		return catalog.CreateTopic{}, catalog.Result{Error: wire.ErrTopicAuthorizationFailed, Message: "Authorization failed."}
	}
	command, result := s.admitCreate(c, image, t, 6)
	if result.Error == wire.ErrNone {
		result = s.CheckNewTopic(c, image, t.Name, command.Configs)
	}
	if result.Error == wire.ErrNone && validate {
		command.ID = s.broker.Topics.NewID()
		result = s.broker.DryRun(image, command)
	}
	return command, result
}

// afterValidation returns the image by which the next topic of a request is validated. The topics of a namespace share
// its limit on partitions, so they must also pass it together.
func afterValidation(image *catalog.Image, topic string, c catalog.Command, result catalog.Result) *catalog.Image {
	if result.Error == wire.ErrNone && image.NamespaceOf(topic) != nil {
		image, _ = catalog.Apply(image, image.Index+1, c)
	}
	return image
}

// describeCreated fills in the response for one topic.
func (s *Service) describeCreated(c *core.Request, image *catalog.Image, t *wire.CreateTopicsRequestCreatableTopic, result catalog.Result,
	r *wire.CreateTopicsResponseCreatableTopicResult,
) {
	r.ErrorCode, r.ErrorMessage = result.Error, core.NullString(result.Message)
	if r.ErrorCode != wire.ErrNone {
		return
	}
	b, topic := s.broker, result.Topic
	r.TopicId = wire.UUID(topic.ID)
	if !c.Allowed(core.OnTopic(access.DescribeConfigs, topic.Name)) {
		r.TopicConfigErrorCode = wire.ErrTopicAuthorizationFailed
		return
	}
	r.TopicId, r.NumPartitions = wire.UUID(topic.ID), int32(len(topic.Partitions))
	r.ReplicationFactor = int16(len(topic.Partitions[0].Replicas))
	asked := make(map[string]*string, len(t.Configs))
	for i := range t.Configs {
		asked[t.Configs[i].Name] = t.Configs[i].Value
	}
	for _, e := range b.Layers(image).DescribeTopic(topic.Configs, nil) {
		if value, ok := asked[e.Key.Name]; ok {
			e.Value = value // as requested, not in canonical form
		}
		r.Configs = append(r.Configs, wire.CreateTopicsResponseCreatableTopicConfigs{
			Name: e.Key.Name, Value: e.Value, ConfigSource: int8(e.Source),
		})
	}
}

// admitCreate is checkCreate, and charges the client's quota. Requests from version strictFrom on are rejected when it is exceeded.
func (s *Service) admitCreate(c *core.Request, image *catalog.Image, t *wire.CreateTopicsRequestCreatableTopic, strictFrom int16,
) (catalog.CreateTopic, catalog.Result) {
	command, refused := s.checkCreate(image, t)
	if refused.Error == wire.ErrNone {
		refused = admitTable(c, t.Name, nil, command.Configs)
	}
	if refused.Error == wire.ErrNone && !s.broker.Quotas.AdmitMutation(c, max(int(command.Partitions), len(command.Assignments)), strictFrom) {
		refused = catalog.Result{Error: wire.ErrThrottlingQuotaExceeded, Message: core.QuotaExceededMessage}
	}
	return command, refused
}

// createStreamsTopic is the groups.TopicCreator for the internal topics of streams groups.
func (s *Service) createStreamsTopic(c *core.Request, t *wire.CreateTopicsRequestCreatableTopic, deadline host.Instant) catalog.Result {
	command, refused := s.admitCreate(c, s.broker.Store.Catalog(), t, 0)
	if refused.Error != wire.ErrNone {
		return refused
	}
	return s.broker.Topics.Create(c, command, deadline)
}

// checkCreate converts a request to a command and validates it by Kafka's rules. Checks that depend on the committed state are
// left to the catalog.
func (s *Service) checkCreate(image *catalog.Image, t *wire.CreateTopicsRequestCreatableTopic) (catalog.CreateTopic, catalog.Result) {
	b := s.broker
	c := catalog.CreateTopic{Name: t.Name, Partitions: t.NumPartitions, Replication: t.ReplicationFactor}
	fail := func(code wire.ErrorCode, message string) (catalog.CreateTopic, catalog.Result) {
		return c, catalog.Result{Error: code, Message: message}
	}
	if why := topicname.Problem(t.Name); why != "" {
		return fail(wire.ErrInvalidTopicException, why)
	}
	if t.Name == metadataTopic {
		return fail(wire.ErrInvalidRequest, "Creation of internal topic "+t.Name+" is prohibited.")
	}
	if _, exists := image.Topic(t.Name); exists {
		return fail(wire.ErrTopicAlreadyExists, "Topic '"+t.Name+"' already exists.")
	}
	if len(t.Assignments) > 0 {
		switch {
		case t.ReplicationFactor != -1:
			return fail(wire.ErrInvalidRequest, "A manual partition assignment was specified, but replication factor was not set to -1.")
		case t.NumPartitions != -1:
			return fail(wire.ErrInvalidRequest, "A manual partition assignment was specified, but numPartitions was not set to -1.")
		}
		var why string
		if c.Assignments, why = assignments(t.Assignments); why != "" {
			return fail(wire.ErrInvalidReplicaAssignment, why)
		}
	}
	layers := b.Layers(image)
	switch {
	case c.Replication < -1 || c.Replication == 0:
		return fail(wire.ErrInvalidReplicationFactor, "Replication factor must be larger than 0, or -1 to use the default value.")
	case c.Partitions < -1 || c.Partitions == 0:
		return fail(wire.ErrInvalidPartitions, "Number of partitions was set to an invalid non-positive value.")
	}
	if c.Replication == -1 {
		c.Replication = b.ReplicationFactor(image, "default.replication.factor", false)
		c.Grows = len(c.Assignments) == 0 && b.ReplicationGrows("default.replication.factor")
	}
	if c.Partitions == -1 {
		c.Partitions = int32(layers.Int("num.partitions"))
	}
	configs, code, why := topicConfigs(t.Configs)
	for _, name := range configs.Names() {
		if code == wire.ErrNone {
			code, why = refuseNewerConfig(image, name)
		}
	}
	if code == wire.ErrNone {
		if err := s.checkTopic(image, nil, configs); err != nil {
			code, why = wire.ErrInvalidConfig, err.Error()
		}
	}
	if code != wire.ErrNone {
		return fail(code, why)
	}
	c.Configs = configs
	return c, s.checkOwnCreation(image, c)
}

// assignments puts a manual assignment in the order of partitions.
func assignments(list []wire.CreateTopicsRequestCreatableReplicaAssignment) ([][]int32, string) {
	replicas := make([][]int32, len(list))
	for i := range list {
		if len(list[i].BrokerIds) == 0 {
			return nil, noReplicas
		}
	}
	for i := range list {
		index := list[i].PartitionIndex
		switch {
		case index < 0 || int(index) >= len(list):
			return nil, "partitions should be a consecutive 0-based integer sequence"
		case replicas[index] != nil:
			return nil, fmt.Sprintf("Found multiple manual partition assignments for partition %d", index)
		}
		replicas[index] = list[i].BrokerIds
	}
	return replicas, ""
}

const noReplicas = "The manual partition assignment includes an empty replica list."

// topicConfigs validates the configs of a new topic. The last value of a duplicate wins.
func topicConfigs(list []wire.CreateTopicsRequestCreatableTopicConfig) (catalog.Configs, wire.ErrorCode, string) {
	var configs catalog.Configs
	for i := range list {
		name := list[i].Name
		k := config.TopicKey(name)
		switch {
		case k == nil:
			return nil, wire.ErrInvalidConfig, "Unknown topic config name: " + name
		case list[i].Value == nil:
			return nil, wire.ErrInvalidConfig, "Null value not supported for topic configs: " + name
		}
		value, err := k.Canonical(*list[i].Value)
		if err != nil {
			return nil, wire.ErrInvalidConfig, err.Error()
		}
		configs = slices.DeleteFunc(configs, func(c catalog.Config) bool { return c.Name == name })
		configs = append(configs, catalog.Config{Name: name, Value: value})
	}
	slices.SortFunc(configs, func(a, b catalog.Config) int { return ordered.String(a.Name).Compare(ordered.String(b.Name)) })
	return configs, wire.ErrNone, ""
}

// CreateTopic creates a topic on behalf of the embedding program. Zero partitions or replicas select the defaults.
func (s *Service) CreateTopic(name string, partitions int32, replicas int16, configs map[string]string) error {
	t := wire.NewCreateTopicsRequestCreatableTopic()
	t.Name, t.NumPartitions, t.ReplicationFactor = name, cmp.Or(partitions, -1), cmp.Or(replicas, -1)
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		value := configs[name]
		t.Configs = append(t.Configs, wire.CreateTopicsRequestCreatableTopicConfig{Name: name, Value: &value})
	}
	q := wire.NewCreateTopicsRequest()
	q.Topics = append(q.Topics, t)
	a := s.createTopics(s.broker.InternalRequest(), q).(*wire.CreateTopicsResponse)
	r := &a.Topics[0]
	if r.ErrorCode != wire.ErrNone && r.ErrorMessage != nil {
		return fmt.Errorf("%w (%s)", r.ErrorCode, *r.ErrorMessage)
	}
	return r.ErrorCode.Err()
}
