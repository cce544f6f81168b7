package integration_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/backend/icebergrest"
	"millrace/internal/server/web/webtest"
	"millrace/internal/table/iceberg"
)

const (
	namespaces = "/iceberg/v1/namespaces"
	tables     = namespaces + "/millrace/tables"
)

// startCatalog returns a cluster whose topics have a table with one row each.
func startCatalog(t *testing.T, o webtest.Options, topics ...string) *webtest.Cluster {
	t.Parallel()
	o.Properties = map[string]string{"table.url": "file://" + t.TempDir()}
	c := webtest.Start(t, o)
	for _, topic := range topics {
		c.Topic(topic, 1, "table.enable", "true", "table.commit.interval.ms", "100")
		if err := c.Kafka().ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte("v")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		for i := range c.Brokers {
			webtest.Eventually(t, "a row in "+topic, func() bool {
				return strings.Contains(c.Admin().On(i).Get(tables+"/"+topic).Body, `"total-records":"1"`)
			})
		}
	}
	return c
}

func TestCatalog(t *testing.T) {
	c := startCatalog(t, webtest.Options{Brokers: 3}, "orders.eu")
	k := c.Admin()
	k.Get("/iceberg/v1/config?warehouse=any").Want(200, `"GET /v1/{prefix}/namespaces/{namespace}/tables/{table}"`)
	k.Get(namespaces).Want(200, `{"namespaces":[["millrace"]]}`)
	k.Get(namespaces+"?parent=millrace").Want(200, `{"namespaces":[]}`)
	k.Get(namespaces+"/millrace").Want(200, `"namespace":["millrace"]`)
	k.Get(tables).Want(200, `[{"name":"orders.eu","namespace":["millrace"]}]`)
	for _, path := range []string{"/other", "/other/tables", "?parent=other", "/millrace%1Fbelow"} {
		k.Get(namespaces+path).Want(404, "NoSuchNamespaceException")
	}
	k.Do("HEAD", namespaces+"/millrace", "").Want(204)
	k.Do("HEAD", tables+"/orders.eu", "").Want(204)
	k.Do("HEAD", tables+"/other", "").Want(404)
	k.Do("DELETE", tables+"/orders.eu", "").Want(403, "read-only")
	k.Do("POST", "/iceberg/v1/transactions/commit", "{}").Want(403, "read-only")

	client, err := icebergrest.New(icebergrest.Config{URL: c.URL(2) + "/iceberg"})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	table, err := client.Load(iceberg.Identifier{Namespace: "millrace", Name: "orders.eu"}, time.Minute)
	if err != nil || !strings.HasPrefix(table.MetadataLocation, table.Metadata.Location) {
		t.Errorf("got %+v, %v, want a table with its metadata file", table, err)
	}
	if _, err := client.Load(iceberg.Identifier{Namespace: "millrace", Name: "other"}, time.Minute); !errors.Is(err, iceberg.ErrNotFound) {
		t.Errorf("got %v, want ErrNotFound", err)
	}
}

// Metadata reveals a topic's schema and files, so DESCRIBE is not enough.
func TestCatalogNeedsRead(t *testing.T) {
	c := startCatalog(t, webtest.Options{Secured: true}, "orders", "salaries")
	alice := c.User("alice")
	alice.Get(tables).Want(200, `"identifiers":[]`)
	c.Allow("alice", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "orders")
	c.Allow("alice", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "salaries")
	alice.Get(tables).Want(200, `[{"name":"orders","namespace":["millrace"]}]`)
	alice.Get(tables+"/orders").Want(200, "kafka_offset")
	for _, name := range []string{"salaries", "missing"} {
		alice.Get(tables+"/"+name).Want(403, "ForbiddenException")
		alice.Do("HEAD", tables+"/"+name, "").Want(403)
	}
	c.AwaitAudit("refused", "User:alice", "salaries")
	alice.Get(namespaces+"/millrace%1Forders/tables/snapshots").Want(404, "NoSuchTableException")
	c.Stranger().Get(tables+"/orders").Want(401, "NotAuthorizedException")
	c.Stranger().Do("POST", "/iceberg/v1/oauth/tokens", "grant_type=client_credentials").Want(400, "issues no tokens")
}
