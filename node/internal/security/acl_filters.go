package security

import (
	"slices"

	"millrace/node/access"
)

// filterIndex finds the filters of a request that match an ACL, without trying all of them.
type filterIndex struct {
	filters map[filterKey][]indexedFilter
	// shapes are the distinct combinations of texts that the filters specify.
	shapes []filterShape
}

type indexedFilter struct {
	access.Filter
	// position is the filter's index in the request.
	position int
}

// filterShape says which texts an ACL must share with a filter.
type filterShape struct{ name, principal, host bool }

type filterKey struct {
	shape                 filterShape
	name, principal, host string
}

func (s filterShape) key(name, principal, host *string) filterKey {
	key := filterKey{shape: s}
	if s.name {
		key.name = *name
	}
	if s.principal {
		key.principal = *principal
	}
	if s.host {
		key.host = *host
	}
	return key
}

func (x *filterIndex) add(f access.Filter, position int) {
	// A filter of the type MATCH also selects prefixes of its name, and the wildcard.
	shape := filterShape{f.Name != nil && f.Pattern != access.Match, f.Principal != nil, f.Host != nil}
	if !slices.Contains(x.shapes, shape) {
		x.shapes = append(x.shapes, shape)
	}
	if x.filters == nil {
		x.filters = map[filterKey][]indexedFilter{}
	}
	key := shape.key(f.Name, f.Principal, f.Host)
	x.filters[key] = append(x.filters[key], indexedFilter{f, position})
}

// matching appends the positions of the filters that match an ACL.
func (x *filterIndex) matching(positions []int, e *access.Entry) []int {
	for _, shape := range x.shapes {
		candidates := x.filters[shape.key(&e.Name, &e.Principal, &e.Host)]
		for i := range candidates {
			if candidates[i].Matches(e) {
				positions = append(positions, candidates[i].position)
			}
		}
	}
	return positions
}
