package clusteradmin

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// deleteTopics deletes topics and their data.
//
// Versions: 5 adds error messages; 6 accepts topic ids. With delete.topic.enable=false the error is TOPIC_DELETION_DISABLED, or
// INVALID_REQUEST before version 3. A tagged field carries a DeletedTopicsRequest instead of topics.
func (s *Service) deleteTopics(c *core.Request, q *wire.DeleteTopicsRequest) wire.Message {
	b := s.broker
	wanted := q.Topics
	for i := range q.TopicNames {
		wanted = append(wanted, wire.DeleteTopicsRequestDeleteTopicState{Name: &q.TopicNames[i]})
	}
	a := wire.NewDeleteTopicsResponse()
	if len(q.MillraceDeleted) > 0 && len(wanted) == 0 {
		a.MillraceDeleted = s.serveDeletedTopics(c, q)
		return a
	}
	deadline := c.ChangeDeadline(q.TimeoutMs)
	image, failed := c.LinearizableCatalog(deadline)
	if failed.Error != wire.ErrNone {
		image = b.Store.Catalog() // only for validating the request
	}
	double := duplicateTopics(c, image, wanted)
	var changes []core.CatalogChange
	var positions []int // of the changes in the response
	for i := range wanted {
		t := &wanted[i]
		r := wire.NewDeleteTopicsResponseDeletableTopicResult()
		r.Name, r.TopicId = t.Name, t.TopicId
		switch {
		case double[i].again:
			continue
		case !b.Layers(image).Bool("delete.topic.enable") && c.Version < 3:
			r.ErrorCode = wire.ErrInvalidRequest
		case !b.Layers(image).Bool("delete.topic.enable"):
			r.ErrorCode = wire.ErrTopicDeletionDisabled
		case t.Name != nil && !t.TopicId.IsZero():
			r.ErrorCode, r.ErrorMessage = wire.ErrInvalidRequest, core.NullString("You may not specify both topic name and topic id.")
		case t.Name == nil && t.TopicId.IsZero():
			r.ErrorCode, r.ErrorMessage = wire.ErrInvalidRequest, core.NullString("Neither topic name nor id were specified.")
		case double[i].why != "":
			r.ErrorCode, r.ErrorMessage, r.TopicId = wire.ErrInvalidRequest, core.NullString(double[i].why), double[i].id
		case rejectUnauthorizedDelete(c, image, t, &r):
		case failed.Error != wire.ErrNone:
			r.ErrorCode, r.ErrorMessage = failed.Error, core.NullString(failed.Message)
		default:
			if change, refused := s.admitDelete(c, image, t); refused.Error != wire.ErrNone {
				describeDeleted(refused, &r)
			} else {
				changes, positions = append(changes, change), append(positions, len(a.Responses))
			}
		}
		a.Responses = append(a.Responses, r)
	}
	for i, result := range c.ChangeCatalogAll(changes, deadline) {
		describeDeleted(result, &a.Responses[positions[i]])
	}
	return a
}

// duplicateTopic marks a topic that a request names more than once. It appears once in the response.
type duplicateTopic struct {
	why   string
	id    wire.UUID
	again bool
}

// duplicateTopics finds repeated names, repeated ids, and topics given once by name and once by id. The last are reported under
// the name.
func duplicateTopics(c *core.Request, image *catalog.Image, wanted []wire.DeleteTopicsRequestDeleteTopicState) []duplicateTopic {
	names := make(map[string]int)
	ids := make(map[wire.UUID]int)
	for i := range wanted {
		if t := &wanted[i]; t.Name != nil && t.TopicId.IsZero() {
			names[*t.Name]++
		} else if t.Name == nil {
			ids[t.TopicId]++
		}
	}
	double := make([]duplicateTopic, len(wanted))
	seen := make(map[string]bool)
	for i := range wanted {
		t, d := &wanted[i], &double[i]
		switch {
		case (t.Name == nil && t.TopicId.IsZero()) || (t.Name != nil && !t.TopicId.IsZero()):
			continue // rejected anyway
		case t.Name == nil && ids[t.TopicId] > 1:
			d.why, d.id = "Duplicate topic id.", t.TopicId
		case t.Name == nil:
			topic, ok := image.TopicByID(t.TopicId)
			d.again = ok && names[topic.Name] > 0 && c.Allowed(core.OnTopic(access.Describe, topic.Name))
			continue
		case names[*t.Name] > 1:
			d.why = "Duplicate topic name."
		default:
			if topic, ok := image.Topic(*t.Name); ok && ids[wire.UUID(topic.ID)] > 0 && c.Allowed(core.OnTopic(access.Describe, topic.Name)) {
				d.why, d.id = "The provided topic name maps to an ID that was already supplied.", wire.UUID(topic.ID)
			}
			continue
		}
		key := t.TopicId.String() + core.StringValue(t.Name)
		d.again, seen[key] = seen[key], true
	}
	return double
}

