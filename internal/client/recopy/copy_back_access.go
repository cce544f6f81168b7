package recopy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/node/catalog"
)

// accessCheck collects why the source would refuse a plan. None of its requests changes anything.
type accessCheck struct {
	broker *kgo.Broker
	// fenced are topics, and lacking are permissions.
	fenced, lacking []string
}

// checkAccess fails if the source would refuse the plan. After the fence here, neither side would take writes then.
func (b *copyBack) checkAccess(ctx context.Context) error {
	cluster, err := b.source.Admin.BrokerMetadata(ctx)
	if err != nil {
		return err
	}
	if len(cluster.Brokers) == 0 {
		return errors.New("the source lists no broker")
	}
	id := cluster.Brokers[0].NodeID
	x := &accessCheck{broker: b.source.Kafka.Broker(int(id))}
	if err := x.findFences(ctx, b.source, id, b.topics); err != nil {
		return fmt.Errorf("it is unknown whether the source is fenced: %w", err)
	}
	if err := x.checkPlan(ctx, b); err != nil {
		return fmt.Errorf("the permissions at the source cannot be checked: %w", err)
	}
	var reasons, remedies []string
	if len(x.fenced) > 0 {
		topics := strings.Join(x.fenced, ",")
		reasons = append(reasons, "the source is fenced for "+topics)
		remedies = append(remedies,
			fmt.Sprintf("run `millrace mirror unfence %s --topics %s`", b.mirror.Mirror.Name, topics))
	}
	if len(x.lacking) > 0 {
		reasons = append(reasons, "the user at the source lacks "+strings.Join(x.lacking, ", "))
		remedies = append(remedies, "grant these permissions or give another user with --source-config")
	}
	if len(reasons) == 0 {
		return nil
	}
	return refusef("nothing was changed: "+strings.Join(remedies, ", and "), "%s", strings.Join(reasons, "; "))
}

// findFences looks for both kinds of fence. Kafka's does not stop a super user, but would stop the applications. A user
// who may not read ACLs meets that one as a lack of WRITE.
func (x *accessCheck) findFences(ctx context.Context, source admin.Client, broker int32, topics []string) error {
	if len(topics) == 0 {
		return nil
	}
	history, err := source.SourceHistory(ctx, broker, &adminapi.MirrorHistoryRequest{Topics: topics})
	if err != nil {
		return err
	}
	q := &kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: new("User:*"), Host: new("*"),
		Operation: kmsg.ACLOperationWrite, PermissionType: kmsg.ACLPermissionTypeDeny,
	}
	denials, err := q.RequestWith(ctx, x.broker)
	if err != nil {
		return err
	}
	for _, topic := range topics {
		denies := func(r kmsg.DescribeACLsResponseResource) bool { return r.ResourceName == topic }
		if history.Topics[topic].Owner.Fenced || slices.ContainsFunc(denials.Resources, denies) {
			x.fenced = append(x.fenced, topic)
		}
	}
	return nil
}

func (x *accessCheck) checkPlan(ctx context.Context, b *copyBack) error {
	var groups, transactions, read, written []string
	for _, p := range b.partitions {
		transactions = append(transactions, p.id)
		groups = append(groups, p.groupID())
		written = append(written, p.Topic)
	}
	if slices.ContainsFunc(b.registry, func(c *schemaCopy) bool { return len(c.merge.Records) > 0 }) {
		written = append(written, catalog.SchemasTopic)
	}
	for _, m := range b.allMoves() {
		groups = append(groups, m.Group)
		read = append(read, m.Topic)
	}
	if err := x.checkTopics(ctx, distinct(slices.Concat(read, written)), written); err != nil {
		return err
	}
	// A broker authorizes these requests first, and then refuses their unknown member or producer.
	for _, id := range distinct(groups) {
		q := &kmsg.HeartbeatRequest{Group: id, Generation: -1, MemberID: adminapi.CopyBackPrefix + "check"}
		a, err := q.RequestWith(ctx, x.broker)
		if err != nil {
			return err
		}
		if a.ErrorCode == kerr.GroupAuthorizationFailed.Code {
			addOnce(&x.lacking, "READ on group %q", ownPattern(id))
		}
	}
	for _, id := range distinct(transactions) {
		q := &kmsg.AddOffsetsToTxnRequest{TransactionalID: id, ProducerID: -1, ProducerEpoch: -1, Group: id}
		a, err := q.RequestWith(ctx, x.broker)
		if err != nil {
			return err
		}
		if a.ErrorCode == kerr.TransactionalIDAuthorizationFailed.Code {
			addOnce(&x.lacking, "WRITE on transactional id %q", ownPattern(id))
		}
	}
	return nil
}

// checkTopics requires READ on topics, and WRITE on some of them. Kafka reports permissions from 2.3 on.
func (x *accessCheck) checkTopics(ctx context.Context, topics, written []string) error {
	q := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}, IncludeTopicAuthorizedOperations: true}
	for _, name := range topics {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	a, err := q.RequestWith(ctx, x.broker)
	if err != nil {
		return err
	}
	for _, t := range a.Topics {
		if t.Topic == nil {
			continue
		}
		hidden := t.ErrorCode == kerr.TopicAuthorizationFailed.Code
		lacks := func(operation kmsg.ACLOperation) bool {
			return hidden || (t.AuthorizedOperations > 0 && t.AuthorizedOperations&(1<<operation) == 0)
		}
		if lacks(kmsg.ACLOperationRead) {
			addOnce(&x.lacking, "READ on topic %s", *t.Topic)
		}
		needsWrite := slices.Contains(written, *t.Topic) && !slices.Contains(x.fenced, *t.Topic)
		if needsWrite && lacks(kmsg.ACLOperationWrite) {
			addOnce(&x.lacking, "WRITE on topic %s", *t.Topic)
		}
	}
	return nil
}

// ownPattern returns one pattern for all of the command's own ids.
func ownPattern(id string) string {
	if strings.HasPrefix(id, adminapi.CopyBackPrefix) {
		return adminapi.CopyBackPrefix + "*"
	}
	return id
}

func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
