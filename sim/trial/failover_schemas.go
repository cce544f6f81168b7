package trial

import (
	"fmt"
	"maps"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/node"
	"millrace/node/schemas"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// sharedSubject exists before the clusters diverge, so that both number their next versions alike.
const sharedSubject = "shared"

// inRegistry repeats a call on the brokers of a cluster until it succeeds.
func (k *stateKeeper) inRegistry(s *site, check *checks.Check, what string, call func(node.SchemaStore) error) bool {
	return k.on(s, check, what, func(*client.Client) error {
		return sim.Pick(k.d, s.brokers()...).call("harness: registry", func(running *node.Broker) error { return call(running.Schemas()) })
	})
}

// register adds a new schema to a subject, which may refer to the latest version of sharedSubject. Its id must be new (X9).
func (k *stateKeeper) register(s *site, subject string) bool {
	k.written++
	text := fmt.Sprint("schema ", k.written)
	refers := subject != sharedSubject && k.d.Chance(0.5)
	var version *schemas.Version
	ok := k.inRegistry(s, checks.D17, "liveness: registering a schema", func(store node.SchemaStore) error {
		_, err := store.Change(registryTimeout, func(m *schemas.Image) (records []schemas.Record, err error) {
			content := schemas.Content{Type: schemas.Avro, Text: text}
			if latest, err := m.Version(sharedSubject, schemas.Latest, false); err == nil && refers {
				content.References = []schemas.Reference{{Name: latest.Text, Subject: sharedSubject, Version: latest.Number}}
			}
			version, records, err = m.Register(subject, schemas.Candidate{Content: content})
			return records, err
		})
		return err
	})
	if !ok {
		return false
	}
	if other, taken := k.texts[version.ID]; taken {
		k.t.violate(checks.X9, "mirror: schema id %d stands for two schemas: got %q in %s, but it is %q", version.ID, text, s.name, other)
		return false
	}
	k.texts[version.ID] = text
	return true
}

func (k *stateKeeper) registerSome(s *site) bool {
	for range k.d.Between(1, 3) {
		if !k.register(s, sim.Pick(k.d, sharedSubject, sharedSubject, "other", s.name)) {
			return false
		}
	}
	return true
}

// repairRegistry is `schema check --repair`, if the report of a failover asks for it.
func (k *stateKeeper) repairRegistry(s *site, report *adminapi.MirrorFailover) bool {
	if !report.RepairRegistry {
		return true
	}
	return k.inRegistry(s, checks.D17, "liveness: repairing the registry", func(store node.SchemaStore) error {
		_, err := store.Repair(registryTimeout, 0)
		return err
	})
}

// restoreSchemas is `mirror restore` for the registry's topic.
func (k *stateKeeper) restoreSchemas() bool {
	var lost []schemas.Record
	ok := k.on(k.target, checks.D17, "liveness: reading the lost schemas", func(c *client.Client) error {
		r, err := k.ask(c, adminapi.MirrorQuery{})
		if err != nil {
			return err
		}
		lost = nil
		for _, t := range r.Lost {
			if t.Topic != schemas.Topic || t.Replaced {
				continue
			}
			x, err := readContents(c, client.TopicPartition{Topic: t.KeptIn})
			if err != nil {
				return err
			}
			for _, record := range x.committed {
				lost = append(lost, schemas.Record{Key: record.Key, Value: record.Value})
			}
		}
		return nil
	})
	return ok && k.target.withCrashes(k.d, k.plan.Crashes, func() bool {
		return k.inRegistry(k.target, checks.D17, "liveness: restoring the lost schemas", func(store node.SchemaStore) error {
			_, err := store.Change(registryTimeout, func(m *schemas.Image) ([]schemas.Record, error) { return m.Merge(lost).Records, nil })
			return err
		})
	})
}

// checkSchemas checks that every id of either cluster has its schema, and every reference its version (X9).
func (k *stateKeeper) checkSchemas() bool {
	var image *schemas.Image
	if !k.inRegistry(k.target, checks.D17, "liveness: reading the registry", func(store node.SchemaStore) (err error) {
		image, err = store.Latest(registryTimeout)
		return err
	}) {
		return false
	}
	for _, id := range slices.Sorted(maps.Keys(k.texts)) {
		if err := checkRestoredSchema(image, id, k.texts[id]); err != nil {
			k.t.violate(checks.X9, "mirror: schema id %d after a restore: %w", id, err)
			return false
		}
	}
	return true
}

func checkRestoredSchema(m *schemas.Image, id int32, text string) error {
	s := m.Schema(schemas.DefaultContext, id)
	if s == nil {
		return fmt.Errorf("got no schema, want %q", text)
	}
	if s.Text != text {
		return fmt.Errorf("got %q, want %q", s.Text, text)
	}
	imports, err := m.Imports(s.Context, s.References)
	for _, imported := range imports {
		if imported.Text != imported.Name {
			return fmt.Errorf("got a reference to %q, want %q", imported.Text, imported.Name)
		}
	}
	return err
}
