package integration_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/server/web/webtest"
)

func TestTablesFollowACLs(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true, Properties: map[string]string{"table.url": "file://" + t.TempDir()}})
	for _, topic := range []string{"clicks", "salaries"} {
		c.Topic(topic, 1, "table.enable", "true")
	}
	k := c.User("alice")
	c.Allow("alice", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "clicks")
	webtest.Eventually(t, "an active table", func() bool { return strings.Contains(k.Get("/ui/tables").Body, "Active") })
	lacks(t, k.Get("/ui/tables?sort=-rows").Want(200, "clicks"), "salaries")
	k.Get("/ui/tables/clicks").Want(200, "millrace.clicks", "Stable end", c.URL(0)+"/iceberg", "rest.auth.type=basic")
	k.Get("/ui/tables/salaries").Want(403)
	c.Admin().Get("/ui/tables/nothing").Want(404)
}
