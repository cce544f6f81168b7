package core

import (
	"fmt"
	"strings"
	"time"

	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
)

// AuditCommand records a client's metadata change. before is an image from before the change. any are the permissions of which one
// allowed it; the default is the one that the line names.
func (c *Request) AuditCommand(before *catalog.Image, command catalog.Command, result catalog.Result, any ...Permission) {
	if c.Broker.auditor == nil || c.internal || result.Error != 0 {
		return
	}
	n, change := describeChange(before, requestedPart(command), result)
	if len(any) == 0 {
		any = []Permission{n}
	}
	c.auditChange(n, change, c.Broker.allowingGroup(before, c.Principal, any...))
}

// AuditChange records a change that a client made under a permission.
func (c *Request) AuditChange(n Permission, change string) {
	if c.Broker.auditor != nil && !c.internal {
		c.auditChange(n, change, c.Broker.allowingGroup(c.Broker.Store.Catalog(), c.Principal, n))
	}
}

func (c *Request) auditChange(n Permission, change, group string) {
	l := c.Broker.auditor.line(c, "changed", n)
	l.Change, l.Group = change, group
	c.Broker.auditor.lines.Put(l)
}

// requestedPart returns a change of configs without the records of permissions that go with it.
func requestedPart(command catalog.Command) catalog.Command {
	all, ok := command.(catalog.Atomic)
	if !ok || len(all.Commands) == 0 {
		return command
	}
	if set, ok := all.Commands[0].(catalog.SetConfigs); ok {
		return set
	}
	return command
}

// describeChange returns the permission that a command required and a description without secrets.
func describeChange(before *catalog.Image, command catalog.Command, result catalog.Result) (Permission, string) {
	switch command := command.(type) {
	case catalog.CreateTopic:
		return OnTopic(access.Create, command.Name), fmt.Sprintf("created with %d partitions", len(result.Topic.Partitions))
	case catalog.DeleteTopic:
		return OnTopic(access.Delete, result.Topic.Name), "deleted"
	case catalog.SoftDeleteTopic:
		return OnTopic(access.Delete, result.Topic.Name), fmt.Sprintf("deleted; can be restored with id %s", result.Topic.ID)
	case catalog.UndeleteTopic:
		return OnTopic(access.Create, command.Name), fmt.Sprintf("restored from the deleted topic with id %s", command.ID)
	case catalog.PurgeTopic:
		return OnTopic(access.Delete, result.Topic.Name), fmt.Sprintf("purged the deleted topic with id %s", command.ID)
	case catalog.CreatePartitions:
		return OnTopic(access.Alter, command.Name), fmt.Sprintf("grown to %d partitions", command.Count)
	case catalog.SetConfigs:
		return describeConfigs(before, command)
	case catalog.SetUser:
		return Permission{access.Alter, access.User, command.Name}, fmt.Sprintf("credentials: %d set, %d removed", len(command.Set), len(command.Remove))
	case catalog.SetToken:
		return describeTokenChange(command)
	case catalog.SetACLs:
		var all []string
		for _, added := range command.Add {
			all = append(all, "added: "+added.String())
		}
		for _, id := range command.Remove {
			if was, ok := before.ACLs.Get(id); ok {
				all = append(all, "removed: "+was.String())
			}
		}
		return OnCluster(access.Alter), strings.Join(all, "; ")
	case catalog.SetQuotas:
		var all []string
		for _, q := range command.Changes {
			value := fmt.Sprint(q.Rate)
			if q.Remove {
				value = "removed"
			}
			all = append(all, fmt.Sprintf("%v %s: %s", q.Entity, q.Key, value))
		}
		return OnCluster(access.AlterConfigs), strings.Join(all, "; ")
	case catalog.UnregisterBroker:
		return OnCluster(access.Alter), fmt.Sprintf("broker %d unregistered", command.Node)
	case catalog.LoseDirectory:
		return OnCluster(access.Alter), fmt.Sprintf("data directory %s of broker %d given up", command.Directory, command.Node)
	case catalog.FenceShard:
		return OnCluster(access.Alter), fmt.Sprintf("shard %d ends: %s", command.Shard, command.Reason)
	case catalog.MovePartitions:
		var all []string
		for _, m := range command.Moves {
			all = append(all, fmt.Sprintf("%s to brokers %v", PartitionName(before, m.ID), m.Replicas))
		}
		return OnCluster(access.Alter), "moved: " + fewOf(all)
	case catalog.CancelMoves:
		var all []string
		for _, id := range command.Partitions {
			all = append(all, PartitionName(before, id))
		}
		return OnCluster(access.Alter), "moves cancelled: " + fewOf(all)
	case catalog.SetDocument:
		id, _ := catalog.ReviewedTopic(command.Key)
		if t, stored := before.StoredTopic(id); stored {
			return OnTopic(access.AlterConfigs, t.Name), "retention and compaction resumed after a recovery"
		}
	case catalog.SetFeature:
		return OnCluster(access.Alter), fmt.Sprintf("feature %s at level %d", command.Name, command.Level)
	}
	return OnCluster(access.Alter), strings.TrimPrefix(fmt.Sprintf("%T", command), "catalog.")
}

