package apply

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/node/catalog"
)

// Brokers validate a topic's change against the namespaces that they have, but a run declares its namespaces first.
// Where the two differ, the plan judges the change itself, with the catalog's rules.

// retentionConfigs are the configs by which a namespace judges a topic's retention.
var retentionConfigs = []string{
	"cleanup.policy", "message.timestamp.after.max.ms", "millrace.retention.paused", "retention.ms",
}

// plannedLimits has the namespaces before and after a run that changes some.
type plannedLimits struct {
	before, after map[string]adminapi.Namespace
	// partitionsAfter counts, by prefix, the existing partitions and those of the changes that were judged.
	partitionsAfter map[string]int64
	// regrouped has the prefixes of the namespaces that gain or lose existing topics.
	regrouped map[string]bool
	defaults  adminapi.TopicDefaults
}

// planLimits sets Plan.limits if the plan changes a namespace.
func (c *Cluster) planLimits(ctx context.Context, p *Plan) error {
	if !slices.ContainsFunc(p.Changes, func(ch *Change) bool { return ch.Kind == kindNamespace }) {
		return nil
	}
	l := &plannedLimits{
		before: map[string]adminapi.Namespace{}, partitionsAfter: map[string]int64{}, regrouped: map[string]bool{},
		defaults: p.state.topicDefaults,
	}
	for id, f := range p.state.items {
		if id.Kind == kindNamespace {
			l.before[id.Name] = f.namespace.Namespace
		}
	}
	l.after = maps.Clone(l.before)
	for _, ch := range p.Changes {
		switch {
		case ch.Kind == kindNamespace && ch.item == nil:
			delete(l.after, ch.Name)
		case ch.Kind == kindNamespace:
			l.after[ch.Name] = *ch.item.namespace
		case ch.Kind == kindBroker && (strings.HasPrefix(ch.Key, "log.retention.") || ch.Key == "log.cleanup.policy"):
			// The new default is unknown here. One that breaks no limit leaves the decision to the brokers.
			l.defaults.RetentionMs, l.defaults.CleanupPolicy = 0, "compact"
		}
	}
	all := newState()
	if err := c.readTopics(ctx, all, nil); err != nil {
		return err
	}
	for id, f := range all.items {
		from, to := admin.NamespaceOf(l.before, id.Name).Prefix, admin.NamespaceOf(l.after, id.Name).Prefix
		l.partitionsAfter[to] += int64(f.partitions)
		if from != to {
			l.regrouped[from], l.regrouped[to] = true, true
		}
	}
	p.limits = l
	return nil
}

// judges reports whether a resource is a topic whose limits the run changes. l may be nil.
func (l *plannedLimits) judges(id ID) bool {
	if l == nil || id.Kind != kindTopic {
		return false
	}
	after := admin.NamespaceOf(l.after, id.Name)
	return after != admin.NamespaceOf(l.before, id.Name) || (after.Prefix != "" && l.regrouped[after.Prefix])
}

// overrules reports whether a broker's refusal may come from limits that the run replaces.
func (l *plannedLimits) overrules(id ID, err error) bool {
	return errors.Is(err, kerr.PolicyViolation) && l.judges(id)
}

// checkLimits adds the changes of topics that the run's namespaces would refuse to the problems.
func (p *Plan) checkLimits() {
	for _, changes := range byResource(p.Changes) {
		if !p.limits.judges(changes[0].resource()) {
			continue
		}
		for _, why := range p.limits.violations(p.state, changes) {
			p.problems = append(p.problems, p.describeFailure(changes, errors.New(why)))
		}
	}
}

// violations returns the limits that the changes of one topic would break.
func (l *plannedLimits) violations(s *state, changes []*Change) (all []string) {
	id := changes[0].resource()
	n := admin.NamespaceOf(l.after, id.Name)
	was, exists := s.items[id]
	before, after := s.retentionOf(id), s.retentionOf(id)
	var added int32
	replicas := int32(n.MinReplicas) // the replicas of an existing topic matter only if it gains partitions
	for _, ch := range changes {
		switch {
		case ch.Key != "" && ch.item == nil:
			delete(after, ch.Key)
		case ch.Key != "":
			after[ch.Key] = ch.item.value
		case ch.Action == Delete:
			return nil
		case exists:
			added, replicas = ch.item.partitions-was.partitions, was.replicas
		default:
			added = cmp.Or(ch.item.partitions, l.defaults.Partitions)
			replicas = cmp.Or(ch.item.replicas, l.defaults.Replicas)
			for _, config := range ch.item.configs {
				after[config.Key] = config.value
			}
		}
	}
	defaults := catalog.TopicDefaults{RetentionMs: l.defaults.RetentionMs, CleanupPolicy: l.defaults.CleanupPolicy}
	if exists && len(n.Violations(id.Name, int(n.MinReplicas), sortedConfigs(before), defaults)) > 0 {
		n.MaxRetentionMs = 0 // it may keep breaking this limit; the brokers refuse only a longer retention
	}
	all = n.Violations(id.Name, int(replicas), sortedConfigs(after), defaults)
	if why := n.PartitionsViolation(l.partitionsAfter[n.Prefix], int64(added)); why != "" && added > 0 {
		return append(all, why)
	}
	l.partitionsAfter[n.Prefix] += int64(added)
	return all
}

// retentionOf returns those of retentionConfigs that a topic sets itself.
func (s *state) retentionOf(topic ID) map[string]string {
	configs := map[string]string{}
	for _, name := range retentionConfigs {
		if f := s.items[ID{kindTopic, topic.Name, name}]; f != nil {
			configs[name] = f.value
		}
	}
	return configs
}

func sortedConfigs(values map[string]string) (configs catalog.Configs) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		configs = append(configs, catalog.Config{Name: name, Value: values[name]})
	}
	return configs
}

// warnOfLimits adds to the change of each namespace which limits it lifts, and to each validated declaration what its
// existing topics break.
func (c *Cluster) warnOfLimits(ctx context.Context, p *Plan) {
	var declared []adminapi.Namespace
	changed := map[string]bool{}
	for _, ch := range p.Changes {
		if ch.declared != nil {
			declared = append(declared, ch.declared.Namespace)
		} else if ch.Kind == kindTopic {
			changed[ch.Name] = true
		}
	}
	limited, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	budgets := c.Admin.BudgetWarnings(limited, declared...)
	lifts := admin.LiftWarnings(p.limits.before, p.limits.after)
	for _, ch := range p.Changes {
		if ch.Kind == kindNamespace {
			ch.Warnings = append(ch.Warnings, lifts[ch.Name]...)
		}
		if ch.declared == nil {
			continue
		}
		ch.Warnings = append(ch.Warnings, budgets[ch.Name]...)
		for _, v := range ch.declared.Violations {
			// Each declaration was validated alone, so another of the run may take the topic.
			if v.Topic != "" && admin.NamespaceOf(p.limits.after, v.Topic).Prefix != ch.Name {
				continue
			}
			warning := admin.DescribeViolation(v)
			if changed[v.Topic] {
				warning = "before this run, " + warning
			}
			ch.Warnings = append(ch.Warnings, warning)
		}
	}
}
