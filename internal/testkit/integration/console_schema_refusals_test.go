package integration_test

import (
	"net/url"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/server/web/webtest"
)

func postJSON(k webtest.Client, path, body string) webtest.Response {
	return k.Do("POST", path, body, "Content-Type", "application/json")
}

func TestRefusedDeletionNamesTheReferrers(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	k, alice := c.Admin(), c.User("alice")
	postJSON(k, "/subjects/addr-value/versions",
		`{"schema":"{\"type\":\"record\",\"name\":\"A\",\"fields\":[]}"}`).Want(200)
	postJSON(k, "/subjects/customer/versions",
		`{"schema":"[\"null\",\"A\"]","references":[{"name":"A","subject":"addr-value","version":1}]}`).Want(200)
	for _, query := range []string{"", "?version=1"} {
		refusal := post(k, "/ui/schemas/addr-value/delete"+query, "confirm=addr-value")
		lacks(t, refusal.Want(422, "is referenced by version 1 of customer"), "magic=1")
	}
	k.Do("DELETE", "/subjects/addr-value", "").Want(422, `"One or more references exist`, "by version 1 of customer.")

	c.Allow("alice", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "addr")
	lacks(t, alice.Do("DELETE", "/subjects/addr-value", "").Want(422, "1 version that you may not describe"), "customer")

	k.Do("DELETE", "/subjects/customer", "").Want(200)
	k.Do("DELETE", "/subjects/addr-value", "").Want(200)
	k.Do("DELETE", "/subjects/addr-value?permanent=true", "").Want(422, "the soft-deleted version 1 of customer")
}

func TestBlankSubjectFailsTheCheck(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	k := c.Admin()
	form := url.Values{"subject": {"   "}, "type": {"AVRO"}, "schema": {`"int"`}}
	lacks(t, post(k, "/ui/new-schema", form.Encode()).Want(422, "its name is empty"), ">Valid")
	const schema = `{"schema":"\"int\""}`
	for _, path := range []string{"/compatibility/subjects/%20%20/versions", "/subjects/%20%20/versions"} {
		postJSON(k, path, schema).Want(422, "42208", "its name is blank")
	}
	postJSON(k, "/compatibility/subjects/a%07/versions", schema).Want(422, "control characters")

	// A blank subject of another registry can be imported, and then takes new versions.
	k.Do("PUT", "/mode/%20", `{"mode":"IMPORT"}`, "Content-Type", "application/json").Want(200)
	postJSON(k, "/subjects/%20/versions", `{"schema":"\"int\"","id":7,"version":1}`).Want(200)
	k.Do("DELETE", "/mode/%20", "").Want(200)
	postJSON(k, "/subjects/%20/versions", `{"schema":"\"long\""}`).Want(200)
}

func TestCreateFormRefusesAnOwnTopic(t *testing.T) {
	k := webtest.Start(t, webtest.Options{}).Admin()
	for _, name := range []string{"__consumer_offsets", "__transaction_state", "_schemas"} {
		post(k, "/ui/new-topic", "name="+name).Want(422, "Millrace creates it on first use")
		k.Get("/ui/topics/" + name).Want(404)
	}
}
