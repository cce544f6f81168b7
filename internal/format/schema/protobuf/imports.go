package protobuf

import (
	"errors"
	"fmt"
	"slices"

	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"millrace/internal/format/schema"
)

const (
	// maxImportBytes limits the texts of all references together.
	maxImportBytes = 16 * schema.MaxBytes
	// maxLookups limits the sum, over all files, of the type names in a file times the files in which the linker looks for each.
	maxLookups = 2_000_000
)

// compiler compiles one schema, and each of its imports once.
type compiler struct {
	references []schema.Import
	byName     map[string]int       // index in references
	loaded     map[string]*imported // nil while the file is being compiled
	depth      int
	lookups    int
	symbols    linker.Symbols
	files      protoregistry.Files
	// qualifies makes options go through qualifyOptionExtensions.
	qualifies bool
}

type imported struct {
	file linker.File
	// paths counts the file and the chains of public imports that start at it. The libraries follow every chain, and their number
	// can grow exponentially.
	paths int
}

func newCompiler(references []schema.Import) (*compiler, error) {
	if len(references) > schema.MaxImports {
		return nil, fmt.Errorf("the schema has more than %d direct and indirect references", schema.MaxImports)
	}
	c := &compiler{references: references, byName: map[string]int{}, loaded: map[string]*imported{}}
	size := 0
	for i, r := range references {
		c.byName[r.Name] = i
		size += len(r.Text)
	}
	if size > maxImportBytes {
		return nil, fmt.Errorf("%w: its references have %d bytes, and the limit is %d", schema.ErrTooLarge, size, maxImportBytes)
	}
	return c, nil
}

// rootName is the file name of the schema itself: the one that clients use, unless a reference has it.
func (c *compiler) rootName() string {
	for name := "default"; ; name += "_" {
		if _, taken := c.byName[name]; !taken {
			return name
		}
	}
}

// resolveImports loads the imports of a file and rewrites its list to those that exist. If one is missing, the earlier references
// are imported in its place, because Karapace does not require a reference to have the name of its import.
func (c *compiler) resolveImports(file *descriptorpb.FileDescriptorProto, earlier int) (deps linker.Files, missing []string, err error) {
	var found importList
	paths := 1
	add := func(imp importStatement) error {
		if slices.ContainsFunc(found, func(f importStatement) bool { return f.path == imp.path }) {
			return nil
		}
		dep, err := c.load(imp.path)
		if dep != nil {
			found, deps, paths = append(found, imp), append(deps, dep.file), paths+dep.paths
		} else if err == nil {
			missing = append(missing, imp.path)
		}
		return err
	}
	for _, imp := range importsOf(file) {
		if err := add(imp); err != nil {
			return nil, nil, err
		}
	}
	if len(missing) > 0 {
		for _, r := range c.references[:earlier] {
			if r.Name == file.GetName() {
				continue
			}
			if err := add(importStatement{path: r.Name}); err != nil {
				return nil, nil, err
			}
		}
	}
	found.assignTo(file)

	c.lookups += paths * (1 + countNames(file))
	if paths > 2*schema.MaxImports || c.lookups > maxLookups {
		return nil, nil, fmt.Errorf("the schema sees too many files for its size: %d through its imports and their public imports", paths-1)
	}
	return deps, missing, nil
}

// countNames counts the type names and options that the linker has to look up.
func countNames(file *descriptorpb.FileDescriptorProto) int {
	n := 0
	visit(file.ProtoReflect(), func(m protoreflect.Message) {
		switch m := m.Interface().(type) {
		case *descriptorpb.FieldDescriptorProto:
			if m.TypeName != nil || m.Extendee != nil {
				n++
			}
		case *descriptorpb.UninterpretedOption_NamePart:
			if m.GetIsExtension() {
				n++
			}
		case *descriptorpb.MethodDescriptorProto:
			n += 2
		}
	})
	return n
}

// load returns nil for a file that is neither a reference nor built in.
func (c *compiler) load(path string) (*imported, error) {
	if dep, ok := c.loaded[path]; ok {
		if dep == nil {
			return nil, fmt.Errorf("%q imports itself, directly or through other files", path)
		}
		return dep, nil
	}
	if file := wellKnownFile(path); file != nil {
		return c.loadWellKnown(file)
	}
	text := builtinText(path)
	index, referenced := c.byName[path]
	if referenced {
		text = c.references[index].Text
		if c.depth++; c.depth > schema.MaxReferenceDepth {
			return nil, fmt.Errorf("references are nested more than %d deep", schema.MaxReferenceDepth)
		}
		defer func() { c.depth-- }()
	} else if text == "" {
		return nil, nil
	}

	c.loaded[path] = nil
	u, err := c.compile(path, text, index)
	if err == nil {
		_, _, err = c.register(u)
	}
	if err != nil {
		if _, named := errors.AsType[*referenceError](err); !named {
			err = &referenceError{path, err}
		}
		return nil, err
	}
	dep := &imported{file: u.linked, paths: 1}
	for _, imp := range importsOf(u.linked.FileDescriptorProto()) {
		if imp.modifier == "public" {
			dep.paths += c.loaded[imp.path].paths
		}
	}
	c.loaded[path] = dep
	return dep, nil
}

func (c *compiler) loadWellKnown(file protoreflect.FileDescriptor) (*imported, error) {
	var deps linker.Files
	for i := range file.Imports().Len() {
		dep, err := c.load(file.Imports().Get(i).Path())
		if err != nil {
			return nil, err
		}
		deps = append(deps, dep.file)
	}
	linked, err := linker.NewFile(file, deps)
	if err != nil {
		return nil, err
	}
	dep := &imported{file: linked, paths: 1}
	c.loaded[file.Path()] = dep
	return dep, libraryError(c.files.RegisterFile(file))
}

// referenceError names the file in which an error was found.
type referenceError struct {
	path string
	err  error
}

func (e *referenceError) Error() string { return fmt.Sprintf("reference %q: %v", e.path, e.err) }
func (e *referenceError) Unwrap() error { return e.err }

type importStatement struct {
	path     string
	modifier string // "", "public" or "weak"
}

type importList []importStatement

func importsOf(file *descriptorpb.FileDescriptorProto) importList {
	list := make(importList, len(file.Dependency))
	for i, path := range file.Dependency {
		list[i].path = path
	}
	mark := func(indexes []int32, modifier string) {
		for _, i := range indexes {
			if i >= 0 && int(i) < len(list) {
				list[i].modifier = modifier
			}
		}
	}
	mark(file.WeakDependency, "weak")
	mark(file.PublicDependency, "public")
	return list
}

func (l importList) assignTo(file *descriptorpb.FileDescriptorProto) {
	file.Dependency, file.PublicDependency, file.WeakDependency = nil, nil, nil
	for i, imp := range l {
		file.Dependency = append(file.Dependency, imp.path)
		switch imp.modifier {
		case "public":
			file.PublicDependency = append(file.PublicDependency, int32(i))
		case "weak":
			file.WeakDependency = append(file.WeakDependency, int32(i))
		}
	}
}
