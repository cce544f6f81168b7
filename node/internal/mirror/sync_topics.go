package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/internal/imports"
	"millrace/node/internal/mirror/source"
)

// NotCopied returns why a mirror does not copy a topic config, or "".
func NotCopied(name string) string {
	switch {
	case config.TopicKey(name) == nil:
		return "Millrace does not have it"
	case strings.HasPrefix(name, "remote.") || strings.HasPrefix(name, "local."):
		return "tiered storage is set up in each cluster"
	case strings.HasSuffix(name, ".throttled.replicas"):
		return "it names brokers of the source"
	case slices.Contains(config.DeletionConfigs, name):
		return "deletion is guarded in each cluster"
	}
	return ""
}

// overrides returns the configs that make a topic behave here as at the source: its own, and the source's defaults where they differ.
func overrides(here config.Layers, there []source.Config) (all catalog.Configs) {
	defaults := map[string]string{}
	for _, e := range here.DescribeTopic(config.Map(nil), nil) {
		defaults[e.Key.Name] = core.StringValue(e.Value)
	}
	for _, c := range there {
		if NotCopied(c.Name) != "" {
			continue
		}
		k := config.TopicKey(c.Name)
		standard, described := defaults[c.Name]
		// A default of the source's replication does not suit another cluster.
		inherits := !described || c.Name == "min.insync.replicas" || c.Name == "unclean.leader.election.enable"
		if value, err := k.Canonical(c.Value); err == nil && (c.Override || !inherits && value != standard) {
			all = append(all, catalog.Config{Name: c.Name, Value: value})
		}
	}
	slices.SortFunc(all, func(a, b catalog.Config) int { return cmp.Compare(a.Name, b.Name) })
	return slices.CompactFunc(all, func(a, b catalog.Config) bool { return a.Name == b.Name })
}

// copyTopic creates a topic, or gives it the partitions and configs that it has at the source.
func (s *syncer) copyTopic(there source.Topic, configs source.Configs) error {
	b, image := s.broker, s.broker.Store.Catalog()
	if err := cmp.Or(there.Err, configs.Err); err != nil {
		return err
	}
	wanted := overrides(b.Layers(image), configs.Values)
	t := s.mirrored(image, there.Name)
	if t == nil {
		return s.beginTopic(image, there, wanted)
	}
	if recreated(image.Importing(t.ID), there) {
		return errRecreated
	}
	if len(there.Partitions) > len(t.Partitions) {
		if err := b.Change(catalog.CreatePartitions{Name: t.Name, Count: int32(len(there.Partitions))}); err != nil {
			return err
		}
	}
	c := catalog.SetConfigs{Type: catalog.ResourceTopic, Name: t.Name}
	for _, v := range configs.Values {
		is, isSet := t.Configs.Get(v.Name)
		switch value, set := wanted.Get(v.Name); {
		case set && (!isSet || is != value):
			c.Changes = append(c.Changes, catalog.ConfigChange{Name: v.Name, Value: value})
		case !set && isSet && NotCopied(v.Name) == "":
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
	return b.Change(c)
}

// beginTopic creates a mirrored topic, or turns a local one into a mirror for a failback.
func (s *syncer) beginTopic(image *catalog.Image, there source.Topic, configs catalog.Configs) error {
	b := s.broker
	c := catalog.BeginImport{Import: catalog.Import{Mirror: s.link.Name, Source: there.ID}, Owner: s.link.key(), OwnerVersion: s.link.version}
	for _, p := range there.Partitions {
		c.Base = max(c.Base, imports.BaseFor(p.Epoch))
	}
	switch t, exists := image.Topic(there.Name); {
	case core.TopicNameError(there.Name) != "":
		return errors.New(core.TopicNameError(there.Name))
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
	default:
		return errors.New("a topic of this name exists here: delete it, leave it out with `millrace mirror alter --exclude`, or create the mirror with --failback")
	}
	err := b.Change(c)
	if s.mirrored(b.Store.Catalog(), there.Name) != nil { // also if another round was faster
		return nil
	}
	return err
}
