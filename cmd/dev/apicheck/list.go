package main

import (
	"fmt"
	"go/types"
	"slices"
	"strings"
)

// lister collects the lines of one package.
type lister struct {
	pkg *types.Package
	// aliases has the public name of each internal type that has one.
	aliases map[*types.TypeName]*types.TypeName
	lines   []string
}

// list returns the sorted lines of the packages.
func list(packages []*types.Package) []string {
	aliases := map[*types.TypeName]*types.TypeName{}
	for _, p := range packages {
		for _, o := range exported(p) {
			if name, ok := o.(*types.TypeName); ok && name.IsAlias() {
				if to, ok := types.Unalias(name.Type()).(*types.Named); ok && internal(to.Obj()) && aliases[to.Obj()] == nil {
					aliases[to.Obj()] = name
				}
			}
		}
	}
	var lines []string
	for _, p := range packages {
		l := &lister{pkg: p, aliases: aliases}
		for _, o := range exported(p) {
			l.object(o)
		}
		lines = append(lines, l.lines...)
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

func exported(p *types.Package) (objects []types.Object) {
	for _, name := range p.Scope().Names() {
		if o := p.Scope().Lookup(name); o.Exported() {
			objects = append(objects, o)
		}
	}
	return objects
}

func internal(o types.Object) bool {
	return o.Pkg() != nil && strings.Contains(o.Pkg().Path()+"/", "/internal/")
}

func (l *lister) add(format string, args ...any) {
	l.lines = append(l.lines, "pkg "+l.pkg.Path()+", "+fmt.Sprintf(format, args...))
}

func (l *lister) object(o types.Object) {
	switch o := o.(type) {
	case *types.Const:
		l.add("const %s %s = %s", o.Name(), l.typeString(o.Type()), o.Val().ExactString())
	case *types.Var:
		l.add("var %s %s", o.Name(), l.typeString(o.Type()))
	case *types.Func:
		l.add("func %s%s", o.Name(), l.signature(o.Signature()))
	case *types.TypeName:
		named, ok := types.Unalias(o.Type()).(*types.Named)
		if o.IsAlias() && (!ok || l.aliases[named.Obj()] != o) {
			l.add("type %s = %s", o.Name(), l.typeString(o.Type()))
			return
		}
		l.named(o.Name()+l.typeParams(named.TypeParams()), named)
	}
}

func (l *lister) named(name string, t *types.Named) {
	switch u := t.Underlying().(type) {
	case *types.Struct:
		l.add("type %s struct", name)
		l.fields(name, u)
	case *types.Interface:
		var names []string
		for m := range u.Methods() {
			if !m.Exported() {
				names = append(names, "unexported methods")
				continue
			}
			names = append(names, m.Name())
			l.add("type %s interface, %s%s", name, m.Name(), l.signature(m.Signature()))
		}
		slices.Sort(names)
		l.add("type %s interface { %s }", name, strings.Join(slices.Compact(names), ", "))
		return
	default:
		l.add("type %s %s", name, l.typeString(u))
	}
	ofValue := types.NewMethodSet(t)
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if !m.Obj().Exported() {
			continue
		}
		receiver := name
		if ofValue.Lookup(nil, m.Obj().Name()) == nil {
			receiver = "*" + name
		}
		l.add("method (%s) %s%s", receiver, m.Obj().Name(), l.signature(m.Type().(*types.Signature)))
	}
}

// fields lists the exported fields, including those promoted from unexported embedded structs.
func (l *lister) fields(name string, s *types.Struct) {
	for f := range s.Fields() {
		switch {
		case f.Exported() && f.Embedded():
			l.add("type %s struct, embedded %s", name, l.typeString(f.Type()))
		case f.Exported():
			l.add("type %s struct, %s %s", name, f.Name(), l.typeString(f.Type()))
		case f.Embedded():
			t := f.Type()
			if p, ok := t.(*types.Pointer); ok {
				t = p.Elem()
			}
			if inner, ok := t.Underlying().(*types.Struct); ok {
				l.fields(name, inner)
			}
		}
	}
}
