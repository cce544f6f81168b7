package schemas

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
)

// Topic holds the registry's state.
const Topic = "_schemas"

// Record is a record of Topic. A nil Value is a tombstone.
type Record struct{ Key, Value []byte }

// The values of "keytype".
const (
	kindSchema        = "SCHEMA"
	kindConfig        = "CONFIG"
	kindMode          = "MODE"
	kindDeleteSubject = "DELETE_SUBJECT"
	kindClearSubject  = "CLEAR_SUBJECT"
	kindContext       = "CONTEXT"
	kindNoop          = "NOOP"
)

// tenant is the only one that a self-managed registry has.
const tenant = "default"

// recordKey has its fields in Confluent's order, because compaction compares the bytes of keys.
type recordKey struct {
	Kind    string `json:"keytype"`
	Subject string `json:"subject,omitempty"`
	Version int32  `json:"version,omitempty"`
	Tenant  string `json:"tenant,omitempty"`
	Context string `json:"context,omitempty"`
	Magic   int    `json:"magic"`
	Seq     *int64 `json:"seq,omitempty"` // written by Redpanda
}

func parseKey(raw []byte) (k recordKey, ok bool) {
	if json.Unmarshal(raw, &k) != nil {
		return recordKey{}, false
	}
	k.Subject = Canonical(k.Subject)
	return k, true
}

func schemaKey(subject string, version int32) recordKey {
	return recordKey{Kind: kindSchema, Subject: subject, Version: version, Magic: 1}
}

func contextKey(context string) recordKey {
	return recordKey{Kind: kindContext, Tenant: tenant, Context: context}
}

// logical is the same for all spellings of a key.
func (k recordKey) logical() key {
	switch k.Kind {
	case kindSchema:
		return key{name: k.Subject, number: k.Version, other: k.Kind}
	case kindContext:
		return key{name: k.Context, other: k.Kind}
	}
	return key{name: k.Subject, other: k.Kind}
}

type schemaValue struct {
	Subject    string      `json:"subject"`
	Version    int32       `json:"version"`
	ID         int32       `json:"id"`
	GUID       string      `json:"guid,omitempty"`
	Type       string      `json:"schemaType,omitempty"`
	References []Reference `json:"references,omitempty"`
	Metadata   Document    `json:"metadata,omitempty"`
	RuleSet    Document    `json:"ruleSet,omitempty"`
	Text       *string     `json:"schema"`
	Deleted    bool        `json:"deleted"`
	Timestamp  int64       `json:"ts,omitempty"`
	// MD5 is the GUID in base64. Confluent writes it if it has encrypted a part of the metadata.
	MD5 string `json:"md5,omitempty"`

	MixedIndexes bool `json:"mixedIndexes,omitempty"`
}

type configValue struct {
	Subject string `json:"subject,omitempty"`
	Config
}

type modeValue struct {
	Subject string `json:"subject,omitempty"`
	Mode    Mode   `json:"mode"`
}

type deleteSubjectValue struct {
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

type contextValue struct {
	Tenant  string `json:"tenant"`
	Context string `json:"context"`
}

type noopValue struct {
	IDs     map[string]int32 `json:"ids,omitzero"`
	Deleted []deletedID      `json:"deleted,omitempty"`
	// Retired is the only field in a record of RetireIDs.
	Retired *deletedID `json:"retired,omitempty"`
}

// deletedID is an id whose last version was deleted permanently.
type deletedID struct {
	Context string `json:"context"`
	ID      int32  `json:"id"`
	Digest  []byte `json:"sha256"`
	// Subject had that version, and Aliases is its Schema.HasAliases. Only a record of RetireIDs has them, from feature
	// level 13 on.
	Subject string `json:"subject,omitempty"`
	Aliases bool   `json:"aliases,omitempty"`
}

// encode returns compact JSON without the HTML escapes that other registries do not write.
func encode(v any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		panic(err) // only a Document that did not come from UnmarshalJSON can cause it
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// spelling is a key whose latest record in the log is not a tombstone.
type spelling struct {
	raw string
	// sequenced keys cannot be written again: the record would count as the loser of a race.
	sequenced bool
	bytes     int64
}

type spellings struct{ list []spelling }

// put returns the record that sets a key's value.
func (m *Image) put(k recordKey, value any) Record {
	if s, ok := m.spellings.Get(k.logical()); ok {
		if last := s.list[len(s.list)-1]; !last.sequenced {
			return Record{[]byte(last.raw), encode(value)}
		}
	}
	return Record{encode(k), encode(value)}
}

// tombstones returns the records that delete a key in all its spellings.
func (m *Image) tombstones(logical key) (records []Record) {
	if s, ok := m.spellings.Get(logical); ok {
		for _, one := range s.list {
			records = append(records, Record{Key: []byte(one.raw)})
		}
	}
	return records
}

func (m *Image) putVersion(v *Version) Record {
	value := schemaValue{
		Subject: v.Subject, Version: v.Number, ID: v.ID, References: v.References,
		Metadata: v.Metadata, RuleSet: v.RuleSet, Text: &v.Text, Deleted: v.Deleted, Timestamp: v.Timestamp,
		MixedIndexes: v.mixedIndexes,
	}
	if v.Type != Avro {
		value.Type = v.Type
	}
	if v.recordedGUID {
		value.GUID = v.GUID.String()
	} else if v.GUID != v.computedGUID {
		value.MD5 = base64.StdEncoding.EncodeToString(v.GUID[:])
	}
	return m.put(schemaKey(v.Subject, v.Number), value)
}
