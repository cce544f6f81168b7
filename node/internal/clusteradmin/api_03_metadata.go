package clusteradmin

import (
	"math"
	"slices"
	"time"

	"millrace/internal/base/topicname"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// metadata returns the topics, their partitions and the brokers.
//
// Versions: 0 lists all topics for an empty list, later ones for null; 4 can disable auto-creation; 7 adds leader epochs; 8
// authorized operations; 10 topic ids in responses, 12 in requests.
//
// An auto-created topic is returned with its partitions at once, where Kafka returns UNKNOWN_TOPIC_OR_PARTITION and lets the
// client retry. An unknown topic may just have been created through another broker, so the controller is asked first. A
// standalone broker advertises the address that the client connected to, unless one is configured. For a partition without a
// quorum, a stand-in replica is named as the leader (core.StandIn).
func (s *Service) metadata(c *core.Request, q *wire.MetadataRequest) wire.Message {
	b := s.broker
	a := wire.NewMetadataResponse()
	image := b.Store.Catalog()
	d := metadataRun{service: s, broker: b, req: c, present: b.Cluster.LiveBrokers(image)}
	byID := false
	for i := range q.Topics {
		t := &q.Topics[i]
		if c.Version < 12 && (!t.TopicId.IsZero() || t.Name == nil) {
			return refuseMetadata(a, q)
		}
		byID = byID || !t.TopicId.IsZero()
	}
	if missing(c, image, q) {
		image = c.LatestCatalog()
		d.present = b.Cluster.LiveBrokers(image)
	}
	switch {
	case q.Topics == nil || (c.Version == 0 && len(q.Topics) == 0):
		a.Topics = d.allTopics(image)
	case byID:
		a.Topics = d.topicsByID(image, q)
	default:
		create := (q.AllowAutoTopicCreation || c.Version < 4) && b.Layers(image).Bool("auto.create.topics.enable")
		a.Topics = d.namedTopics(image, q, create)
	}
	if q.IncludeTopicAuthorizedOperations {
		for i := range a.Topics { // also of one that is not there, as in Kafka
			if t := &a.Topics[i]; t.ErrorCode != wire.ErrTopicAuthorizationFailed && t.ErrorCode != wire.ErrUnknownTopicId {
				t.TopicAuthorizedOperations = c.AuthorizedOperations(core.TopicOperations, access.Topic, core.StringValue(t.Name))
			}
		}
	}
	if d.offline && q.Topics != nil {
		c.NoteUnavailable()
	}
	c.HideUnreachableLeaders(image, a.Topics)
	a.ClusterId = core.NullString(image.ClusterID)
	s.addBrokers(c, image, a)
	if q.IncludeClusterAuthorizedOperations {
		a.ClusterAuthorizedOperations = c.AuthorizedClusterOperations()
	}
	return a
}

// addBrokers sets the brokers and the controller of a response. As in Kafka, fenced brokers are left out: clients would
// only try them in vain. The exception is in stopped_brokers.go.
func (s *Service) addBrokers(c *core.Request, image *catalog.Image, a *wire.MetadataResponse) {
	self := s.broker.Config.NodeID
	a.ControllerId = c.ControllerID(image)
	for _, e := range c.Endpoints(image) {
		if e.Fenced && e.NodeID != self {
			if !s.listsStopped(c, image, e.NodeID) {
				continue
			}
			if a.ControllerId == e.NodeID {
				a.ControllerId = self // every broker forwards changes
			}
		}
		a.Brokers = append(a.Brokers, wire.MetadataResponseBroker{NodeId: e.NodeID, Host: e.Host, Port: e.Port, Rack: core.NullString(e.Rack)})
	}
}

// allTopics describes every topic that the client may see.
//
// A partition that is being created or deleted has no leader for a moment. Kafka never shows that state, and KafkaJS fails the
// whole listing for it, so the listing waits, for core.LeaderWait in all.
func (d *metadataRun) allTopics(image *catalog.Image) []wire.MetadataResponseTopic {
	c, set := d.req, d.broker.Store
	deadline := c.Now().Add(core.LeaderWait)
	var list []wire.MetadataResponseTopic
	for _, t := range image.Topics.All {
		if !c.Allowed(core.OnTopic(access.Describe, t.Name)) {
			continue
		}
		described := d.topic(t)
		if slices.ContainsFunc(described.Partitions, expectsLeader) && c.Now() < deadline {
			c.Blocked(func() { set.AwaitTopic(t, deadline) })
			current, exists := set.Catalog().TopicByID(t.ID)
			if !exists || current.Name != t.Name {
				continue
			}
			described = d.topic(current)
			described.Partitions = described.Partitions[:len(t.Partitions)] // later ones were not awaited
		}
		list = append(list, described)
	}
	return list
}

// expectsLeader reports whether a partition has no leader although all of its replicas are alive.
func expectsLeader(p wire.MetadataResponsePartition) bool {
	return p.LeaderId < 0 && len(p.OfflineReplicas) == 0
}

// topicsByID describes each distinct topic id, and skips entries without one.
func (d *metadataRun) topicsByID(image *catalog.Image, q *wire.MetadataRequest) []wire.MetadataResponseTopic {
	var list []wire.MetadataResponseTopic
	seen := make(map[wire.UUID]bool, len(q.Topics))
	for i := range q.Topics {
		id := q.Topics[i].TopicId
		if id.IsZero() || seen[id] {
			continue
		}
		seen[id] = true
		if t, ok := image.TopicByID(id); ok && !d.req.Authorized(core.OnTopic(access.Describe, t.Name)) {
			list = append(list, missingTopic(nil, id, wire.ErrTopicAuthorizationFailed))
		} else if ok {
			list = append(list, d.topic(t))
		} else {
			list = append(list, missingTopic(nil, id, wire.ErrUnknownTopicId))
		}
	}
	return list
}

// namedTopics describes each distinct topic name, and auto-creates missing topics if that is allowed.
func (d *metadataRun) namedTopics(image *catalog.Image, q *wire.MetadataRequest, create bool) []wire.MetadataResponseTopic {
	b, c := d.broker, d.req
	list := make([]wire.MetadataResponseTopic, 0, len(q.Topics))
	seen := make(map[string]bool, len(q.Topics))
	var absent []int // positions in list
	for i := range q.Topics {
		if q.Topics[i].Name == nil {
			list = append(list, missingTopic(core.NullString(""), wire.UUID{}, wire.ErrInvalidRequest))
			continue
		}
		name := *q.Topics[i].Name
		if seen[name] {
			continue
		}
		seen[name] = true
		if !c.Authorized(core.OnTopic(access.Describe, name)) {
			denied := missingTopic(&name, wire.UUID{}, wire.ErrTopicAuthorizationFailed)
			denied.IsInternal = false
			list = append(list, denied)
			continue
		}
		t, ok := image.Topic(name)
		code := wire.ErrUnknownTopicOrPartition
		switch {
		case ok:
		case create && !c.Authorized(core.ToCreateTopic(name)...):
			code = wire.ErrTopicAuthorizationFailed
		case !topicname.Valid(name):
			code = wire.ErrInvalidTopicException
		case create && name == core.OffsetsTopic:
			code = notCreatedCode(d.service.groups.EnsureOffsetsTopic(c))
			t, ok = b.Store.Catalog().Topic(name)
		case catalog.IsInternal(name), !mayAutoCreate(name): // created by its own coordinator, or by apply
		case create && d.service.CheckNewTopic(c, image, name, nil).Error == wire.ErrNone:
			absent = append(absent, len(list))
		}
		if ok {
			list = append(list, d.topic(t))
		} else {
			list = append(list, missingTopic(&name, wire.UUID{}, code))
		}
	}
	if len(absent) > 0 {
		d.autoCreate(image, list, absent)
	}
	return list
}

// autoCreate creates the topics at some positions of a response, and describes them there.
func (d *metadataRun) autoCreate(image *catalog.Image, list []wire.MetadataResponseTopic, positions []int) {
	b, c := d.broker, d.req
	names := make([]string, len(positions))
	for i, at := range positions {
		names[i] = *list[at].Name
	}
	for i, result := range b.Topics.AutoCreate(c, image, names, c.Now().Add(5*time.Second)) {
		if result.Error == wire.ErrNone {
			b.Quotas.AdmitMutation(c, len(result.Topic.Partitions), math.MaxInt16) // clients do not know the error here
			list[positions[i]] = d.topic(result.Topic)
			continue
		}
		list[positions[i]].ErrorCode = notCreatedCode(result.Error)
		if result.Message != "" { // the response has no place for the reason
			d.service.warnings.Warn("a topic cannot be created automatically",
				"client", c.ClientID, "error", result.Message)
		}
	}
}

// notCreatedCode returns the error of a topic whose automatic creation has failed. Kafka responds before its controller
// decides, so clients know no other. After one that it does not know, KafkaJS fails its sends to all topics.
func notCreatedCode(cause wire.ErrorCode) wire.ErrorCode {
	if cause == wire.ErrTopicAuthorizationFailed {
		return cause
	}
	return wire.ErrUnknownTopicOrPartition
}

// missing reports whether the request names a topic that the image lacks.
func missing(c *core.Request, image *catalog.Image, q *wire.MetadataRequest) bool {
	return slices.ContainsFunc(q.Topics, func(t wire.MetadataRequestTopic) bool {
		ok := true
		if !t.TopicId.IsZero() {
			_, ok = image.TopicByID(t.TopicId)
		} else if t.Name != nil && topicname.Valid(*t.Name) {
			_, ok = image.Topic(*t.Name)
			ok = ok || !c.Allowed(core.OnTopic(access.Describe, *t.Name)) // neither the response nor its latency may reveal whether it exists
		}
		return !ok
	})
}

// metadataRun is the state of one Metadata request.
type metadataRun struct {
	service *Service
	broker  *core.Broker
	req     *core.Request
	present []int32
	// offline is set if a partition of the response has neither a leader nor a stand-in.
	offline bool
}

// topic describes one topic.
func (d *metadataRun) topic(t *catalog.Topic) wire.MetadataResponseTopic {
	a := wire.NewMetadataResponseTopic()
	a.Name, a.TopicId, a.IsInternal = &t.Name, wire.UUID(t.ID), catalog.IsInternal(t.Name)
	a.Partitions = make([]wire.MetadataResponsePartition, len(t.Partitions))
	for i := range t.Partitions {
		l := d.broker.Cluster.Leadership(d.present, t, i)
		if l.Leader < 0 {
			d.nameStandIn(&l, t, i)
		}
		d.offline = d.offline || l.Leader < 0
		p := &a.Partitions[i]
		p.SetDefaults()
		p.PartitionIndex, p.ErrorCode, p.LeaderId, p.LeaderEpoch = int32(i), l.Error, l.Leader, l.Epoch
		p.ReplicaNodes, p.IsrNodes, p.OfflineReplicas = l.Replicas, l.InSync, l.Offline
	}
	return a
}

// nameStandIn gives a partition without a leader its stand-in, if it has one.
func (d *metadataRun) nameStandIn(l *core.Leadership, t *catalog.Topic, index int) {
	node := core.StandIn(d.present, t.Partitions[index].Replicas)
	if node < 0 {
		return
	}
	// One of two replicas is about to take over. A client that is sent to the other would stay there for seconds.
	takesOver := len(l.Replicas) == 2 && slices.Contains(l.InSync, node) && d.broker.Cluster.HasQuorum()
	if !takesOver {
		if other := d.req.RedirectTarget(d.broker.Store.Catalog(), d.present, t.Partitions[index].Replicas); other >= 0 {
			node = other
		}
	}
	l.Leader, l.Epoch, l.InSync, l.Error = node, d.broker.Cluster.LastEpoch(t, index), nil, wire.ErrNone
}

func missingTopic(name *string, id wire.UUID, code wire.ErrorCode) wire.MetadataResponseTopic {
	a := wire.NewMetadataResponseTopic()
	a.Name, a.TopicId, a.ErrorCode = name, id, code
	a.IsInternal = name != nil && catalog.IsInternal(*name)
	return a
}

// refuseMetadata rejects a request that identifies topics in a way that its version does not support.
func refuseMetadata(a *wire.MetadataResponse, q *wire.MetadataRequest) wire.Message {
	for i := range q.Topics {
		t := &q.Topics[i]
		empty := ""
		if t.Name == nil {
			t.Name = &empty
		}
		a.Topics = append(a.Topics, missingTopic(t.Name, t.TopicId, wire.ErrInvalidRequest))
	}
	return a
}