// wantedTopic returns the topic to delete, or nil.
func wantedTopic(image *catalog.Image, t *wire.DeleteTopicsRequestDeleteTopicState) *catalog.Topic {
	topic, _ := image.TopicByID(t.TopicId)
	if t.Name != nil {
		topic, _ = image.Topic(*t.Name)
	}
	return topic
}

// toDeleteTopic returns the permissions of which any one allows deleting a topic.
func toDeleteTopic(name string) []core.Permission {
	return []core.Permission{core.OnCluster(access.Delete), core.OnTopic(access.Delete, name)}
}

// rejectUnauthorizedDelete rejects a client that may not delete a topic. Without DESCRIBE, the response reveals neither its
// existence nor its name.
func rejectUnauthorizedDelete(c *core.Request, image *catalog.Image, t *wire.DeleteTopicsRequestDeleteTopicState, r *wire.DeleteTopicsResponseDeletableTopicResult) bool {
	name := core.TopicName(wantedTopic(image, t), core.StringValue(t.Name))
	if name == "" || c.Authorized(toDeleteTopic(name)...) { // an empty name means an unknown id
		return false
	}
	r.ErrorCode, r.ErrorMessage = wire.ErrTopicAuthorizationFailed, core.AuthorizationMessage(wire.ErrTopicAuthorizationFailed)
	if t.Name == nil && c.Allowed(core.OnTopic(access.Describe, name)) {
		r.Name = &name
	}
	return true
}

const notHostedID = "This server does not host this topic ID."

// admitDelete returns the change that deletes a topic and charges the client's quota, or returns why it is refused.
func (s *Service) admitDelete(c *core.Request, image *catalog.Image, t *wire.DeleteTopicsRequestDeleteTopicState) (core.CatalogChange, catalog.Result) {
	command, topic := catalog.DeleteTopic{ID: catalog.ID(t.TopicId), Name: core.StringValue(t.Name)}, wantedTopic(image, t)
	if t.Name == nil && topic == nil { // there is no name to authorize
		return core.CatalogChange{}, catalog.Result{Error: wire.ErrUnknownTopicId}
	}
	if refused := checkOwnDeletion(topic); refused.Error != wire.ErrNone {
		return core.CatalogChange{}, refused
	}
	if current := wantedTopic(s.broker.Store.Catalog(), t); current != nil && !s.broker.Quotas.AdmitMutation(c, len(current.Partitions), 5) {
		return core.CatalogChange{}, catalog.Result{Error: wire.ErrThrottlingQuotaExceeded, Message: core.QuotaExceededMessage}
	}
	return core.CatalogChange{
		Command: s.withUndeleteWindow(image, topic, command), Any: toDeleteTopic(core.TopicName(topic, command.Name)),
	}, catalog.Result{}
}

// describeDeleted fills in the response for one topic.
func describeDeleted(result catalog.Result, r *wire.DeleteTopicsResponseDeletableTopicResult) {
	switch r.ErrorCode = result.Error; result.Error {
	case wire.ErrNone:
		r.Name, r.TopicId = &result.Topic.Name, wire.UUID(result.Topic.ID)
	case wire.ErrUnknownTopicOrPartition:
		r.ErrorMessage = core.NullString(core.NotHostedMessage)
	case wire.ErrUnknownTopicId:
		r.ErrorMessage = core.NullString(notHostedID)
	default:
		r.ErrorMessage = core.NullString(result.Message)
	}
}
