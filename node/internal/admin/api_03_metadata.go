package admin

import (
	"math"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// metadata answers which topics there are, where their partitions are, and which brokers.
//
// Versions: 0 lists all topics when none is named, from 1 on null means all; 4 may forbid auto-creation, before it is
// always allowed; 7 tells leader epochs; 8 the allowed operations; 10 names topics by id in answers, 12 in requests.
// A topic that is created on the way is answered with its partitions at once, where Kafka answers
// UNKNOWN_TOPIC_OR_PARTITION and lets the client ask again. A topic that is not known here may have been made a moment ago
// through another node, so the catalog's leader is asked before it is denied. A node that is alone in its cluster is
// announced by the address that the client's connection came to, unless one is configured. While nobody can lead a partition,
// a replica is named from which it can be read (leaderless.go).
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
	case q.Topics == nil || c.Version == 0 && len(q.Topics) == 0:
		for _, t := range image.Topics.All {
			if c.Allowed(core.OnTopic(access.Describe, t.Name)) {
				a.Topics = append(a.Topics, d.topic(t))
			}
		}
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
	for _, e := range c.Endpoints(image) {
		if e.Fenced && e.NodeID != b.Config.NodeID {
			continue // as in Kafka: clients would only try in vain
		}
		a.Brokers = append(a.Brokers, wire.MetadataResponseBroker{NodeId: e.NodeID, Host: e.Host, Port: e.Port, Rack: core.NullString(e.Rack)})
	}
	a.ClusterId, a.ControllerId = core.NullString(image.ClusterID), b.Cluster.ControllerID()
	if q.IncludeClusterAuthorizedOperations {
		a.ClusterAuthorizedOperations = c.AuthorizedClusterOperations()
	}
	return a
}

// topicsByID answers for topics by id, each once, and leaves out what has none.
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

// namedTopics answers for topics by name, each once, and creates what is missing if that is allowed.
func (d *metadataRun) namedTopics(image *catalog.Image, q *wire.MetadataRequest, create bool) []wire.MetadataResponseTopic {
	b, c := d.broker, d.req
	list := make([]wire.MetadataResponseTopic, 0, len(q.Topics))
	seen := make(map[string]bool, len(q.Topics))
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
		case core.TopicNameError(name) != "":
			code = wire.ErrInvalidTopicException
		case create && name == core.OffsetsTopic:
			code = d.service.groups.EnsureOffsetsTopic(c)
			t, ok = b.Store.Catalog().Topic(name)
		case catalog.IsInternal(name): // of a coordinator that is not here
		case create:
			result := b.Topics.AutoCreate(c, image, name, c.Now().Add(5*time.Second))
			if t, ok, code = result.Topic, result.Error == wire.ErrNone, result.Error; ok {
				b.Quotas.AdmitMutation(c, len(t.Partitions), math.MaxInt16) // clients do not know the error here
			}
		}
		if ok {
			list = append(list, d.topic(t))
		} else {
			list = append(list, missingTopic(&name, wire.UUID{}, code))
		}
	}
	return list
}

// missing says that the request names a topic that the image does not have.
func missing(c *core.Request, image *catalog.Image, q *wire.MetadataRequest) bool {
	return slices.ContainsFunc(q.Topics, func(t wire.MetadataRequestTopic) bool {
		ok := true
		if !t.TopicId.IsZero() {
			_, ok = image.TopicByID(t.TopicId)
		} else if t.Name != nil && core.TopicNameError(*t.Name) == "" {
			_, ok = image.Topic(*t.Name)
			ok = ok || !c.Allowed(core.OnTopic(access.Describe, *t.Name)) // who may not know gets the same answer either way, and as soon
		}
		return !ok
	})
}

// metadataRun is one request on its way.
type metadataRun struct {
	service *Service
	broker  *core.Broker
	req     *core.Request
	present []int32
	// offline says that a partition of the response has neither a leader nor a stand-in.
	offline bool
}

// topic is one topic of the answer.
func (d *metadataRun) topic(t *catalog.Topic) wire.MetadataResponseTopic {
	a := wire.NewMetadataResponseTopic()
	a.Name, a.TopicId, a.IsInternal = &t.Name, wire.UUID(t.ID), catalog.IsInternal(t.Name)
	a.Partitions = make([]wire.MetadataResponsePartition, len(t.Partitions))
	for i := range t.Partitions {
		l := d.broker.Cluster.Leadership(d.present, t, i)
		if node := core.StandIn(d.present, t.Partitions[i].Replicas); l.Leader < 0 && node >= 0 {
			if other := d.req.RedirectTarget(d.broker.Store.Catalog(), d.present, t.Partitions[i].Replicas); other >= 0 {
				node = other
			}
			l.Leader, l.Epoch, l.InSync, l.Error = node, d.broker.Cluster.LastEpoch(t, i), nil, wire.ErrNone
		}
		d.offline = d.offline || l.Leader < 0
		p := &a.Partitions[i]
		p.SetDefaults()
		p.PartitionIndex, p.ErrorCode, p.LeaderId, p.LeaderEpoch = int32(i), l.Error, l.Leader, l.Epoch
		p.ReplicaNodes, p.IsrNodes, p.OfflineReplicas = t.Partitions[i].Replicas, l.InSync, l.Offline
	}
	return a
}

func missingTopic(name *string, id wire.UUID, code wire.ErrorCode) wire.MetadataResponseTopic {
	a := wire.NewMetadataResponseTopic()
	a.Name, a.TopicId, a.ErrorCode = name, id, code
	a.IsInternal = name != nil && catalog.IsInternal(*name)
	return a
}

// refuseMetadata answers a request that names topics in a way that its version does not know.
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
