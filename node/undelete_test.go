package node

import (
	"encoding/json"
	"slices"
	"testing"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/config"
)

func askDeleted(t *testing.T, r *rawConn, q adminapi.DeletedTopicsRequest) (result adminapi.DeletedTopicsResult) {
	t.Helper()
	m := &wire.DeleteTopicsRequest{}
	m.MillraceDeleted, _ = json.Marshal(q)
	if err := json.Unmarshal(ask[*wire.DeleteTopicsResponse](r, m, 6).MillraceDeleted, &result); err != nil {
		t.Fatal(err)
	}
	return result
}

func deleteByName(r *rawConn, name string) wire.DeleteTopicsResponseDeletableTopicResult {
	return ask[*wire.DeleteTopicsResponse](r, &wire.DeleteTopicsRequest{TopicNames: []string{name}}, 5).Responses[0]
}

func TestDeletedTopicsAreAuthorizedAndAudited(t *testing.T) {
	var changes []string
	c := testConfig()
	c.Properties = map[string]string{"authorizer.class.name": config.StandardAuthorizer, "millrace.topic.undelete.window.ms": "9223372036854775807"}
	c.Audit = func(line []byte) {
		var l AuditLine
		if json.Unmarshal(line, &l) == nil && l.Event == "changed" {
			changes = append(changes, l.Operation+" "+l.Resource+" "+l.Change)
		}
	}
	b, stop := startBroker(t, t.TempDir(), c)
	allow(t, b, adminHost, access.All, access.Topic, access.Anything)
	makeTopic(t, newClient(t, b), "orders", 1)
	admin, other := dialFrom(t, b, adminHost), dialFrom(t, b, strangerHost)
	deleteByName(admin, "orders")
	list := askDeleted(t, admin, adminapi.DeletedTopicsRequest{Action: adminapi.ListDeleted}).Topics
	if len(list) != 1 || list[0].PurgeAt != -1 {
		t.Fatalf("got the deleted topics %+v, want one that does not expire", list)
	}
	if got := askDeleted(t, other, adminapi.DeletedTopicsRequest{Action: adminapi.ListDeleted}).Topics; len(got) > 0 {
		t.Errorf("a client without ACLs got the deleted topics %+v, want none", got)
	}
	id := list[0].ID
	want := func(action, name string, code wire.ErrorCode) {
		t.Helper()
		if got := askDeleted(t, other, adminapi.DeletedTopicsRequest{Action: action, ID: id, Name: name}); got.Code != int16(code) {
			t.Fatalf("%s as %q: got %+v, want %v", action, name, got, code)
		}
	}
	want(adminapi.PurgeDeleted, "", wire.ErrTopicAuthorizationFailed)
	want(adminapi.UndeleteDeleted, "", wire.ErrTopicAuthorizationFailed)
	want(adminapi.UndeleteDeleted, "__consumer_offsets", wire.ErrInvalidRequest)
	want(adminapi.UndeleteDeleted, "a/b", wire.ErrInvalidTopicException)
	want("other", "", wire.ErrInvalidRequest)
	for _, grant := range []struct {
		to access.Operation
		on string
	}{{access.Create, "mine"}, {access.Delete, "orders"}, {access.Read, "orders"}} {
		want(adminapi.UndeleteDeleted, "mine", wire.ErrTopicAuthorizationFailed)
		allow(t, b, strangerHost, grant.to, access.Topic, grant.on)
	}
	want(adminapi.UndeleteDeleted, "mine", wire.ErrNone)
	want(adminapi.PurgeDeleted, "", wire.ErrUnknownTopicId)
	deleteByName(admin, "mine")
	want(adminapi.PurgeDeleted, "", wire.ErrTopicAuthorizationFailed)
	allow(t, b, strangerHost, access.Delete, access.Topic, "mine")
	want(adminapi.PurgeDeleted, "", wire.ErrNone)
	stop()
	if want := []string{
		"CREATE orders created with 1 partitions", "DELETE orders deleted; can be restored with id " + id,
		"CREATE mine restored from the deleted topic with id " + id, "DELETE mine deleted; can be restored with id " + id,
		"DELETE mine purged the deleted topic with id " + id,
	}; !slices.Equal(changes, want) {
		t.Errorf("got the audit log %q, want %q", changes, want)
	}
}
