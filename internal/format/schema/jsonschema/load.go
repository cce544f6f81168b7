package jsonschema

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	lib "github.com/santhosh-tekuri/jsonschema/v6"

	"millrace/internal/format/schema"
)

// The URLs of documents without an absolute name. Nothing is ever fetched from them.
const (
	baseURL = "millrace://registry/"
	rootURL = baseURL + ".root"
)

// Limits for a schema together with the imports that it uses. The library's compile time is quadratic in the number of subschemas.
const (
	maxTotalBytes    = 8 * schema.MaxBytes
	maxObjects       = 40_000   // JSON objects and booleans, each of which may be a subschema
	maxLocationBytes = 8 << 20  // of the JSON Pointers of all subschemas
	maxIndexCopies   = 30 << 20 // references that may lead outside the draft's keywords, times subschemas
	maxURLBytes      = 2 * schema.MaxNameBytes
)

// loader gives the library the documents of a Source, and nothing else.
type loader struct {
	byName  map[string]string // an import's name to its URL
	texts   map[string]string // by URL
	imports []schema.Import
	aliased map[string]bool // see preparer.aliased
	anchors []string        // the locations of $dynamicAnchor
	// resources has the locations of the subschemas with an identifier.
	resources map[string]bool
	compiler  *lib.Compiler
	// limited applies the limits for a new schema. tooCostly is their error, which the library would turn into text.
	limited   bool
	tooCostly error
	size
}

// size measures the documents that were loaded.
type size struct {
	bytes, names, located int
	objects               int
	regular               int // the objects at places where the draft expects subschemas
	refs                  map[string]bool
	// subschemas counts what the library may compile. foreignNames has the lastToken of those that are not regular.
	subschemas   int
	foreignNames map[string]bool
	patternSteps int64
}

func newLoader(imports []schema.Import) (*loader, error) {
	if len(imports) > schema.MaxImports {
		return nil, fmt.Errorf("the schema has %d direct and indirect references, and the limit is %d", len(imports), schema.MaxImports)
	}
	l := &loader{byName: map[string]string{}, texts: map[string]string{}, imports: imports, aliased: map[string]bool{}}
	l.refs, l.resources, l.foreignNames = map[string]bool{}, map[string]bool{}, map[string]bool{}
	base, err := url.Parse(baseURL)
	if err != nil {
		return nil, err
	}
	for _, imported := range imports {
		name := importName(imported.Name)
		address := baseURL + url.QueryEscape(name)
		if u, err := base.Parse(escapeURL(name)); err == nil {
			address = u.String()
		}
		l.byName[name], l.texts[address] = address, imported.Text
	}
	return l, nil
}

func importName(ref string) string {
	name, _, _ := strings.Cut(ref, "#")
	return strings.TrimPrefix(name, "./")
}

// Load implements the library's URLLoader.
func (l *loader) Load(address string) (any, error) {
	text, ok := l.texts[address]
	if !ok {
		l.indexByID()
		if text, ok = l.texts[address]; !ok {
			return nil, errors.New("it is not among the schema's references, and nothing is fetched from the network or the disk: " +
				"register it under a subject, and add a reference with this name")
		}
	}
	doc, err := readDocument(text)
	if err != nil {
		return nil, err
	}
	return doc.value, l.admit(address, doc)
}

// indexByID makes the imports available under their own $id, too.
func (l *loader) indexByID() {
	read := 0
	for _, imported := range l.imports {
		if read += len(imported.Text); read > maxTotalBytes {
			break
		}
		doc, _ := readDocument(imported.Text) // an unreadable import has no $id
		root, _ := doc.value.(map[string]any)
		id, _ := root["$id"].(string)
		if id = escapeURL(importName(id)); l.texts[id] == "" {
			l.texts[id] = imported.Text
		}
	}
	l.imports = nil
}

