package web

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"millrace/internal/server/web/endpoint"
)

// router matches the patterns of http.ServeMux. That one cannot be used: it redirects paths with dot segments or double slashes, and
// takes a segment "%2F" for a trailing slash, but all of these are valid subjects and group names.
type router struct {
	root segment
	// owners has the group that formats the 404 below each first segment, and first the one for all other paths.
	owners map[string]*endpoint.Group
	first  *endpoint.Group
}

// segment is a node of the tree of patterns. A literal wins over a wildcard, and that over the rest of the path.
type segment struct {
	literals       map[string]*segment
	wildcard, rest *segment
	targets        []*target
}

// target is a route with its group.
type target struct {
	endpoint.Route
	group  *endpoint.Group
	method string
	// names are those of the wildcards; "" for the one that a trailing slash stands for.
	names []string
}

// add adds the routes of a group. Of two routes with the same pattern, the first is served.
func (t *router) add(g *endpoint.Group) {
	if t.first == nil {
		t.first, t.owners = g, map[string]*endpoint.Group{}
	}
	for _, route := range g.Routes {
		to := &target{Route: route, group: g}
		before, path, _ := strings.Cut(route.Pattern, "/")
		to.method = strings.TrimSpace(before)
		parts, at := strings.Split(path, "/"), &t.root
		if t.owners[parts[0]] == nil {
			t.owners[parts[0]] = g
		}
		for _, part := range parts {
			at = at.child(part, to)
		}
		at.targets = append(at.targets, to)
	}
}

func (s *segment) child(part string, to *target) *segment {
	name, next := strings.Trim(part, "{}"), &s.wildcard
	switch {
	case part == "" || strings.HasSuffix(part, "...}"):
		name, next = strings.TrimSuffix(name, "..."), &s.rest
	case part == "{$}" || name == part:
		part = strings.TrimPrefix(part, "{$}")
		if s.literals == nil {
			s.literals = map[string]*segment{}
		}
		if s.literals[part] == nil {
			s.literals[part] = &segment{}
		}
		return s.literals[part]
	}
	to.names = append(to.names, name)
	if *next == nil {
		*next = &segment{}
	}
	return *next
}

// match is the result of routing. Without a target, it is a redirect, a 405 if other methods are allowed, or a 404.
type match struct {
	target *target
	// group is nil for a path that no group owns.
	group    *endpoint.Group
	allowed  []string
	redirect string
}

// find routes a request, and sets its Pattern and path values.
func (t *router) find(r *http.Request) (m match) {
	path := r.URL.RawPath // EscapedPath drops it if the client left some character unescaped
	if path == "" {
		path = r.URL.EscapedPath()
	}
	var partsSpace, valuesSpace [8]string
	parts := partsSpace[:0]
	for part := range strings.SplitSeq(strings.TrimLeft(path, "/"), "/") {
		if plain, err := url.PathUnescape(part); err == nil {
			part = plain
		}
		parts = append(parts, part)
	}
	values := t.root.search(parts, valuesSpace[:0], r.Method, &m)
	last := len(parts) - 1
	if m.target == nil && last > 0 && parts[last] == "" {
		values = t.root.search(parts[:last], valuesSpace[:0], r.Method, &m)
	}
	if m.target != nil {
		m.group, r.Pattern = m.target.group, m.target.Pattern
		for i, name := range m.target.names {
			if name != "" {
				r.SetPathValue(name, values[i])
			}
		}
		return m
	}
	if m.group == nil {
		m.group = t.owners[parts[0]]
	}
	if last == 0 && m.allowed == nil { // as from /ui to /ui/
		var below match
		t.root.search(append(parts, ""), nil, r.Method, &below)
		if below.target != nil {
			m.redirect = "/" + url.PathEscape(parts[0]) + "/"
		}
	}
	return m
}

// search sets m.target and returns the values of its wildcards, or collects the methods that the path allows.
func (s *segment) search(parts, values []string, method string, m *match) []string {
	if s == nil {
		return nil
	}
	if len(parts) == 0 {
		s.choose(method, m)
		return values
	}
	found := s.literals[parts[0]].search(parts[1:], values, method, m)
	if m.target != nil {
		return found
	}
	if parts[0] != "" && s.wildcard != nil {
		found := s.wildcard.search(parts[1:], append(values, parts[0]), method, m)
		if m.target != nil {
			return found
		}
	}
	if parts[0] == "" && len(parts) > 1 && s.literals[parts[1]] != nil { // a double slash where no name can be missing
		found := s.search(parts[1:], values, method, m)
		if m.target != nil {
			return found
		}
	}
	if s.rest == nil {
		return nil
	}
	return s.rest.search(nil, append(values, strings.Join(parts, "/")), method, m)
}

func (s *segment) choose(method string, m *match) {
	fallback := method
	if method == http.MethodHead {
		fallback = http.MethodGet
	}
	for _, wanted := range [...]string{method, fallback, ""} {
		if i := slices.IndexFunc(s.targets, func(t *target) bool { return t.method == wanted }); i >= 0 {
			m.target = s.targets[i]
			return
		}
	}
	for _, t := range s.targets {
		if m.group == nil {
			m.group = t.group
		}
		if !slices.Contains(m.allowed, t.method) {
			m.allowed = append(m.allowed, t.method)
		}
	}
}
