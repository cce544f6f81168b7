package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/topicname"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/internal/imports"
	"millrace/node/internal/mirror/source"
)

// overrides returns the configs that make a topic behave here as at the source: its own, and the source's defaults where they differ.
func overrides(here config.Layers, there []source.Config) (all catalog.Configs) {
	defaults := map[string]string{}
	for _, e := range here.DescribeTopic(config.Map(nil), nil) {
		defaults[e.Key.Name] = core.StringValue(e.Value)
	}
	for _, c := range there {
		if config.NotMirrored(c.Name) != "" {
			continue
		}
		k := config.TopicKey(c.Name)
		standard, described := defaults[c.Name]
		// A default of the source's replication does not suit another cluster.
		inherits := !described || c.Name == "min.insync.replicas" || c.Name == "unclean.leader.election.enable"
		value, err := k.Canonical(c.Value)
		otherDefault := !inherits && value != standard
		if err == nil && (c.Override || otherDefault) {
			all = append(all, catalog.Config{Name: c.Name, Value: value})
		}
	}
	slices.SortFunc(all, func(a, b catalog.Config) int { return cmp.Compare(a.Name, b.Name) })
	return slices.CompactFunc(all, func(a, b catalog.Config) bool { return a.Name == b.Name })
}

// adapt adds what a source before Kafka 3.6 has under another name, and the mirror's own retention.
func (s *syncer) adapt(there []source.Config) []source.Config {
	values := map[string]string{}
	for _, c := range there {
		values[c.Name] = c.Value
	}
	set := func(name, value string, override bool) {
		there = slices.DeleteFunc(there, func(c source.Config) bool { return c.Name == name })
		there = append(there, source.Config{Name: name, Value: value, Override: override})
	}
	for _, name := range []string{"message.timestamp.after.max.ms", "message.timestamp.before.max.ms"} {
		unset := values[name] == "" || values[name] == fmt.Sprint(int64(math.MaxInt64))
		if limit := values["message.timestamp.difference.max.ms"]; limit != "" && unset {
			set(name, limit, false)
		}
	}
	if ms := s.link.options().RetentionMs; ms != 0 && !strings.Contains(values["cleanup.policy"], "compact") {
		set("retention.ms", fmt.Sprint(ms), true)
		set("retention.bytes", "-1", true)
	}
	return there
}

// adaptMaxHold makes a topic follow the source's maximum for retention holds. The source omits it once it is
// deleted there, and a maximum that stayed could end a hold after a failover.
func (s *syncer) adaptMaxHold(there []source.Config) []source.Config {
	key := config.TopicKey(config.ShareMaxHold)
	i := slices.IndexFunc(there, func(c source.Config) bool { return c.Name == key.Name })
	if i < 0 && s.millrace {
		return append(there, source.Config{Name: key.Name, Value: key.Default})
	}
	return there
}

// CheckConfigChange refuses a change of a topic's configs that its mirror would undo.
func CheckConfigChange(before, after *catalog.Image, topic string) error {
	t, ok := before.Topic(topic)
	if !ok {
		return nil
	}
	x, changed := before.ImportOf(t.ID), after.Configs(catalog.ResourceTopic, topic)
	for _, c := range slices.Concat(t.Configs, changed) {
		copied := config.NotMirrored(c.Name) == "" && (x.Owner.Millrace || !config.DynamicExtension(c.Name))
		differs := slices.Contains(t.Configs, c) != slices.Contains(changed, c)
		if x.Active && x.Kind == catalog.Mirrored && copied && differs {
			return fmt.Errorf("mirror %s copies %s: change it at the source, or after `millrace mirror failover`; "+
				"`millrace mirror alter --retention` gives the copy a retention of its own", x.Mirror, c.Name)
		}
	}
	return nil
}

// deletedHere reports whether the source says that this cluster owns a topic which does not exist here.
func (s *syncer) deletedHere(name string) bool {
	image, owner := s.broker.Store.Catalog(), s.history.Topics[name].Owner
	_, exists := image.Topic(name)
	return !exists && owner.Fenced && owner.Cluster == image.ClusterID
}

