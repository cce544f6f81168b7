package apply

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/admin"
	"millrace/node/access"
)

// results has the error for each resource of a request, or nil.
type results map[ID]error

// errRaced means that the change was not made, since another client has changed the resource first. Reading back decides whether
// that is a failure.
var errRaced = errors.New("another client has changed it at the same time")

func racedIf(err error, codes ...error) error {
	if slices.ContainsFunc(codes, func(code error) bool { return errors.Is(err, code) }) {
		return errRaced
	}
	return err
}

func allSucceeded(changes []*Change) results {
	r := results{}
	for _, ch := range changes {
		r[ch.resource()] = nil
	}
	return r
}

// brokerTimeout leaves time for the response of a broker that waits until its deadline.
func (c *Cluster) brokerTimeout() int32 { return int32(min(c.Timeout.Milliseconds()*3/4, 1<<30)) }

func (c *Cluster) createTopics(ctx context.Context, changes []*Change, validate bool) (results, error) {
	q := kmsg.NewPtrCreateTopicsRequest()
	q.ValidateOnly, q.TimeoutMillis = validate, c.brokerTimeout()
	byName := map[string]*Change{}
	for _, ch := range changes {
		t := kmsg.CreateTopicsRequestTopic{Topic: ch.Name, NumPartitions: cmp.Or(ch.item.partitions, -1), ReplicationFactor: int16(cmp.Or(ch.item.replicas, -1))}
		for _, config := range ch.item.configs {
			if !config.missing {
				t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: config.Key, Value: &config.value})
			}
		}
		q.Topics, byName[ch.Name] = append(q.Topics, t), ch
	}
	a, err := q.RequestWith(ctx, c.current())
	if err != nil {
		return nil, err
	}
	r := results{}
	for _, t := range a.Topics {
		if ch := byName[t.Topic]; ch != nil {
			r[ch.ID] = racedIf(responseError(t.ErrorCode, t.ErrorMessage), kerr.TopicAlreadyExists)
			ch.topicID = formatTopicID(t.TopicID)
		}
	}
	return r, nil
}

func (c *Cluster) addPartitions(ctx context.Context, changes []*Change, validate bool) (results, error) {
	q := kmsg.NewPtrCreatePartitionsRequest()
	q.ValidateOnly, q.TimeoutMillis = validate, c.brokerTimeout()
	wanted := map[ID]int32{}
	for _, ch := range changes {
		q.Topics = append(q.Topics, kmsg.CreatePartitionsRequestTopic{Topic: ch.Name, Count: ch.item.partitions})
		wanted[ch.ID] = ch.item.partitions
	}
	a, err := q.RequestWith(ctx, c.current())
	if err != nil {
		return nil, err
	}
	r := results{}
	var refused []string
	for _, t := range a.Topics {
		r[ID{Kind: kindTopic, Name: t.Topic}] = responseError(t.ErrorCode, t.ErrorMessage)
		if t.ErrorCode == kerr.InvalidPartitions.Code {
			refused = append(refused, t.Topic)
		}
	}
	now := newState()
	if len(refused) > 0 { // the code is the same for too many partitions, and for a count that is reached already
		err = c.readTopics(ctx, now, refused)
	}
	for id, f := range now.items {
		if f.partitions == wanted[id] {
			r[id] = errRaced
		}
	}
	return r, err
}

// deleteTopics deletes by ID, and so never a topic that was created again since the plan.
func (c *Cluster) deleteTopics(ctx context.Context, changes []*Change, _ bool) (results, error) {
	q := kmsg.NewPtrDeleteTopicsRequest()
	q.TimeoutMillis = c.brokerTimeout()
	byTopicID := map[[16]byte]ID{}
	for _, ch := range changes {
		q.Topics = append(q.Topics, kmsg.DeleteTopicsRequestTopic{TopicID: ch.found.topicID})
		byTopicID[ch.found.topicID] = ch.ID
	}
	a, err := q.RequestWith(ctx, c.current())
	if err != nil {
		return nil, err
	}
	r := results{}
	for _, t := range a.Topics {
		r[byTopicID[t.TopicID]] = racedIf(responseError(t.ErrorCode, t.ErrorMessage), kerr.UnknownTopicID, kerr.UnknownTopicOrPartition)
	}
	return r, nil
}

func (c *Cluster) alterConfigs(ctx context.Context, changes []*Change, validate bool) (results, error) {
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.ValidateOnly = validate
	for _, group := range byResource(changes) {
		id := group[0].ID
		resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: configTypes[id.Kind], ResourceName: wireName(id)}
		for _, ch := range group {
			config := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: ch.Key, Op: kmsg.IncrementalAlterConfigOpDelete}
			if ch.item != nil {
				config.Op, config.Value = kmsg.IncrementalAlterConfigOpSet, &ch.item.value
			}
			if ch.item == nil || !ch.item.missing {
				resource.Configs = append(resource.Configs, config)
			}
		}
		q.Resources = append(q.Resources, resource)
	}
	a, err := q.RequestWith(ctx, c.Admin.Kafka)
	if err != nil {
		return nil, err
	}
	r := results{}
	for _, resource := range a.Resources {
		r[resourceID(resource.ResourceType, resource.ResourceName)] = responseError(resource.ErrorCode, resource.ErrorMessage)
	}
	return r, nil
}

