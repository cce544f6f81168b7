package clusteradmin

import (
	"fmt"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
)

// createPartitions adds partitions to topics, or only validates that. It responds when they are usable.
func (s *Service) createPartitions(c *core.Request, q *wire.CreatePartitionsRequest) wire.Message {
	b := s.broker
	a := wire.NewCreatePartitionsResponse()
	mentions := make(map[string]int)
	for i := range q.Topics {
		mentions[q.Topics[i].Name]++
	}
	deadline := c.ChangeDeadline(q.TimeoutMs)
	validated, failed := c.LinearizableCatalog(deadline)
	order := s.groups.NewOrderGuard(c)
	var changes []core.CatalogChange
	var positions []int // of the changes in the response
	for i := range q.Topics {
		t := &q.Topics[i]
		r := wire.NewCreatePartitionsResponseTopicResult()
		r.Name = t.Name
		n := mentions[t.Name]
		switch {
		case n > 1:
			r.ErrorCode, r.ErrorMessage = wire.ErrInvalidRequest, core.NullString("Duplicate topic name.")
			mentions[t.Name] = -1
		case n < 0:
			continue // already rejected
		case !c.Authorized(core.OnTopic(access.Alter, t.Name)):
			r.ErrorCode = wire.ErrTopicAuthorizationFailed
		case failed.Error != wire.ErrNone:
			r.ErrorCode, r.ErrorMessage = failed.Error, core.NullString(failed.Message)
		default:
			image := validated
			if !q.ValidateOnly {
				image = b.Store.Catalog()
			}
			command := catalog.CreatePartitions{Name: t.Name, Count: t.Count}
			for j := range t.Assignments {
				command.Assignments = append(command.Assignments, t.Assignments[j].BrokerIds)
			}
			result := s.checkGrowth(image, command, t.Assignments != nil)
			if result.Error == wire.ErrNone {
				result = b.Store.Keeper.CheckNewPartitions(t.Name)
			}
			if result.Error == wire.ErrNone {
				result = order.Check(image, t.Name)
			}
			if result.Error == wire.ErrNone && !b.Quotas.AdmitMutation(c, int(command.Count)-partitionsOf(image, t.Name), 3) {
				result = catalog.Result{Error: wire.ErrThrottlingQuotaExceeded, Message: core.QuotaExceededMessage}
			}
			if q.ValidateOnly {
				validated = afterValidation(image, t.Name, command, result)
			} else if result.Error == wire.ErrNone {
				changes = append(changes, core.CatalogChange{Command: command, Any: []core.Permission{core.OnTopic(access.Alter, t.Name)}})
				positions = append(positions, len(a.Results))
			}
			r.ErrorCode, r.ErrorMessage = result.Error, core.NullString(result.Message)
		}
		a.Results = append(a.Results, r)
	}
	results := c.ChangeCatalogAll(changes, deadline)
	b.Topics.Await(c, results, deadline)
	for i, result := range results {
		r := &a.Results[positions[i]]
		r.ErrorCode, r.ErrorMessage = result.Error, core.NullString(result.Message)
	}
	return a
}

func partitionsOf(image *catalog.Image, name string) int {
	topic, ok := image.Topic(name)
	if !ok {
		return 0
	}
	return len(topic.Partitions)
}

// checkGrowth validates a command, with Kafka's messages where the catalog's differ.
func (s *Service) checkGrowth(image *catalog.Image, command catalog.CreatePartitions, assigned bool) catalog.Result {
	topic, ok := image.Topic(command.Name)
	if !ok {
		return catalog.Result{Error: wire.ErrUnknownTopicOrPartition}
	}
	if refused := checkOwnGrowth(topic, command.Count); refused.Error != wire.ErrNone {
		return refused
	}
	if why := image.ReadOnly(topic); why != "" {
		return catalog.Result{Error: wire.ErrPolicyViolation, Message: why}
	}
	if int(command.Count) == len(topic.Partitions) {
		return catalog.Result{Error: wire.ErrInvalidPartitions, Message: fmt.Sprintf("Topic already has %d partition(s).", command.Count)}
	}
	if int(command.Count) > len(topic.Partitions) && config.TableUpserts(topic.Configs) {
		return catalog.Result{Error: wire.ErrPolicyViolation, Message: "the topic has " + config.TableMode + "=upsert: keys would move to " +
			"other partitions, and their old rows would stay in the table; copy the records to a new topic with more partitions"}
	}
	if more := int(command.Count) - len(topic.Partitions); assigned && len(command.Assignments) == 0 && more > 0 {
		return catalog.Result{Error: wire.ErrInvalidReplicaAssignment,
			Message: fmt.Sprintf("Attempted to add %d additional partition(s), but only 0 assignment(s) were specified.", more)}
	}
	return s.broker.DryRun(image, command)
}
