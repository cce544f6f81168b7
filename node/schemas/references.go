package schemas

import (
	"cmp"
	"slices"
)

// Limits on references.
const (
	MaxReferences     = 100  // of one schema
	MaxImports        = 1000 // direct and indirect
	MaxReferenceDepth = 32
	MaxImportBytes    = 16 << 20 // the texts of all imports
)

// Imported is a resolved reference.
type Imported struct {
	Name string
	*Version
	// Fallback marks a second list of imports, which follows the first if a name has two texts. In it, direct references
	// take precedence. A stored schema may have been accepted with that list, and parse with no other.
	Fallback bool
}

// Pin returns the references of a new schema, with Latest replaced by a number. They must exist and not be deleted, unless the
// schema is imported or only looked up.
func (m *Image) Pin(context string, references []Reference, includeDeleted bool) ([]Reference, error) {
	if len(references) > MaxReferences {
		return nil, refuse(InvalidSchema, "The schema has %d references; the limit is %d.", len(references), MaxReferences)
	}
	pinned := slices.Clone(references)
	for i, r := range pinned {
		if r.Name == "" || r.Subject == "" {
			return nil, refuse(InvalidSchema, "Reference %d needs a name, a subject and a version.", i+1)
		}
		v, err := m.Version(Within(context, r.Subject), r.Version, includeDeleted && r.Version != Latest)
		if err != nil {
			return nil, missingReference(r)
		}
		pinned[i].Version = v.Number
	}
	return pinned, nil
}

func missingReference(r Reference) error {
	return refuse(InvalidSchema, "The reference %q is to version %d of subject '%s', which is not registered.", r.Name, r.Version, r.Subject)
}

// Finder returns a version of a subject, which has its context. The version is nil if it does not exist.
type Finder func(subject string, version int32) (*Version, error)

func (m *Image) find(subject string, version int32) (*Version, error) {
	return m.version(subject, version), nil
}

// Imports resolves references, direct and indirect. Each import comes after those that it depends on. Of two versions
// under one name, the one that is reached first is used, as in Confluent's clients.
func (m *Image) Imports(context string, references []Reference) ([]Imported, error) {
	return Finder(m.find).Imports(context, references)
}

// ConflictingReferences returns an error if references, direct or indirect, give one name two texts. Records of such a
// schema would be read differently by different clients.
func (m *Image) ConflictingReferences(context string, references []Reference) error {
	r, _ := Finder(m.find).resolve(context, references, nil)
	return r.conflict
}

// Imports is Image.Imports for any registry.
func (f Finder) Imports(context string, references []Reference) ([]Imported, error) {
	if len(references) == 0 {
		return nil, nil
	}
	first, err := f.resolve(context, references, nil)
	if err != nil {
		return nil, err
	}
	if first.conflict == nil {
		return first.imports, nil
	}
	direct := map[string]Reference{}
	for _, ref := range slices.Backward(references) {
		ref.Subject = Within(context, ref.Subject)
		direct[ref.Name] = ref
	}
	second, err := f.resolve(context, references, direct)
	if err != nil {
		return first.imports, nil
	}
	return append(first.imports, second.imports...), nil
}

func (f Finder) resolve(context string, references []Reference, direct map[string]Reference) (*resolver, error) {
	r := &resolver{
		find: f, direct: direct,
		chosen: map[string]*Version{}, heights: map[string]int{}, compared: map[Reference]bool{},
	}
	_, err := r.visit(context, references, 1)
	return r, err
}

type resolver struct {
	find Finder
	// direct has the references that take precedence, or is nil.
	direct map[string]Reference
	chosen map[string]*Version
	// heights has the longest chain from each name visited; 0 while it is in progress.
	heights  map[string]int
	compared map[Reference]bool
	imports  []Imported
	bytes    int
	conflict error
}

// visit returns the length of the longest chain of references.
func (r *resolver) visit(context string, references []Reference, depth int) (longest int, err error) {
	for _, ref := range references {
		ref.Subject = Within(context, ref.Subject)
		ref = cmp.Or(r.direct[ref.Name], ref)
		height, seen := r.heights[ref.Name]
		if depth+max(height-1, 0) > MaxReferenceDepth {
			return 0, refuse(InvalidSchema, "References are nested more than %d deep at %q.", MaxReferenceDepth, ref.Name)
		}
		if seen {
			r.compare(ref)
		} else if height, err = r.add(ref, depth); err != nil {
			return 0, err
		}
		longest = max(longest, height)
	}
	return longest, nil
}

func (r *resolver) add(ref Reference, depth int) (height int, err error) {
	v, err := r.find(ref.Subject, ref.Version)
	if v == nil {
		return 0, cmp.Or(err, missingReference(ref))
	}
	r.heights[ref.Name], r.chosen[ref.Name], r.compared[ref] = 0, v, true
	if r.bytes += len(v.Text); len(r.heights) > MaxImports || r.bytes > MaxImportBytes {
		return 0, refuse(InvalidSchema, "The direct and indirect references exceed the limit of %d schemas or %d MiB.", MaxImports, MaxImportBytes>>20)
	}
	if height, err = r.visit(v.Context, v.References, depth+1); err != nil {
		return 0, err
	}
	r.heights[ref.Name] = height + 1
	r.imports = append(r.imports, Imported{ref.Name, v, r.direct != nil})
	return height + 1, nil
}

// compare notes a conflict if a reference differs from the version that was chosen for its name, also in what it refers to.
func (r *resolver) compare(ref Reference) {
	chosen := r.chosen[ref.Name]
	if chosen == nil || r.compared[ref] || r.conflict != nil || len(r.compared) > 2*MaxImports {
		return
	}
	r.compared[ref] = true
	other, _ := r.find(ref.Subject, ref.Version) // the version is not used, so the schema parses without it
	if other == nil {
		return
	}
	if other.Text != chosen.Text {
		r.conflict = refuse(InvalidSchema, "The references give %q two texts: version %d of subject '%s', and version %d of "+
			"subject '%s'. Clients would read records differently: refer to one of them throughout, or use two names.",
			ref.Name, chosen.Number, chosen.Subject, other.Number, other.Subject)
	}
	for _, inner := range other.References {
		inner.Subject = Within(other.Context, inner.Subject)
		r.compare(inner)
	}
}
