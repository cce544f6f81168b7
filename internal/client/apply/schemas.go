package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/system/parallel"
	"millrace/node/schemas"
)

// Schema is a schema with its references.
type Schema struct {
	Type, Text string
	References []schemas.Reference
}

// Registry is a Schema Registry. The subject "" stands for the whole registry. It must be safe for concurrent use.
type Registry interface {
	// Lookup returns the version of a subject that is the schema, or 0.
	Lookup(ctx context.Context, subject string, s Schema) (int32, error)
	// Latest returns the highest version of a subject, or 0.
	Latest(ctx context.Context, subject string) (int32, error)
	// Check returns the reasons for which the schema would not be registered.
	Check(ctx context.Context, subject string, s Schema) ([]string, error)
	Register(ctx context.Context, subject string, s Schema) error
	// Compatibility returns the subject's own level, or "".
	Compatibility(ctx context.Context, subject string) (string, error)
	// SetCompatibility removes the subject's own level for "".
	SetCompatibility(ctx context.Context, subject, level string) error
}

// schemaResolver finds the numbers that the registry has for declared versions.
type schemaResolver struct {
	registry Registry
	numbers  map[*version]int32
}

// resolve returns a version with the registry's numbers in its references. ok is false if one of them is not registered.
func (r schemaResolver) resolve(ctx context.Context, v *version) (s Schema, ok bool, err error) {
	s = v.Schema
	s.References = slices.Clone(s.References)
	for i, t := range v.targets {
		if t == nil {
			continue
		}
		s.References[i].Version, err = r.number(ctx, t)
		if s.References[i].Version == 0 {
			return s, false, err
		}
	}
	return s, true, nil
}

// number returns 0 for a version that is not registered.
func (r schemaResolver) number(ctx context.Context, v *version) (int32, error) {
	if n, known := r.numbers[v]; known {
		return n, nil
	}
	s, ok, err := r.resolve(ctx, v)
	var n int32
	if ok {
		n, err = r.registry.Lookup(ctx, v.subject.Name, s)
	}
	r.numbers[v] = n
	return n, err
}

// lookUpIndependent finds the numbers of the versions that refer to no other declared one, several at a time.
func (r schemaResolver) lookUpIndependent(ctx context.Context, versions []*version) error {
	independent := slices.DeleteFunc(slices.Clone(versions), func(v *version) bool {
		return slices.ContainsFunc(v.targets, func(target *version) bool { return target != nil })
	})
	numbers, err := parallel.Map(independent, func(v *version) (int32, error) {
		n, err := r.registry.Lookup(ctx, v.subject.Name, v.Schema)
		return n, registryError(ctx, v.position(), v.subject.ID, err)
	})
	for i, n := range numbers {
		r.numbers[independent[i]] = n
	}
	return err
}

func (v *version) position() string { return fmt.Sprintf("%s:%d", v.subject.file.path, v.line) }

// registryError adds the position in the file, which a wrapped error would lose when it is explained.
func registryError(ctx context.Context, position string, id ID, err error) error {
	if err == nil || ctx.Err() != nil {
		return err
	}
	return &admin.Error{Kind: admin.Rejected, Message: fmt.Sprintf("%s: %v: %v", position, id, err), Hint: "nothing was changed"}
}

// contextName returns the name under which a subject's context has its level: "" for the default context.
func contextName(subject string) string { return schemas.Qualify(schemas.ContextOf(subject), "") }

func isContext(name string) bool { return name != "" && contextName(name) == name }

func (c *Cluster) compareSchemas(ctx context.Context, p *Plan) error {
	if !p.spec.HasSchemas() {
		return nil
	}
	// The registry can check only the next version of a subject, and only under its present level.
	uncheckable := map[string]bool{}
	declared := slices.DeleteFunc(p.spec.items(), func(it *item) bool {
		return it.Kind != kindSchema || it.Key != compatibilityKey
	})
	levels, err := parallel.Map(declared, func(it *item) (string, error) {
		level, err := c.Registry.Compatibility(ctx, it.Name)
		return level, registryError(ctx, it.position(), it.ID, err)
	})
	if err != nil {
		return err
	}
	for i, it := range declared {
		if level := levels[i]; cmp.Or(level, inheritedLevel) != it.value {
			p.Changes = append(p.Changes, &Change{Action: Update, ID: it.ID, Owner: it.file.owner, From: level, To: it.value, item: it})
			uncheckable[it.Name] = true
		}
	}
	r := schemaResolver{c.Registry, map[*version]int32{}}
	order, _ := orderVersions(p.spec.items())
	if err := r.lookUpIndependent(ctx, order); err != nil {
		return err
	}
	for _, v := range order {
		it := v.subject
		n, err := r.number(ctx, v)
		if err != nil {
			return registryError(ctx, v.position(), it.ID, err)
		}
		if n != 0 {
			continue
		}
		ch := &Change{Action: Create, ID: it.ID, Owner: it.file.owner, To: "the " + v.Type + " schema at " + v.position(), item: it, version: v}
		p.Changes = append(p.Changes, ch)
		s, resolved, _ := r.resolve(ctx, v) // number has made the same look-ups
		if v.unchecked {
			ch.Note = "registered even if it is incompatible"
		} else if !resolved || uncheckable[it.Name] || uncheckable[contextName(it.Name)] || uncheckable[""] {
			ch.Note = "not checked yet, because it depends on another change"
		} else if err := c.checkSchema(ctx, p, v, s); err != nil {
			return err
		}
		uncheckable[it.Name] = true
	}
	return c.findSuperseded(ctx, p, r.numbers)
}

