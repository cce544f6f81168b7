package admin

import (
	"reflect"
	"testing"

	"millrace/internal/api/adminapi"
)

func TestClientsOfMembers(t *testing.T) {
	byID := adminapi.TelemetryClient{Instance: "1", Client: "a", Host: "10.0.0.9", Member: "m1", At: 2}
	byAddress := adminapi.TelemetryClient{Instance: "2", Client: "b", Host: "10.0.0.2", At: 1}
	stale, stranger := byID, byAddress
	stale.At, stranger.Instance, stranger.Host = 1, "3", "10.0.0.3"
	all := Activity{1: {Clients: []adminapi.TelemetryClient{byAddress, stale}}, 2: {Clients: []adminapi.TelemetryClient{stranger, byID}}}
	got := all.clientsOf([]GroupMember{{Member: "m1", Client: "a", Host: "10.0.0.1"}, {Member: "m2", Client: "b", Host: "10.0.0.2"}})
	if want := []adminapi.TelemetryClient{byID, byAddress}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