// copyTopic creates a topic, or gives it the partitions and configs that it has at the source.
func (s *syncer) copyTopic(there source.Topic, configs source.Configs) error {
	b, image := s.broker, s.broker.Store.Catalog()
	if err := cmp.Or(there.Err, configs.Err); err != nil {
		return err
	}
	configs.Values = s.adaptMaxHold(s.adapt(configs.Values))
	t := s.mirrored(image, there.Name)
	if t != nil && s.link.protects(t.ID) {
		own := s.link.options().RetentionMs != 0
		kept := shorterConfigs(b.TopicConfig(image, t), configs.Values, own)
		configs.Values = slices.DeleteFunc(configs.Values, func(c source.Config) bool { return slices.Contains(kept, c) })
	}
	wanted := overrides(b.Layers(image), configs.Values)
	if t == nil {
		return s.beginTopic(image, there, wanted)
	}
	if recreated(image.Importing(t.ID), there) {
		return errRecreated
	}
	if image.Importing(t.ID).Owner.Cluster != s.link.Source.ClusterID {
		if err := s.change(s.sourceOwns(t.ID, t.Name)); err != nil {
			return err
		}
	}
	if len(there.Partitions) > len(t.Partitions) {
		if err := core.ResultError(s.broker.Store.Keeper.CheckNewPartitions(t.Name)); err != nil {
			return err
		}
		if err := s.change(catalog.CreatePartitions{Name: t.Name, Count: int32(len(there.Partitions))}); err != nil {
			return err
		}
	}
	c := catalog.SetConfigs{Type: catalog.ResourceTopic, Name: t.Name}
	for _, v := range configs.Values {
		is, isSet := t.Configs.Get(v.Name)
		switch value, set := wanted.Get(v.Name); {
		case set && (!isSet || is != value):
			c.Changes = append(c.Changes, catalog.ConfigChange{Name: v.Name, Value: value})
		case !set && isSet && config.NotMirrored(v.Name) == "":
			c.Changes = append(c.Changes, catalog.ConfigChange{Name: v.Name, Op: catalog.ConfigDelete})
		}
	}
	if len(c.Changes) == 0 {
		return nil
	}
	after, _ := catalog.Apply(image, image.Index+1, c)
	if err := b.Layers(image).CheckTopic(after.Configs(c.Type, c.Name)); err != nil {
		return fmt.Errorf("the source's configs conflict with those set here: %w", err)
	}
	return s.change(c)
}

// beginTopic creates a mirrored topic, or turns a local one into a mirror for a failback.
func (s *syncer) beginTopic(image *catalog.Image, there source.Topic, configs catalog.Configs) error {
	b := s.broker
	c := catalog.BeginImport{Import: catalog.Import{Mirror: s.link.Name, Source: there.ID}, Owner: s.link.key(), OwnerVersion: s.link.version}
	for _, p := range there.Partitions {
		c.Base = max(c.Base, imports.BaseFor(p.Epoch))
	}
	switch t, exists := image.Topic(there.Name); {
	case !topicname.Valid(there.Name):
		return errors.New(topicname.Problem(there.Name))
	case !exists && s.deletedHere(there.Name):
		s.notef("topic %s was deleted here after its failover: `millrace mirror unfence` at the source has it copied again", there.Name)
		return nil
	case !exists:
		const factor = "default.replication.factor"
		c.Topic = catalog.CreateTopic{ID: b.Topics.NewID(), Name: there.Name, Partitions: int32(len(there.Partitions)), Configs: configs,
			Replication: b.ReplicationFactor(image, factor, true), Grows: b.ReplicationGrows(factor)}
	case image.Importing(t.ID) != nil:
		return fmt.Errorf("mirror %s already copies a topic of this name: leave it out with `millrace mirror alter --exclude`", image.Importing(t.ID).Mirror)
	case slices.Contains(s.link.Failback, t.ID):
		if was, ok := image.Imports.Get(t.ID); ok {
			c.Import.Number = was.Number
		}
		c.Topic.ID, c.Import.MayTruncate = t.ID, true
	case there.Name == catalog.SchemasTopic:
		return errors.New(adminapi.MirrorSchemaCollision)
	case s.link.rolls() && !image.ImportOf(t.ID).Owner.Fenced:
		return errors.New("a topic of this name exists here, and its records do not reach the source: " +
			"leave it out with --exclude, or delete it on the side whose records are not needed")
	default:
		return errors.New("a topic of this name exists here: delete it, or leave it out with --exclude; an old primary needs --failback")
	}
	commands := []catalog.Command{c, s.sourceOwns(c.Topic.ID, there.Name)}
	if s.dryRun {
		_, result := catalog.Apply(image, image.Index+1, c)
		return core.ResultError(result)
	}
	err := s.change(commands...)
	if s.mirrored(b.Store.Catalog(), there.Name) != nil { // also if another round was faster
		return nil
	}
	return err
}