// Superseded is a subject whose latest version is not the last that its file declares. Registering that again would change nothing.
type Superseded struct {
	Subject  string `json:"subject"`
	Declared int32  `json:"declared"`
	Latest   int32  `json:"latest"`
}

func (s Superseded) String() string {
	return human.OneLine(fmt.Sprintf("schema %s: the file ends with version %d, but the latest is %d; declare that one last, or withdraw it with "+
		"`millrace schema delete %s --version %[3]d`", s.Subject, s.Declared, s.Latest, human.ShellArgument(s.Subject, "SUBJECT")))
}

func (c *Cluster) findSuperseded(ctx context.Context, p *Plan, numbers map[*version]int32) error {
	last := func(it *item) int32 { return numbers[it.versions[len(it.versions)-1]] }
	// A version that is not registered yet becomes the latest.
	registered := slices.DeleteFunc(p.spec.items(), func(it *item) bool {
		return len(it.versions) == 0 || last(it) == 0
	})
	latest, err := parallel.Map(registered, func(it *item) (int32, error) {
		n, err := c.Registry.Latest(ctx, it.Name)
		return n, registryError(ctx, it.position(), it.ID, err)
	})
	for i, n := range latest {
		if it := registered[i]; n > last(it) {
			p.Superseded = append(p.Superseded, Superseded{it.Name, last(it), n})
		}
	}
	return err
}

// observeDroppedSchemas reads whether dropped subjects and levels still exist. Files without schemas must not depend on a registry,
// so a failure only makes the rest unknown.
func (c *Cluster) observeDroppedSchemas(ctx context.Context, s *state, drops []drop) {
	var failure error
	for _, d := range drops {
		if d.Kind != kindSchema {
			continue
		}
		exists := false
		if failure == nil {
			exists, failure = c.registryHas(ctx, d.ID)
		}
		if failure != nil {
			s.unknown[d.resource()] = failure
		} else if exists {
			s.items[d.ID] = &found{}
		}
	}
}

func (c *Cluster) registryHas(ctx context.Context, id ID) (bool, error) {
	if id.Key == compatibilityKey {
		level, err := c.Registry.Compatibility(ctx, id.Name)
		return level != "", err
	}
	latest, err := c.Registry.Latest(ctx, id.Name)
	return latest != 0, err
}

func (c *Cluster) checkSchema(ctx context.Context, p *Plan, v *version, s Schema) error {
	reasons, err := c.Registry.Check(ctx, v.subject.Name, s)
	if err != nil {
		return registryError(ctx, v.position(), v.subject.ID, err)
	}
	if len(reasons) > 0 {
		p.problems = append(p.problems, fmt.Sprintf("%s: %v: the registry would reject it: %s", v.position(), v.subject.ID, strings.Join(reasons, "; ")))
	}
	return nil
}

func (c *Cluster) sendSchema(ctx context.Context, ch *Change) error {
	if ch.version == nil {
		return c.setLevel(ctx, ch.item)
	}
	s, ok, err := schemaResolver{c.Registry, map[*version]int32{}}.resolve(ctx, ch.version)
	if err != nil {
		return err
	}
	if !ok {
		return errors.New("a schema that it refers to is not registered")
	}
	if ch.version.unchecked {
		return c.registerUnchecked(ctx, ch.item, s)
	}
	return c.Registry.Register(ctx, ch.Name, s)
}

// setLevel sets the level that a subject, or its compatibility item, declares.
func (c *Cluster) setLevel(ctx context.Context, it *item) error {
	if it.value == inheritedLevel {
		return c.Registry.SetCompatibility(ctx, it.Name, "")
	}
	return c.Registry.SetCompatibility(ctx, it.Name, it.value)
}

// registerUnchecked suspends the subject's level if that forbids the schema. The file declares the level, so the next run restores
// it if this one is killed.
func (c *Cluster) registerUnchecked(ctx context.Context, subject *item, s Schema) error {
	reasons, err := c.Registry.Check(ctx, subject.Name, s)
	if err != nil {
		return err
	}
	if len(reasons) == 0 {
		return c.Registry.Register(ctx, subject.Name, s)
	}
	err = c.Registry.SetCompatibility(ctx, subject.Name, "NONE")
	if err == nil {
		err = c.Registry.Register(ctx, subject.Name, s)
	}
	restoring, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.Timeout)
	defer cancel()
	return errors.Join(err, c.setLevel(restoring, subject))
}
