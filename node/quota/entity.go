package quota

import (
	"cmp"
	"fmt"
	"strings"

	"millrace/internal/base/ordered"
)

// Entity is the subject of a quota entry: a user, a client ID, both, or an IP address.
type Entity struct{ User, ClientID, Address Whom }

// Whom is one component of an entity.
type Whom struct {
	Scope Scope
	// Name is empty unless the scope is Named.
	Name string
}

// Scope specifies what a component of an entity matches.
type Scope uint8

// The scopes. Numbers are part of the catalog's format.
const (
	Any     Scope = 0 // the entity does not have this component
	Default Scope = 1 // all that have no entry of their own
	Named   Scope = 2
)

// Name returns the component for one user, client ID or address.
func Name(name string) Whom { return Whom{Named, name} }

// Everybody is the default component.
var Everybody = Whom{Scope: Default}

// Compare implements ordered.Key.
func (e Entity) Compare(f Entity) int {
	return cmp.Or(e.User.compare(f.User), e.ClientID.compare(f.ClientID), e.Address.compare(f.Address))
}

func (w Whom) compare(v Whom) int {
	return cmp.Or(cmp.Compare(w.Scope, v.Scope), strings.Compare(w.Name, v.Name))
}

// Hash implements ordered.Key.
func (e Entity) Hash() uint64 { return ordered.String(e.String()).Hash() }

// String returns a unique name for the entity, such as "user=bob client-id=<default>".
func (e Entity) String() string {
	var parts []string
	for _, p := range []struct {
		kind string
		whom Whom
	}{{"user", e.User}, {"client-id", e.ClientID}, {"ip", e.Address}} {
		switch p.whom.Scope {
		case Default:
			parts = append(parts, p.kind+"=<default>")
		case Named:
			parts = append(parts, fmt.Sprintf("%s=%q", p.kind, p.whom.Name))
		}
	}
	return strings.Join(parts, " ")
}

// Level is the type of an entity: its scopes without the names.
type Level int

// Levels is the number of levels.
const Levels = 27

// Level returns the entity's type.
func (e Entity) Level() Level { return Level(e.User.Scope + 3*e.ClientID.Scope + 9*e.Address.Scope) }

// String names the level: "user", "default client-id", "user, default client-id".
func (l Level) String() string {
	var parts []string
	for _, kind := range []string{"user", "client-id", "ip"} {
		switch Scope(l % 3) {
		case Default:
			parts = append(parts, "default "+kind)
		case Named:
			parts = append(parts, kind)
		}
		l /= 3
	}
	return strings.Join(parts, ", ")
}

// Valid reports whether the entity can have an entry.
func (e Entity) Valid() bool {
	for _, w := range []Whom{e.User, e.ClientID, e.Address} {
		if w.Scope > Named || (w.Scope == Named) != (w.Name != "") {
			return false
		}
	}
	client := e.User.Scope != Any || e.ClientID.Scope != Any
	return client != (e.Address.Scope != Any)
}

// Entry holds the quotas of an entity. It is immutable.
type Entry struct {
	Entity Entity
	// Values are sorted by key; there is at least one.
	Values []Value
}

// Value is one quota.
type Value struct {
	// Key is Kafka's name for a Kind.
	Key  string
	Rate float64
}

// Get returns the value of a key.
func (e *Entry) Get(key string) (rate float64, ok bool) {
	for _, v := range e.Values {
		if v.Key == key {
			return v.Rate, true
		}
	}
	return 0, false
}

// Table holds all entries.
type Table = ordered.Map[Entity, *Entry]
