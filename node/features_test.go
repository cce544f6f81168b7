package node

import (
	"fmt"
	"slices"
	"testing"

	"millrace/node/internal/core"
	"millrace/node/store"
)

// TestRegisteredNumbers pins the peer call numbers and the FindCoordinator key types. Brokers of other releases and clients
// depend on them.
func TestRegisteredNumbers(t *testing.T) {
	var got []string
	for _, f := range new(features).create(&core.Broker{}) {
		for _, c := range f.PeerCalls {
			got = append(got, fmt.Sprintf("%s: call +%d", f.Name, c.Number-store.FirstCall))
		}
		for _, c := range f.Coordinators {
			got = append(got, fmt.Sprintf("%s: key type %d", f.Name, c.KeyType))
		}
	}
	want := []string{
		"groups: call +32", "groups: key type 0",
		"transactions: call +0", "transactions: call +1", "transactions: call +2", "transactions: key type 1",
		"reassignment: call +4", "reassignment: call +5", // +3 belongs to core
		"registry: call +22", "registry: call +23", "registry: call +24",
		"shares: call +27", "shares: call +28", "shares: call +29",
		"deadletters: call +25",
		"tiering: call +40", "backup: call +41",
		"mirror: call +42", "mirror: call +43", "mirror: call +44", "mirror: call +45",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
