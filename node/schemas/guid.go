package schemas

import (
	"crypto/md5"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf16"
)

// Records carry GUIDs, so the computations in this file must never change.

// guidInput returns the part of the hashed bytes that both computations share.
func (c *Content) guidInput() []byte {
	b := []byte(c.Text)
	for _, r := range c.References {
		b = binary.BigEndian.AppendUint32(append(append(b, r.Name...), r.Subject...), uint32(r.Version))
	}
	return b
}

// levelSixGUID is the GUID that brokers of feature level 6 compute. It differs from guid only with metadata or rules.
func (c *Content) levelSixGUID() GUID {
	return md5.Sum(append(append(c.guidInput(), c.Metadata...), c.RuleSet...))
}

// guid is the GUID that Confluent's registry and its Java client compute.
func (c *Content) guid() GUID {
	const present = "\x01"
	var parts []string
	if c.Metadata != "" {
		metadata := c.Metadata.object()
		parts = flatten(present, metadata["tags"], metadata["properties"], metadata["sensitive"])
	}
	if c.RuleSet != "" {
		parts = append(parts, present)
		for _, r := range c.RuleSet.rules() {
			f := r.fields
			parts = append(parts, flatten(f["name"], f["doc"], r.kind(), r.mode(), f["type"], f["tags"], f["params"],
				f["expr"], f["onSuccess"], f["onFailure"])...)
			if disabled, _ := f["disabled"].(bool); disabled {
				parts = append(parts, present)
			}
		}
		parts = append(parts, flatten(c.RuleSet.object()["enableAt"])...)
	}
	return md5.Sum(append(c.guidInput(), strings.Join(parts, "")...))
}

// flatten lists the keys and scalars of JSON values. Objects are sorted by key, and arrays are sorted sets.
func flatten(values ...any) (parts []string) {
	for _, v := range values {
		switch v := v.(type) {
		case nil:
		case map[string]any:
			names := slices.Sorted(maps.Keys(v))
			slices.SortStableFunc(names, compareUTF16)
			for _, name := range names {
				parts = append(parts, flatten(name, v[name])...)
			}
		case []any:
			items := flatten(v...)
			slices.SortFunc(items, compareUTF16)
			parts = append(parts, slices.Compact(items)...)
		default:
			parts = append(parts, fmt.Sprint(v))
		}
	}
	return parts
}

// compareUTF16 is Java's order of strings.
func compareUTF16(a, b string) int {
	return slices.Compare(utf16.Encode([]rune(a)), utf16.Encode([]rune(b)))
}

// guids returns every GUID that resolves to the schema.
func (s *Schema) guids() []GUID { return slices.Compact([]GUID{s.GUID, s.computedGUID, s.formerGUID}) }

// LevelSixGUID returns the GUID that brokers of feature level 6 resolve too.
func (s *Schema) LevelSixGUID() GUID {
	if s.recordedGUID {
		return s.GUID
	}
	return s.formerGUID
}

// setGUID gives a schema that is not yet shared the GUID of its source.
func (s *Schema) setGUID(guid GUID) {
	s.GUID = guid
	s.recordedGUID = len(s.guids()) > 1
}
