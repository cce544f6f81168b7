package apply

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
	"millrace/node/config"
)

const inheritedNote = "now inherited: "

// check has the changes of ACLs, users, quotas and configs checked, and adds the findings to the plan.
func (c *Cluster) check(ctx context.Context, p *Plan) error {
	if err := c.readInherited(ctx, p); err != nil {
		return err
	}
	var changes []*Change
	var checked []changecheck.Change
	for _, ch := range p.Changes {
		if one := ch.toCheck(); one != nil {
			changes, checked = append(changes, ch), append(checked, one)
		}
		for _, one := range ch.initialConfigs() {
			changes, checked = append(changes, ch), append(checked, one)
		}
	}
	err := c.retry(ctx, func(ctx context.Context) error {
		for _, one := range checked {
			*one.Found() = changecheck.Findings{}
		}
		checker := changecheck.Checker{Admin: c.current(), Caller: c.Caller, Unattended: true,
			Snapshot: p.state.snapshot()}
		return checker.Check(ctx, checked...)
	})
	if err != nil {
		return err
	}
	for i, ch := range changes {
		p.addFindings(ch, checked[i])
	}
	return nil
}

// readInherited reads the configs of all brokers, if a topic's change can remove records depending on them.
func (c *Cluster) readInherited(ctx context.Context, p *Plan) error {
	if !slices.ContainsFunc(p.Changes, (*Change).inherits) {
		return nil
	}
	wanted := map[ID][]string{}
	for _, name := range p.state.brokers {
		wanted[ID{Kind: kindBroker, Name: name}] = nil
	}
	// A broker that cannot be read stays unknown, which needs consent.
	if err := c.readConfigs(ctx, p.state, wanted); err != nil && ctx.Err() != nil {
		return err
	}
	return nil
}

func (ch *Change) inherits() bool {
	return ch.Action != Update && ch.ID.config().BrokerConfig() != "" && removal(ch.ID).Possible()
}

// initialConfigs returns the configs that a change creates a topic with.
func (ch *Change) initialConfigs() []changecheck.Change {
	if ch.Kind != kindTopic || ch.Key != "" || ch.Action != Create {
		return nil
	}
	values := map[string]*string{}
	for _, c := range ch.item.configs {
		if !c.secret {
			values[c.Key] = &c.value
		}
	}
	return changecheck.NewTopicConfigs(ch.Name, values)
}

// toCheck returns nil for a change of a topic or a schema.
func (ch *Change) toCheck() changecheck.Change {
	it, f, removes := ch.item, ch.found, ch.Action == Delete
	switch {
	case ch.Kind == kindACL && removes:
		return &changecheck.ACL{Entry: f.acl, Remove: true}
	case ch.Kind == kindACL:
		return &changecheck.ACL{Entry: it.acl, ByRole: it.byRole}
	case ch.Kind == kindUser && removes:
		return &changecheck.User{Name: ch.Name, Delete: true}
	case ch.Kind == kindUser:
		return &changecheck.User{Name: ch.Name, New: ch.Action == Create, Password: it.value, Mechanisms: it.mechanisms}
	case ch.Kind == kindQuota && removes:
		return &changecheck.Quota{Entity: f.entity, Key: ch.Key, Remove: true}
	case ch.Kind == kindQuota:
		value, _ := strconv.ParseFloat(it.value, 64) // formatLimit wrote it
		return &changecheck.Quota{Entity: it.entity, Key: ch.Key, Value: value}
	case !ch.isConfig():
		return nil
	}
	// The reader has checked the name, and a plugin's config that is stored may be pruned.
	one := &changecheck.Config{ID: ch.ID.config(), Op: kmsg.IncrementalAlterConfigOpDelete, AllowUnknown: true,
		Secret: ch.To == hiddenValue || ch.From == hiddenValue}
	if !removes {
		one.Op, one.Value = kmsg.IncrementalAlterConfigOpSet, it.value
	}
	return one
}

func (p *Plan) addFindings(ch *Change, checked changecheck.Change) {
	f := checked.Found()
	if r := f.Refusal; r != nil { // only what a file declares can be refused
		p.fail(ch.item, "%s", strings.TrimSuffix(r.Message+"; "+r.Hint, "; "))
	}
	ch.Lockout, ch.Widening, ch.Warnings = f.Lockout, f.Widening, append(ch.Warnings, f.Warnings...)
	one, isConfig := checked.(*changecheck.Config)
	if !isConfig || one.OfNewTopic || removal(ch.ID) == config.Never {
		return
	}
	ch.DataLoss = f.DataLoss
	if ch.inherits() && ch.Action == Create && ch.Note != "" { // the note has the value of whichever broker answered
		var values []string
		for _, t := range one.Transitions {
			values = append(values, t.Before)
		}
		ch.Note = inheritedNote + strings.Join(slices.Compact(slices.Sorted(slices.Values(values))), " or ")
	}
}

func (s *state) snapshot() *changecheck.Snapshot {
	snapshot := &changecheck.Snapshot{ACLs: s.acls(), Configs: s}
	for id, f := range s.items {
		if id.Kind == kindQuota {
			value, _ := strconv.ParseFloat(f.value, 64) // formatLimit wrote it
			snapshot.Quotas = append(snapshot.Quotas,
				admin.Quota{Entity: f.entity, Quotas: map[string]float64{id.Key: value}})
		}
	}
	return snapshot
}

// The methods of changecheck.Configs.

func (s *state) Brokers() []string { return s.brokers }

func (s *state) Described(id changecheck.ConfigID) *kmsg.DescribeConfigsResponseResourceConfig {
	return s.configs[ID(id)]
}

func (s *state) Known(resource changecheck.ConfigID) bool { return s.whyUnknown(ID(resource)) == nil }

func (s *state) ReplicaDown(topic string) bool {
	if topic == "" {
		return s.replicaDown
	}
	return s.items[ID{Kind: kindTopic, Name: topic}].replicaDown
}

func (s *state) HasRecords() bool { return s.hasRecords }

// seesAllTopics reports whether the caller is known to be able to describe every topic.
func (c *Cluster) seesAllTopics(ctx context.Context, s *state) (seesAll bool, err error) {
	unreadable := s.unknown[ID{Kind: kindACL}]
	if c.Caller.SuperUser || unreadable != nil {
		return c.Caller.SuperUser || admin.AuthorizerDisabled(unreadable), nil
	}
	err = c.retry(ctx, func(ctx context.Context) error {
		inferred, err := changecheck.InferAccess(ctx, c.current(), c.Caller.Principal, s.acls())
		seesAll = inferred.SeesAllTopics
		return err
	})
	return seesAll, err
}