// admit prepares a document for the library, and checks the limits.
func (l *loader) admit(address string, doc schemaText) error {
	l.bytes += len(doc.canonical)
	l.measure(doc.value)
	switch {
	case l.bytes > maxTotalBytes:
		return fmt.Errorf("%w: with its references it has more than %d bytes", schema.ErrTooLarge, maxTotalBytes)
	case l.objects > maxObjects:
		return fmt.Errorf("the schema has more than %d subschemas and other JSON objects", maxObjects)
	}
	if err := l.prepare(address, doc.value); err != nil {
		return err
	}
	switch {
	case l.located > maxLocationBytes:
		return fmt.Errorf("the paths of the subschemas have more than %d bytes in total: use less nesting or shorter names", maxLocationBytes)
	case l.names > schema.MaxNames:
		return fmt.Errorf("the schema has more than %d properties and definitions", schema.MaxNames)
	case min(len(l.refs), l.objects-l.regular)*l.objects > maxIndexCopies:
		return errors.New(`the schema has too many targets of $ref for its size: move them to "definitions"`)
	}
	return l.checkCompileCost()
}

func (s *size) measure(value any) {
	switch v := value.(type) {
	case bool:
		s.objects++
	case []any:
		for _, item := range v {
			s.measure(item)
		}
	case map[string]any:
		s.objects++
		for key, member := range v {
			if ref, ok := member.(string); ok && (key == "$ref" || key == "$dynamicRef" || key == "$recursiveRef") {
				s.refs[ref] = true
			}
			s.measure(member)
		}
	}
}

// compile returns the root, followed by the subschemas that only a $dynamicRef may reach.
func (l *loader) compile(doc schemaText) ([]*lib.Schema, error) {
	if err := l.admit(rootURL, doc); err != nil {
		return nil, err
	}
	compiler := lib.NewCompiler()
	l.compiler = compiler
	compiler.DefaultDraft(lib.Draft7)
	compiler.UseLoader(l)
	compiler.AssertFormat() // only so that all drafts keep the format's name: the validator does not check it
	compiler.UseRegexpEngine((&patterns{compiled: map[string]*pattern{}, afford: l.affordPattern}).compile)
	if err := compiler.AddResource(rootURL, doc.value); err != nil {
		return nil, l.explain(err)
	}
	var roots []*lib.Schema
	for i, location := 0, rootURL; ; i++ {
		compiled, err := compiler.Compile(location)
		if err != nil {
			return nil, l.explain(err)
		}
		roots = append(roots, compiled)
		if i == len(l.anchors) { // which grows as imports are loaded
			return roots, nil
		}
		location = l.anchors[i]
	}
}

// resourceOf returns the closest schema around a subschema that has an identifier, or else the root of its document.
func (l *loader) resourceOf(s *lib.Schema) (*lib.Schema, error) {
	location := s.Location
	for !l.resources[location] && strings.LastIndexByte(location, '/') > strings.IndexByte(location, '#') {
		location = location[:strings.LastIndexByte(location, '/')]
	}
	root, err := l.compiler.Compile(location) // the library has compiled it with the subschema
	if err != nil {
		return nil, l.explain(err)
	}
	return root, nil
}

// explain rewrites an error of the compiler in the user's terms.
func (l *loader) explain(err error) error {
	if l.tooCostly != nil {
		return l.tooCostly
	}
	switch e := err.(type) {
	case *lib.LoadURLError:
		return fmt.Errorf("cannot resolve the $ref %s: %w", show(l.path(e.URL)), e.Err)
	case *lib.JSONPointerNotFoundError:
		return fmt.Errorf("cannot resolve the $ref %s: the schema has nothing at that path", show(l.path(e.URL)))
	case *lib.SchemaValidationError:
		if invalid, ok := e.Err.(*lib.ValidationError); ok {
			return errors.New("invalid JSON Schema: " + describe(invalid, func(tokens []string) string {
				var location strings.Builder
				location.WriteString(e.URL)
				for _, token := range tokens {
					location.WriteString("/" + url.PathEscape(pointerToken(token)))
				}
				return l.path(location.String())
			}))
		}
	}
	return errors.New(clip(strings.NewReplacer(rootURL, "", baseURL, "").Replace(err.Error()), 1000))
}

// path turns a location of the library into one in the user's text, such as #/properties/id or address.json#/required.
func (l *loader) path(location string) string {
	address, _, _ := strings.Cut(location, "#")
	if l.aliased[address] {
		location = strings.Replace(location, "#/definitions", "#/$defs", 1)
	}
	location = strings.TrimPrefix(strings.TrimPrefix(location, rootURL), baseURL)
	if plain, err := url.PathUnescape(location); err == nil {
		return plain
	}
	return location
}
