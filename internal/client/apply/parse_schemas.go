package apply

import (
	"cmp"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"millrace/internal/system/textfile"
	"millrace/node/schemas"
)

// compatibilityKey is the ID.Key of a compatibility level. The level of the whole registry has no ID.Name.
const compatibilityKey = "compatibility"

// inheritedLevel declares that a subject has no level of its own.
const inheritedLevel = "DEFAULT"

var (
	levels      = []string{"NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"}
	schemaTypes = []string{"AVRO", "PROTOBUF", "JSON"}
	// extensionTypes lacks .json, which is used for Avro and for JSON Schema.
	extensionTypes = map[string]string{".avsc": "AVRO", ".proto": "PROTOBUF"}
)

// version is a schema that a subject must have.
type version struct {
	Schema
	subject *item
	line    int
	// label is the number by which references in the files name this version, or 0.
	label int32
	// unchecked means that the version is registered even if the subject's level forbids it.
	unchecked bool
	// targets has an element for each reference: the declared version that it means, or nil for one of the registry.
	targets []*version
}

func (r *reader) choice(into *string, what string, allowed []string) func(*yaml.Node) {
	return func(n *yaml.Node) {
		if *into = strings.ToUpper(r.scalar(n, what)); !slices.Contains(allowed, *into) {
			r.fail(n, "%s must be one of %s", what, strings.Join(allowed, ", "))
		}
	}
}

func (r *reader) compatibility(subject string) func(*yaml.Node) {
	return func(n *yaml.Node) {
		it := &item{ID: ID{kindSchema, subject, compatibilityKey}}
		allowed := levels
		if subject != "" {
			allowed = append(slices.Clone(levels), inheritedLevel)
		}
		r.choice(&it.value, compatibilityKey, allowed)(n)
		r.declare(n, it)
	}
}

func (r *reader) subject(p pair) {
	if isContext(p.name) {
		r.fields(p.value, "a context", handlers{compatibilityKey: r.compatibility(p.name)})
		return
	}
	it := &item{Kind: kindSchema, Name: p.name}
	before := len(r.problems)
	r.fields(p.value, "a subject", handlers{
		compatibilityKey: r.compatibility(p.name),
		"versions":       r.elements("versions", func(n *yaml.Node) { it.versions = append(it.versions, r.version(it, n)) }),
	})
	if len(it.versions) == 0 && len(r.problems) == before {
		r.fail(p.key, "%v needs versions", it.ID)
	}
	if level := r.declared[ID{kindSchema, p.name, compatibilityKey}]; level != nil {
		it.value = level.value
	} else if slices.ContainsFunc(it.versions, func(v *version) bool { return v.unchecked }) {
		r.fail(p.key, "%v has an unchecked version, so it needs compatibility: a level, or %s", it.ID, inheritedLevel)
	}
	r.declare(p.key, it)
}

func (r *reader) version(subject *item, n *yaml.Node) *version {
	v := &version{subject: subject, line: n.Line}
	var path string
	before := len(r.problems)
	r.fields(n, "a version", handlers{
		"file":      r.text(&path, "file"),
		"schema":    r.text(&v.Text, "schema"),
		"type":      r.choice(&v.Type, "type", schemaTypes),
		"version":   r.count(&v.label, "version", math.MaxInt32),
		"unchecked": r.boolean(&v.unchecked, "unchecked"),
		"references": r.elements("references", func(n *yaml.Node) {
			var ref schemas.Reference
			r.fields(n, "a reference", handlers{
				"name": r.text(&ref.Name, "name"), "subject": r.text(&ref.Subject, "subject"), "version": r.count(&ref.Version, "version", math.MaxInt32),
			})
			if ref.Name == "" || ref.Subject == "" {
				r.fail(n, "a reference needs name and subject")
			}
			v.References = append(v.References, ref)
		}),
	})
	v.Type = cmp.Or(v.Type, extensionTypes[strings.ToLower(filepath.Ext(path))])
	switch {
	case len(r.problems) > before:
	case (path == "") == (v.Text == ""):
		r.fail(n, "a version needs either file or schema")
	case v.Type == "":
		r.fail(n, "the version needs a type: %s", strings.Join(schemaTypes, ", "))
	case path != "":
		text, err := textfile.ReadFile(r.referenced(path))
		if err != nil {
			r.fail(n, "%v", err)
		} else if len(text) == 0 {
			r.fail(n, "%s is empty", path)
		}
		v.Text = string(text)
		r.visit(&yaml.Node{Line: n.Line, Value: v.Text})
	}
	return v
}

// linkSchemas finds the declared versions that references mean, since the registry may give them other numbers.
func (r *reader) linkSchemas(spec *Spec) {
	for _, it := range spec.items() {
		r.file = it.file
		for _, v := range it.versions {
			for _, ref := range v.References {
				var found *version
				if subject := r.declared[ID{Kind: kindSchema, Name: schemas.Within(schemas.ContextOf(it.Name), ref.Subject)}]; subject != nil {
					for _, candidate := range subject.versions {
						if ref.Version == 0 || ref.Version == candidate.label {
							found = candidate
						}
					}
				}
				if found == nil && ref.Version == 0 {
					r.failAt(v.line, "the reference to %s needs a version, because no file declares that subject", ref.Subject)
				}
				v.targets = append(v.targets, found)
			}
		}
	}
	if _, cyclic := orderVersions(spec.items()); cyclic != nil {
		r.file = cyclic.subject.file
		r.failAt(cyclic.line, "the references of %v form a cycle", cyclic.subject.ID)
	}
}

// orderVersions returns all versions, each after those that it refers to and after the earlier ones of its subject.
func orderVersions(items []*item) (order []*version, cyclic *version) {
	finished := map[*version]bool{}
	var visit func(v *version)
	visit = func(v *version) {
		if done, seen := finished[v]; seen {
			if !done {
				cyclic = v
			}
			return
		}
		finished[v] = false
		if i := slices.Index(v.subject.versions, v); i > 0 {
			visit(v.subject.versions[i-1])
		}
		for _, t := range v.targets {
			if t != nil {
				visit(t)
			}
		}
		finished[v] = true
		order = append(order, v)
	}
	for _, it := range items {
		for _, v := range it.versions {
			visit(v)
		}
	}
	return order, cyclic
}
