package core

import (
	"strings"
	"testing"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/store"
)

func heartbeatRoute(r Requirements, first, last int16) Route {
	return NewRoute(r, func(*Request, *wire.HeartbeatRequest) wire.Message { return nil }, first, last)
}

func statusFeature(p Permission) Feature {
	return Feature{AdminCalls: []AdminCall{Admin(adminapi.CallMirrorStatus, p, nil)}}
}

func TestRoutesAreChecked(t *testing.T) {
	for name, r := range map[string]Route{
		"no permissions":       heartbeatRoute(Requirements{}, 0, 4),
		"no codec for version": heartbeatRoute(Needs(access.Group, access.Read), 0, 99),
	} {
		b := &Broker{counters: newCounters(nil)}
		if err := b.install([]Feature{{Routes: []Route{r}}}); err == nil {
			t.Errorf("%s: accepted, want an error", name)
		}
	}
}

// TestVersionsAreThoseOfTheRoute has a handler that supports fewer versions than the codec.
func TestVersionsAreThoseOfTheRoute(t *testing.T) {
	b := &Broker{counters: newCounters(nil)}
	if err := b.install([]Feature{{Routes: []Route{heartbeatRoute(NoRequirements, 1, 3)}}}); err != nil {
		t.Fatal(err)
	}
	served := b.registry.served[level.Newest]
	if keys := served.ApiKeys(); len(keys) != 1 || keys[0].MinVersion != 1 || keys[0].MaxVersion != 3 || served.Has(wire.KeyHeartbeat, 4) {
		t.Errorf("got %+v, want Heartbeat 1-3", keys)
	}
}

func TestDuplicateRegistrationsFail(t *testing.T) {
	for want, f := range map[string]Feature{
		"API Heartbeat is registered by both a and b":            {Routes: []Route{heartbeatRoute(NoRequirements, 0, 4)}},
		"peer call 255 is registered by both a and b":            {PeerCalls: []PeerCall{{Number: 255}}},
		"coordinator key type 2 is registered by both a and b":   {Coordinators: []CoordinatorType{{KeyType: 2}}},
		"SASL is registered by both a and b":                     {NewSASLSession: func(*Listener) SASLSession { return nil }},
		"admin call mirror.status is registered by both a and b": statusFeature(OnCluster(access.Describe)),
		"admin call mirror.status declares no permissions":       statusFeature(Permission{}),
		"is registered by both core and a":                       {PeerCalls: []PeerCall{{Number: callApplied}}},
		"in the range of package store":                          {PeerCalls: []PeerCall{{Number: store.FirstCall - 1}}},
	} {
		first, second := f, f
		first.Name, second.Name = "a", "b"
		b := &Broker{counters: newCounters(nil)}
		if err := b.install([]Feature{first, second}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