func (c *Cluster) alterQuotas(ctx context.Context, changes []*Change, validate bool) (results, error) {
	q := kmsg.NewPtrAlterClientQuotasRequest()
	q.ValidateOnly = validate
	for _, group := range byResource(changes) {
		var e kmsg.AlterClientQuotasRequestEntry
		var entity []admin.QuotaEntity
		for _, ch := range group {
			op := kmsg.AlterClientQuotasRequestEntryOp{Key: ch.Key, Remove: ch.item == nil}
			if ch.found != nil { // to Kafka, another spelling of an address is another entity
				entity = ch.found.entity
			} else if entity == nil {
				entity = ch.item.entity
			}
			if !op.Remove {
				op.Value, _ = strconv.ParseFloat(ch.item.value, 64) // formatLimit wrote it
			}
			e.Ops = append(e.Ops, op)
		}
		for _, part := range entity {
			e.Entity = append(e.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: part.Type, Name: part.Name})
		}
		q.Entries = append(q.Entries, e)
	}
	a, err := q.RequestWith(ctx, c.Admin.Kafka)
	if err != nil {
		return nil, err
	}
	r := results{}
	for _, e := range a.Entries {
		var entity []admin.QuotaEntity
		for _, part := range e.Entity {
			entity = append(entity, admin.QuotaEntity{Type: part.Type, Name: part.Name})
		}
		r[ID{Kind: kindQuota, Name: quotaName(entity)}] = responseError(e.ErrorCode, e.ErrorMessage)
	}
	return r, nil
}

func (c *Cluster) createACLs(ctx context.Context, changes []*Change, _ bool) (results, error) {
	var entries []access.Entry
	for _, ch := range changes {
		entries = append(entries, ch.item.acl)
	}
	return allSucceeded(changes), c.Admin.CreateACLs(ctx, entries)
}

func (c *Cluster) deleteACLs(ctx context.Context, changes []*Change, _ bool) (results, error) {
	var filters []kmsg.DeleteACLsRequestFilter
	for _, ch := range changes {
		filters = append(filters, admin.ExactACLFilter(&ch.found.acl))
	}
	_, err := c.Admin.DeleteACLs(ctx, filters)
	return allSucceeded(changes), err
}

var scramNumbers = map[string]kadm.ScramMechanism{scramMechanisms[0]: kadm.ScramSha256, scramMechanisms[1]: kadm.ScramSha512}

// scramIterations is the default of Kafka's tools.
const scramIterations = 4096

// alterUsers sends a request for each mechanism, because Kafka accepts only one credential of a user in a request. A new password
// also goes to the mechanisms that the file omits, where the old one would stay valid.
func (c *Cluster) alterUsers(ctx context.Context, changes []*Change, _ bool) (results, error) {
	r := allSucceeded(changes)
	for _, mechanism := range scramMechanisms {
		var remove []kadm.DeleteSCRAM
		var set []kadm.UpsertSCRAM
		for _, ch := range changes {
			exists := ch.found != nil && slices.Contains(ch.found.mechanisms, mechanism)
			switch {
			case ch.item == nil && exists:
				remove = append(remove, kadm.DeleteSCRAM{User: ch.Name, Mechanism: scramNumbers[mechanism]})
			case ch.item != nil && (exists || slices.Contains(ch.item.mechanisms, mechanism)):
				set = append(set, kadm.UpsertSCRAM{User: ch.Name, Mechanism: scramNumbers[mechanism], Iterations: scramIterations, Password: ch.item.value})
			}
		}
		if len(remove)+len(set) == 0 {
			continue
		}
		altered, err := c.Admin.Admin.AlterUserSCRAMs(ctx, remove, set)
		if err != nil {
			return nil, err
		}
		for _, u := range altered {
			if u.Err != nil && !errors.Is(u.Err, kerr.ResourceNotFound) {
				r[ID{Kind: kindUser, Name: u.User}] = brokerError{u.Err, cmp.Or(u.ErrMessage, u.Err.Error())}
			}
		}
	}
	return r, nil
}

// registerSchemas takes a batch of one change.
func (c *Cluster) registerSchemas(ctx context.Context, changes []*Change, _ bool) (results, error) {
	return results{changes[0].resource(): c.sendSchema(ctx, changes[0])}, nil
}

// byResource groups changes by their resource, in the order of first appearance.
func byResource(changes []*Change) (groups [][]*Change) {
	index := map[ID]int{}
	for _, ch := range changes {
		i, seen := index[ch.resource()]
		if !seen {
			i = len(groups)
			index[ch.resource()] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], ch)
	}
	return groups
}
