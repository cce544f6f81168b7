// Package partition iterates over maps in every way that is judged.
package partition

import (
	"maps"
	"reflect"
	"slices"
	"sort"
	"strings"
)

type table map[string]int

func accepted(m table, other map[string]int) (int, []string, bool) {
	n, most, any := 0, 0, false
	for range m {
		n++
	}
	for _, v := range m {
		n += v * 2
	}
	for k, v := range m {
		if v == 0 || strings.HasPrefix(k, "x") {
			delete(m, k)
			continue
		}
		twice := v * 2
		other[k] = twice
		any = true
	}
	for _, v := range m {
		most = max(most, v)
	}
	highest := map[int]int{}
	for _, v := range m {
		highest[v%10] = max(highest[v%10], v)
	}
	var keys, long []string
	for k := range m {
		keys = append(keys, k)
	}
	sort.Strings(keys)
	for k, v := range m {
		if v > 3 {
			long = append(long, k)
		}
	}
	slices.SortFunc(long, func(a, b string) int { return len(a) - len(b) })
	keys = append(keys, slices.Sorted(maps.Keys(m))...)
	for _, k := range keys {
		println(k)
	}
	return most, keys, any
}

func existential(m table) bool {
	for _, v := range m {
		if v > 3 {
			return true
		}
	}
	return false
}

func refused(m table, f func(string)) (string, float64) {
	for k := range m { // want "it calls"
		f(k)
	}
	last, sum, text := "", 0.0, ""
	for k, v := range m { // want "the last assignment"
		_ = v
		last = k
	}
	for _, v := range m { // want "only on integers"
		sum += float64(v)
	}
	for k := range m { // want "only on integers"
		text += k
	}
	var keys []string
	for k := range m { // want "keys is not sorted right after"
		keys = append(keys, k)
	}
	f(keys[0])
	var values []int
	for _, v := range m { // want "values is not sorted right after"
		values = append(values, v)
	}
	sort.Slice(values, func(i, j int) bool { return values[i]/10 < values[j]/10 })
	for k := range m { // want "break depends on the first element"
		last = "x"
		_ = k
		break
	}
	n := 0
	for _, v := range m { // want "it reads n, which it also modifies"
		if n < 3 {
			n += v
		}
	}
	for k := range m { // want "deletes keys that it may not have visited"
		delete(m, k+"x")
	}
	return last + text, sum
}

func first(m table) string {
	for k := range m { // want "the return value depends"
		return k
	}
	return ""
}

func either(m table) int {
	for _, v := range m { // want "return statements have different values"
		if v > 1 {
			return 1
		}
		if v < 0 {
			return 2
		}
	}
	return 0
}

func iterators(m table) {
	for k := range maps.Keys(m) { // want "maps.Keys depends on map iteration order"
		println(k)
	}
	_ = slices.Collect(maps.Values(m)) // want "maps.Values depends on"
	_ = reflect.ValueOf(m).MapKeys()   // want "reflect's MapKeys depends on"
}

func excused(m table, f func(string)) {
	//host:ordered f only counts
	for k := range m {
		f(k)
	}
	for k := range m { //host:ordered f only counts
		f(k)
	}
	//host:ordered f only counts, and the reason for that
	// takes two lines
	for k := range m {
		f(k)
	}
	//host:ordered // want "needs a reason"
	for k := range m { // want "it calls"
		f(k)
	}
	//host:ordered nothing to see // want "no order-dependent map iteration"
	for i := range 3 {
		_ = i
	}
}
