package main

import (
	"cmp"
	"fmt"
	"go/types"
	"strings"
)

// typeString is types.TypeString without what a caller cannot depend on: names of parameters, aliases, and the internal packages
// behind public aliases.
func (l *lister) typeString(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		o := t.Obj()
		if alias := l.aliases[o]; alias != nil {
			o = alias
		}
		name := o.Name()
		if o.Pkg() != nil && o.Pkg() != l.pkg {
			name = cmp.Or(listedIn[o.Pkg().Path()], o.Pkg().Path()) + "." + name
		}
		var args []string
		for arg := range t.TypeArgs().Types() {
			args = append(args, l.typeString(arg))
		}
		return cmp.Or(listedAs[name], name) + bracketed(args)
	case *types.Pointer:
		return "*" + l.typeString(t.Elem())
	case *types.Slice:
		return "[]" + l.typeString(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), l.typeString(t.Elem()))
	case *types.Map:
		return "map[" + l.typeString(t.Key()) + "]" + l.typeString(t.Elem())
	case *types.Signature:
		return "func" + l.signature(t)
	case *types.Interface:
		if t.Empty() {
			return "any"
		}
	}
	return types.TypeString(types.Unalias(t), types.RelativeTo(l.pkg))
}

func (l *lister) signature(s *types.Signature) string {
	params, results := l.tuple(s.Params()), l.tuple(s.Results())
	if s.Variadic() {
		params[len(params)-1] = "..." + strings.TrimPrefix(params[len(params)-1], "[]")
	}
	text := l.typeParams(s.TypeParams()) + "(" + strings.Join(params, ", ") + ")"
	switch len(results) {
	case 0:
		return text
	case 1:
		return text + " " + results[0]
	}
	return text + " (" + strings.Join(results, ", ") + ")"
}

func (l *lister) tuple(t *types.Tuple) (names []string) {
	for v := range t.Variables() {
		names = append(names, l.typeString(v.Type()))
	}
	return names
}

func (l *lister) typeParams(list *types.TypeParamList) string {
	var params []string
	for p := range list.TypeParams() {
		params = append(params, p.Obj().Name()+" "+l.typeString(p.Constraint()))
	}
	return bracketed(params)
}

func bracketed(list []string) string {
	if len(list) == 0 {
		return ""
	}
	return "[" + strings.Join(list, ", ") + "]"
}
