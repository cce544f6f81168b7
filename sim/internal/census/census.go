// Package census counts the elements of all collections that are reachable from a value, to find leaks (decision 81).
//
// It reads without synchronization, which is safe in the simulator because only one task runs at a time. It cannot see
// what only a task's stack or a closure refers to.
package census

import (
	"reflect"
	"strings"
)

// Add adds to counts the lengths of the maps and slices that root leads to, by the field that holds them, and the
// number of objects of each type. It leaves out byte slices, and the types of the simulator and of other modules.
func Add(counts map[string]int, root any) {
	w := walker{counts: counts, seen: map[reference]bool{}}
	w.walk(reflect.ValueOf(root), "root")
}

type walker struct {
	counts map[string]int
	seen   map[reference]bool
}

// reference identifies what a pointer, map or slice refers to. A collection that several fields share counts once for
// each, so that the counts do not depend on the order of the walk.
type reference struct {
	address uintptr
	length  int
	of      reflect.Type
	field   string
}

func (w *walker) first(r reference) bool {
	seen := w.seen[r]
	w.seen[r] = true
	return !seen
}

func (w *walker) walk(v reflect.Value, field string) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() && w.first(reference{address: v.Pointer(), of: v.Type()}) {
			w.counts[v.Type().String()]++
			w.walk(v.Elem(), v.Type().Elem().String())
		}
	case reflect.Interface:
		w.walk(v.Elem(), field)
	case reflect.Struct:
		w.walkStruct(v)
	case reflect.Array:
		w.walkElements(v, field)
	case reflect.Slice, reflect.Map:
		isBytes := v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8
		if !isBytes && v.Len() > 0 && w.first(reference{v.Pointer(), v.Len(), v.Type(), field}) {
			w.counts[field] += v.Len()
			w.walkElements(v, field)
		}
	}
}

func (w *walker) walkElements(v reflect.Value, field string) {
	if v.Type().Elem().Kind() <= reflect.Complex128 {
		return // numbers refer to nothing
	}
	for _, element := range v.Seq2() {
		w.walk(element, field)
	}
}

func (w *walker) walkStruct(v reflect.Value) {
	t := v.Type()
	switch path := t.PkgPath(); {
	case path == module+"node/host" && strings.HasPrefix(t.Name(), "Snapshot["):
		// The field is untyped, so the type comes from a method's result.
		peek, _ := reflect.PointerTo(t).MethodByName("Peek")
		w.walk(reflect.NewAt(peek.Type.Out(0).Elem(), v.FieldByName("value").UnsafePointer()), "")
	case path == "" || (strings.HasPrefix(path, module) && !strings.HasPrefix(path, module+"sim")):
		for i := range t.NumField() {
			w.walk(v.Field(i), t.String()+"."+t.Field(i).Name)
		}
	}
}

// module is the prefix of the module's import paths.
var module = strings.TrimSuffix(reflect.TypeFor[walker]().PkgPath(), "sim/internal/census")
