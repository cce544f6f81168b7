package faultrule

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"millrace/net/wire"
)

// api is what table.go says about one API.
type api struct {
	key    int16
	places []*place
	topics []path // those that lead through the request's topics
}

// place is where responses have certain error codes.
type place struct {
	codes []wire.ErrorCode
	paths []path
}

// path leads through nested arrays to the structs that have the error. Without steps, that is the response itself.
type path struct {
	first, last int16 // versions
	steps       []step
}

// step names an array of the request, and the array of the response that has a result for each entry, if there is one.
type step struct {
	request, response string
	topics            bool // the entries are topics
}

// place returns where the API has that code, or nil if it never does. A forced code goes to the first place.
func (a *api) place(code wire.ErrorCode, force bool) *place {
	for _, p := range a.places {
		if slices.Contains(p.codes, code) {
			return p
		}
	}
	if force {
		return a.places[0]
	}
	return nil
}

func (a *api) errorNames() []string {
	var names []string
	for _, p := range a.places {
		for _, code := range p.codes {
			names = append(names, code.String())
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// perTopic reports whether topics fail independently. It is false for nil.
func (p *place) perTopic() bool {
	return p != nil && !slices.ContainsFunc(p.paths, func(q path) bool { return !q.hasTopics() })
}

func (p *place) pathsOf(version int16) []path {
	return slices.DeleteFunc(slices.Clone(p.paths), func(q path) bool { return version < q.first || version > q.last })
}

func (p path) hasTopics() bool {
	return slices.ContainsFunc(p.steps, func(s step) bool { return s.topics })
}

// at parses one entry of the table: the names of codes, and paths in the notation that table.go describes. A mistake panics.
func at(codes string, paths ...string) *place {
	p := &place{}
	for name := range strings.FieldsSeq(codes) {
		code := lookupCode(name)
		if code == wire.ErrNone {
			panic("faultrule: the table has the unknown error " + name)
		}
		p.codes = append(p.codes, code)
	}
	for _, text := range paths {
		p.paths = append(p.paths, parsePath(text))
	}
	return p
}

func parsePath(text string) path {
	p := path{last: math.MaxInt16}
	if versions, rest, ok := strings.Cut(text, ":"); ok {
		if n, _ := fmt.Sscanf(versions, "%d-%d", &p.first, &p.last); n == 0 {
			panic("faultrule: the table has the invalid versions " + versions)
		}
		text = rest
	}
	for word := range strings.FieldsSeq(text) {
		var s step
		var renamed bool
		word, s.topics = strings.CutPrefix(word, "*")
		if s.request, s.response, renamed = strings.Cut(word, ">"); !renamed {
			s.response = s.request
		}
		p.steps = append(p.steps, s)
	}
	return p
}
