package quota

import "slices"

// Kind is the resource that a quota limits.
type Kind uint8

// The kinds of quotas.
const (
	Produce     Kind = iota // produced bytes per second
	Fetch                   // fetched record bytes per second
	Request                 // percent of one core's time
	Mutation                // partitions created or deleted per second
	Connections             // new connections per second
	Kinds
)

// keys are Kafka's names.
var keys = [Kinds]string{
	Produce: "producer_byte_rate", Fetch: "consumer_byte_rate", Request: "request_percentage",
	Mutation: "controller_mutation_rate", Connections: "connection_creation_rate",
}

// String returns Kafka's name for the kind.
func (k Kind) String() string { return keys[k] }

// Limit is the quota that applies to a client, and the scope in which it is shared.
type Limit struct {
	Kind Kind
	// Entity is the entity whose entry applies.
	Entity Entity
	Rate   float64
	// User and ClientID select the usage account under the entry. An empty one is ignored: all clients of a
	// user share a user quota, and all users of a client ID share a client ID quota.
	User, ClientID string
}

// Find returns the quota for a user and client ID: the most specific entry with a quota of that kind, in
// Kafka's order.
func Find(t Table, kind Kind, user, clientID string) (Limit, bool) {
	if t.Len() == 0 {
		return Limit{}, false
	}
	for _, e := range [...]Entity{
		{User: Name(user), ClientID: Name(clientID)},
		{User: Name(user), ClientID: Everybody},
		{User: Name(user)},
		{User: Everybody, ClientID: Name(clientID)},
		{User: Everybody, ClientID: Everybody},
		{User: Everybody},
		{ClientID: Name(clientID)},
		{ClientID: Everybody},
	} {
		if rate, ok := rateOf(t, e, kind); ok {
			l := Limit{Kind: kind, Entity: e, Rate: rate}
			if e.User.Scope != Any {
				l.User = user
			}
			if e.ClientID.Scope != Any {
				l.ClientID = clientID
			}
			return l, true
		}
	}
	return Limit{}, false
}

// FindAddress returns the connection rate quota for an IP address. Each address is measured separately.
func FindAddress(t Table, address string) (Limit, bool) {
	if t.Len() == 0 {
		return Limit{}, false
	}
	for _, e := range [...]Entity{{Address: Name(address)}, {Address: Everybody}} {
		if rate, ok := rateOf(t, e, Connections); ok {
			return Limit{Kind: Connections, Entity: e, Rate: rate, User: address}, true
		}
	}
	return Limit{}, false
}

func rateOf(t Table, e Entity, kind Kind) (float64, bool) {
	entry, ok := t.Get(e)
	if !ok {
		return 0, false
	}
	return entry.Get(keys[kind])
}

// KindOf returns the kind with the given Kafka name.
func KindOf(key string) (Kind, bool) {
	i := slices.Index(keys[:], key)
	return Kind(i), i >= 0
}
