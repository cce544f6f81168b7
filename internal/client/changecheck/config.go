package changecheck

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/admin"
	"millrace/node/config"
)

// The kinds of resources that have configs.
const (
	KindTopic   = "topic"
	KindBroker  = "broker"
	KindGroup   = "group"
	KindMetrics = "client-metrics"
)

// AllBrokers is the name of the cluster-wide broker configs.
const AllBrokers = "default"

// ConfigID names a config of a resource, or with an empty Key the resource.
type ConfigID struct{ Kind, Name, Key string }

func (id ConfigID) resource() ConfigID { return ConfigID{Kind: id.Kind, Name: id.Name} }

// Definition returns what this release knows of the config, or nil.
func (id ConfigID) Definition() *config.Key {
	switch id.Kind {
	case KindTopic:
		return config.TopicKey(id.Key)
	case KindGroup:
		return config.GroupKey(id.Key)
	case KindMetrics:
		return config.MetricsKey(id.Key)
	}
	return cmp.Or(config.BrokerKey(id.Key), config.ForeignKey(id.Key))
}

// Removal returns which changes of the config can remove records.
func (id ConfigID) Removal() config.Removal {
	if key := id.Definition(); key != nil {
		return key.Removes
	}
	return config.Never
}

// Config changes one config.
type Config struct {
	Findings
	ID    ConfigID
	Op    kmsg.IncrementalAlterConfigOp
	Value string
	// Secret means that findings must show neither the old value nor the new one.
	Secret bool
	// AllowUnknown admits a broker config that is not known, as for a plugin.
	AllowUnknown bool
	// OfNewTopic marks a config that a topic is created with, so that only its value is checked.
	OfNewTopic bool
	// Resolve asks for the Transitions of any config, as for showing the default that it returns to.
	Resolve bool
	// Transitions are set by the check if the config is one that can remove records, and Loss is the first that does.
	Transitions []Transition
	Loss        *Transition
	// Extent says how many records go at once, if that is a matter of retention. DataLoss ends with it. It is empty
	// for a front end with a Snapshot, which checks many resources at a time.
	Extent string
	// ExtentRecords is the number in Extent, or -1 if that is unknown.
	ExtentRecords int64
}

func (ch *Config) String() string {
	if ch.ID.Kind == KindBroker && ch.ID.Name == AllBrokers {
		return "changing " + ch.ID.Key + " of all brokers"
	}
	return fmt.Sprintf("changing %s of %s %s", ch.ID.Key, ch.ID.Kind, ch.ID.Name)
}

func (ch *Config) deletes() bool { return ch.Op == kmsg.IncrementalAlterConfigOpDelete }

// ConfigChanges returns the changes for the arguments of admin.Client.AlterConfigs.
func ConfigChanges(r admin.ConfigResource, changes []admin.ConfigChange) (all []Change) {
	id := ConfigID{Kind: r.ConfigKind.Name, Name: r.Name}
	if id.Kind == "brokers" {
		id.Kind, id.Name = KindBroker, AllBrokers
	}
	for _, ch := range changes {
		id.Key = ch.Name
		all = append(all, &Config{ID: id, Op: ch.Op, Value: *cmp.Or(ch.Value, new("")), AllowUnknown: ch.AllowUnknown})
	}
	return all
}

func (c *Checker) checkConfigs(ctx context.Context, changes []*Config) error {
	for _, ch := range changes {
		ch.checkNumber()
	}
	changes = slices.DeleteFunc(changes, func(ch *Config) bool { return ch.OfNewTopic })
	changes = slices.DeleteFunc(changes, func(ch *Config) bool {
		return !ch.Resolve && !ch.ID.Removal().Possible() && !ch.limitsConnections() && ch.nameProblem() == nil
	})
	if len(changes) == 0 {
		return nil
	}
	v := &configView{planned: map[ConfigID]*Config{}}
	var err error
	if c.Snapshot != nil {
		v.Configs = c.Snapshot.Configs
	} else if v.Configs, err = c.readConfigs(ctx, changes); err != nil {
		return err
	}
	for _, ch := range changes {
		if ch.ID.Kind == KindBroker || ch.ID.Key == cleanupPolicy {
			v.planned[ch.ID] = ch
		}
	}
	for _, ch := range changes {
		isAbsent := v.Known(ch.ID.resource()) && v.Described(ch.ID) == nil
		if err := ch.nameProblem(); err != nil && (!ch.deletes() || isAbsent) { // a stored one may be deleted
			ch.refuse(false, err.Error(), "see `millrace config names broker`; for a plugin's config, "+
				"`millrace config alter` has --allow-unknown, and `apply` takes it by reference")
		}
		v.markDataLoss(ch)
		if ch.Resolve && ch.Transitions == nil {
			ch.Transitions = v.transitions(ch)
		}
		if c.restrictsConnections(ctx, v, ch) {
			ch.Lockout = "it can lock you out, since a lower connection limit can keep you from connecting"
		}
	}
	if c.Snapshot == nil {
		c.measureLoss(ctx, changes)
	}
	return nil
}

// nameProblem returns an error for a name that is no broker config of Millrace or Kafka. Brokers reject the unknown
// configs of other resources, but store any of their own, for plugins, so a misspelled one would be confirmed.
func (ch *Config) nameProblem() error {
	if ch.ID.Kind != KindBroker || ch.AllowUnknown {
		return nil
	}
	return CheckBrokerConfigName(ch.ID.Key)
}

// CheckBrokerConfigName returns an error for a name that is no broker config of Millrace or Kafka.
func CheckBrokerConfigName(name string) error {
	if err := config.CheckMisnamed(name); err != nil {
		return err
	}
	if !config.DocumentedName(name) {
		return fmt.Errorf("unknown broker config %q", name)
	}
	return nil
}

const cleanupPolicy = "cleanup.policy"

// ignoresRetention reports whether a config is a limit of retention in a topic that is only compacted, and stays so.
func (v *configView) ignoresRetention(id ConfigID) bool {
	if id.Kind != KindTopic || (id.Key != "retention.ms" && id.Key != "retention.bytes") {
		return false
	}
	id.Key = cleanupPolicy
	policy, isSet := v.override(id)
	return isSet && v.planned[id] == nil && strings.TrimSpace(policy) == "compact"
}

func (v *configView) markDataLoss(ch *Config) {
	removes := ch.ID.Removal()
	// Backups and deleted topics have records even if no topic exists.
	onlyForTopics := ch.ID.Kind == KindBroker && strings.HasPrefix(ch.ID.Key, "log.")
	_, overridden := v.override(ch.ID)
	changesNothing := ch.deletes() && !overridden && v.Known(ch.ID.resource())
	if !removes.Possible() || changesNothing || (onlyForTopics && !v.HasRecords()) {
		return
	}
	ch.Transitions = v.transitions(ch)
	if v.ignoresRetention(ch.ID) {
		if !ch.deletes() {
			ch.warn("%s has no effect on topic %s while its cleanup.policy lacks delete", ch.ID.Key, ch.ID.Name)
		}
		return
	}
	i := slices.IndexFunc(ch.Transitions, func(t Transition) bool { return removes.By(t.Before, t.After) })
	if i < 0 {
		return
	}
	ch.Loss = &ch.Transitions[i]
	ch.DataLoss = fmt.Sprintf("going from %s to %s can remove records", ch.Loss.Before, ch.Loss.After)
	if ch.Secret {
		ch.DataLoss = "the new value can remove records"
	}
}
