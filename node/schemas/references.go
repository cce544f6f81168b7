package schemas

import "slices"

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

// Imports resolves references, direct and indirect. Each import comes after those that it depends on. Of two versions under one
// name, the one that is reached first is used, and a direct reference takes precedence over an indirect one.
func (m *Image) Imports(context string, references []Reference) ([]Imported, error) {
	if len(references) == 0 {
		return nil, nil
	}
	r := resolver{image: m, direct: map[string]*Version{}, heights: map[string]int{}}
	for _, ref := range slices.Backward(references) {
		r.direct[ref.Name] = m.version(Within(context, ref.Subject), ref.Version)
	}
	if _, err := r.visit(context, references, 1); err != nil {
		return nil, err
	}
	return r.imports, nil
}

type resolver struct {
	image   *Image
	direct  map[string]*Version
	heights map[string]int // the longest chain from each name visited; 0 while it is in progress
	imports []Imported
	bytes   int
}

// visit returns the length of the longest chain of references.
func (r *resolver) visit(context string, references []Reference, depth int) (longest int, err error) {
	for _, ref := range references {
		height, seen := r.heights[ref.Name]
		if depth+max(height-1, 0) > MaxReferenceDepth {
			return 0, refuse(InvalidSchema, "References are nested more than %d deep at %q.", MaxReferenceDepth, ref.Name)
		}
		if !seen {
			if height, err = r.add(context, ref, depth); err != nil {
				return 0, err
			}
		}
		longest = max(longest, height)
	}
	return longest, nil
}

func (r *resolver) add(context string, ref Reference, depth int) (height int, err error) {
	v := r.direct[ref.Name]
	if v == nil {
		v = r.image.version(Within(context, ref.Subject), ref.Version)
	}
	if v == nil {
		return 0, missingReference(ref)
	}
	r.heights[ref.Name] = 0
	if r.bytes += len(v.Text); len(r.heights) > MaxImports || r.bytes > MaxImportBytes {
		return 0, refuse(InvalidSchema, "The direct and indirect references exceed the limit of %d schemas or %d MiB.", MaxImports, MaxImportBytes>>20)
	}
	if height, err = r.visit(v.Context, v.References, depth+1); err != nil {
		return 0, err
	}
	r.heights[ref.Name] = height + 1
	r.imports = append(r.imports, Imported{ref.Name, v})
	return height + 1, nil
}