// PartitionName formats a partition as topic-index.
func PartitionName(image *catalog.Image, id catalog.PartitionID) string {
	if t, ok := image.StoredTopic(id.Topic); ok {
		return fmt.Sprintf("%s-%d", image.Label(t), id.Index)
	}
	return fmt.Sprintf("%s-%d", id.Topic, id.Index)
}

// fewOf joins the first elements of a list and counts the rest.
func fewOf(all []string) string {
	const most = 20
	if more := len(all) - most; more > 0 {
		return fmt.Sprintf("%s; and %d more", strings.Join(all[:most], "; "), more)
	}
	return strings.Join(all, "; ")
}

// describeTokenChange describes a change of a delegation token. The token's id is not secret.
func describeTokenChange(command catalog.SetToken) (Permission, string) {
	t := &command.Token
	ends := time.UnixMilli(t.Expires).UTC().Format(time.RFC3339)
	switch {
	case command.New:
		return Permission{access.CreateTokens, access.User, t.Owner}, fmt.Sprintf("delegation token %s made, until %s", t.ID, ends)
	case command.Remove:
		return Permission{access.Delete, access.DelegationToken, t.ID}, "delegation token of " + t.Owner + " removed"
	}
	return Permission{access.Alter, access.DelegationToken, t.ID}, "delegation token of " + t.Owner + " ends " + ends
}

// describeConfigs lists old and new values, except for configs that are sensitive or unknown.
func describeConfigs(before *catalog.Image, command catalog.SetConfigs) (Permission, string) {
	was := before.Configs(command.Type, command.Name)
	var all []string
	for _, change := range command.Changes {
		if change.Op == catalog.ConfigClear { // the deletions before it name what it was known to delete
			continue
		}
		k := configKey(command.Type, change.Name)
		if k == nil || k.Sensitive() {
			all = append(all, change.Name+" changed")
			continue
		}
		old, ok := was.Get(change.Name)
		if !ok {
			old = "(not set)"
		}
		value := change.Value
		switch change.Op {
		case catalog.ConfigDelete:
			value = "(not set)"
		case catalog.ConfigAppend:
			value = "with " + value
		case catalog.ConfigSubtract:
			value = "without " + value
		}
		all = append(all, fmt.Sprintf("%s: %s -> %s", change.Name, old, value))
	}
	n := OnConfigsOf(command.Type, command.Name, access.AlterConfigs)
	if command.Type != catalog.ResourceTopic && command.Type != catalog.ResourceGroup {
		all = append(all, fmt.Sprintf("of resource type %d %q", command.Type, command.Name))
	}
	return n, strings.Join(all, "; ")
}

// configKey returns the definition of a config, or nil if it is unknown.
func configKey(kind catalog.ResourceType, name string) *config.Key {
	switch kind {
	case catalog.ResourceTopic:
		return config.TopicKey(name)
	case catalog.ResourceGroup:
		return config.GroupKey(name)
	case catalog.ResourceClientMetrics:
		return config.MetricsKey(name)
	}
	if k := config.BrokerKey(name); k != nil {
		return k
	}
	return config.ForeignKey(name)
}
