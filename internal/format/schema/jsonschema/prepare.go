package jsonschema

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// preparer rewrites one document for the library, which is stricter than the tools that generate schemas and the registries that
// accept them. The canonical text is not affected.
type preparer struct {
	*loader
	url  string
	root map[string]any
	ids  map[string]bool // the absolute identifiers so far
	// aliased is set if the root's $defs are also its definitions. Before draft 2019-09 the library does not know $defs, and copies
	// its index of the document for each reference into them.
	aliased bool
}

// scope is what a subschema inherits from those around it.
type scope struct {
	draft    int
	base     *url.URL
	resource map[string]any // the closest schema with an identifier
	embedded bool           // the resource is not the root
	pointer  string         // as a URL fragment
	foreign  bool           // below a keyword that the draft does not have
}

// draftOf recognizes a draft by its name anywhere in $schema, since the URL is often misspelled. Anything else is draft 7.
func draftOf(metaschema string) (draft int, canonical string) {
	switch {
	case strings.Contains(metaschema, "2020-12"):
		return 2020, "https://json-schema.org/draft/2020-12/schema"
	case strings.Contains(metaschema, "2019-09"):
		return 2019, "https://json-schema.org/draft/2019-09/schema"
	case strings.Contains(metaschema, "draft-06"):
		return 6, "http://json-schema.org/draft-06/schema"
	case strings.Contains(metaschema, "draft-04"), strings.Contains(metaschema, "draft-03"):
		return 4, "http://json-schema.org/draft-04/schema"
	}
	return 7, "http://json-schema.org/draft-07/schema"
}

func (l *loader) prepare(address string, value any) error {
	root, ok := value.(map[string]any)
	if !ok {
		return nil
	}
	base, err := url.Parse(address)
	if err != nil {
		return err
	}
	metaschema, _ := root["$schema"].(string)
	draft, _ := draftOf(metaschema)
	p := preparer{loader: l, url: address, root: root, ids: map[string]bool{}}
	p.aliased = draft < 2019 && root["$defs"] != nil && root["definitions"] == nil
	p.subschema(root, scope{draft: draft, base: base, resource: root})
	if p.aliased {
		root["definitions"] = root["$defs"]
		l.aliased[address] = true
	}
	return nil
}

func (p *preparer) subschema(value any, s scope) {
	switch v := value.(type) {
	case []any:
		for i, item := range v {
			p.subschema(item, s.below(strconv.Itoa(i)))
		}
	case bool:
		p.countSubschema(s)
	case map[string]any:
		p.countSubschema(s)
		if p.located += len(s.pointer); p.located > maxLocationBytes {
			return // admit refuses the schema
		}
		s = p.identify(v, s)
		p.reference(v, s)
		relax(v)
		if _, ok := v["$dynamicAnchor"].(string); ok && s.draft >= 2020 && !s.foreign {
			p.anchors = append(p.anchors, p.url+"#"+s.pointer)
		}
		for _, key := range sortedKeys(v) {
			p.keyword(key, v[key], s)
		}
	}
}

func (p *preparer) countSubschema(s scope) {
	p.count(s)
	p.subschemas++
	if s.foreign {
		p.foreignNames[lastToken(s.pointer)] = true
	}
}

func (p *preparer) count(s scope) {
	if !s.foreign {
		p.regular++
	}
}

func (s scope) below(name string) scope {
	s.pointer += "/" + url.PathEscape(pointerToken(name))
	return s
}

func (p *preparer) keyword(key string, value any, parent scope) {
	s := parent.below(key)
	switch key {
	case "enum", "const", "default", "examples": // data, not schemas
	case "properties", "patternProperties", "definitions", "$defs", "dependencies", "dependentSchemas":
		members, _ := value.(map[string]any)
		if (key == "$defs" || key == "dependentSchemas") && s.draft < 2019 && !(p.aliased && s.pointer == "/$defs") {
			s.foreign = true
		}
		p.count(s)
		p.names += len(members)
		for _, name := range sortedKeys(members) {
			p.subschema(members[name], s.below(name))
		}
	case "allOf", "anyOf", "oneOf", "not", "if", "then", "else", "items", "additionalItems", "contains", "additionalProperties",
		"propertyNames":
		p.subschema(value, s)
	case "prefixItems", "unevaluatedItems", "unevaluatedProperties", "contentSchema":
		s.foreign = s.foreign || s.draft < 2019
		p.subschema(value, s)
	default: // a $ref may point here, as in #/components/schemas/Order
		s.foreign = true
		p.subschema(value, s)
	}
}

// identify makes $schema and the identifier of a subschema acceptable, and returns the scope that they establish.
func (p *preparer) identify(v map[string]any, s scope) scope {
	if metaschema, ok := v["$schema"].(string); ok {
		var draft int
		draft, v["$schema"] = draftOf(metaschema)
		if v["$id"] != nil || v["id"] != nil {
			s.draft = draft
		}
	}
	key := "$id"
	if s.draft == 4 {
		key = "id"
	}
	id, ok := v[key].(string)
	if legacy, _ := v["id"].(string); !ok && strings.HasPrefix(legacy, "urn:jsonschema:") {
		id, ok = legacy, true // Jackson writes draft 3 without saying so
	}
	if !ok {
		return s
	}
	delete(v, key)
	address, anchor, _ := strings.Cut(id, "#")
	target, err := url.Parse(escapeURL(address))
	if err != nil || len(id) > maxURLBytes {
		return s
	}
	id = escapeURL(address)
	if anchor != "" && anchor[0] != '/' && s.draft < 2019 {
		id += "#" + escapeURL(anchor)
	}
	base := s.base.ResolveReference(target)
	if !target.IsAbs() && s.base.Opaque != "" {
		base = s.base // as the library resolves against a URN
	}
	absolute := base.String() + strings.TrimPrefix(id, escapeURL(address))
	if id == "" || p.ids[absolute] || len(absolute) > maxURLBytes { // generators repeat an identifier wherever they inline a type
		return s
	}
	p.ids[absolute], v[key] = true, id
	if address != "" && (s.draft >= 2019 || v["$ref"] == nil) {
		s.base, s.resource, s.embedded = base, v, s.pointer != ""
		p.resources[p.url+"#"+s.pointer] = !s.foreign
	}
	return s
}

// reference points a $ref at the import of that name, whatever the base URL is, and escapes it.
func (p *preparer) reference(v map[string]any, s scope) {
	ref, ok := v["$ref"].(string)
	if !ok {
		return
	}
	address, fragment, _ := strings.Cut(ref, "#")
	if imported, ok := p.byName[importName(address)]; ok && address != "" {
		address = imported
	} else if address == "" && strings.HasPrefix(fragment, "/") {
		// Generators mean the document's root even below an $id.
		if first, _, _ := strings.Cut(fragment[1:], "/"); s.resource[first] == nil && p.root[first] != nil {
			address = p.url
		}
		inRoot := address != "" || !s.embedded
		if name, ok := strings.CutPrefix(fragment, "/$defs/"); ok && p.aliased && inRoot {
			fragment = "/definitions/" + name
		}
	}
	v["$ref"] = escapeURL(address) + "#" + escapeURL(fragment)
}

// relax rewrites what is harmless but violates a metaschema.
func relax(v map[string]any) {
	for _, key := range []string{"title", "description", "format", "examples", "$comment"} {
		if v[key] == nil {
			delete(v, key)
		}
	}
	if v["type"] == "any" { // draft 3
		delete(v, "type")
	}
	properties, _ := v["properties"].(map[string]any)
	for _, name := range sortedKeys(properties) {
		property, _ := properties[name].(map[string]any)
		if required, ok := property["required"].(bool); ok { // draft 3
			delete(property, "required")
			if list, ok := v["required"].([]any); required && (ok || v["required"] == nil) {
				v["required"] = append(list, name)
			}
		}
	}
	for _, key := range []string{"required", "enum", "type"} {
		list, ok := v[key].([]any)
		if !ok {
			continue
		}
		seen := map[string]bool{}
		v[key] = slices.DeleteFunc(list, func(item any) bool {
			k := valueKey(item)
			repeated := seen[k]
			seen[k] = true
			return repeated
		})
		if key == "required" && len(list) == 0 {
			delete(v, key)
		}
	}
}

// escapeURL percent-encodes what a URL cannot hold, such as the brackets and spaces in TypeScript's "Map<string, Order>".
func escapeURL(s string) string {
	_, err := url.PathUnescape(s)
	strayPercent := err != nil
	var out []byte
	for _, c := range []byte(s) {
		if c <= ' ' || c >= 0x7f || strings.IndexByte("\"<>\\^`{|}[]#", c) >= 0 || (c == '%' && strayPercent) {
			out = fmt.Appendf(out, "%%%02X", c)
		} else {
			out = append(out, c)
		}
	}
	return string(out)
}
