package integration_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/format/registry"
	"millrace/internal/server/web/webtest"
)

// TestSchemasOfATopic lets a user with only READ on the topic orders ask for each kind of subject, by every route.
func TestSchemasOfATopic(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Secured: true})
	admin, clerk := c.User("registrar"), c.User("clerk")
	c.Allow("registrar", kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	c.Allow("registrar", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "*")
	c.Allow("clerk", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "orders")
	avro := func(name string) string { return `{"type":"record","name":"` + name + `","fields":[]}` }
	var withoutTopic []string
	subjects := []struct {
		subject, kind, text, reference string
		readable, ofTopic              bool
	}{
		{"money", "AVRO", avro("Money"), "", true, false},
		{"orders-value", "AVRO", `{"type":"array","items":"Money"}`, "money", true, true},
		{"orders-key", "AVRO", `"int"`, "", true, true},
		{"orders-shop.Placed", "AVRO", avro("shop.Placed"), "", true, true},
		{"orders-Paid", "AVRO", avro("Paid"), "", true, true},
		{"orders-shop.sent", "AVRO", `{"type":"record","namespace":"shop","name":"sent","fields":[]}`, "", true, true},
		{"orders-order-lost", "JSON", `{"title":"order-lost"}`, "", true, true},
		{"orders-Found", "PROTOBUF", `syntax = "proto3"; message Found {}`, "", true, true},
		{"orders-EU", "AVRO", avro("eu.EU"), "", false, false},
		{"orders-types.proto", "PROTOBUF", `syntax = "proto3"; package types; message A {}`, "", false, false},
		{"orders-secret-value", "AVRO", avro("Secret"), "", false, true},
		{"orders-secret-Other", "AVRO", avro("Other"), "", false, true},
		{"shop.Refund", "AVRO", avro("shop.Refund"), "", false, false},
	}
	for _, s := range subjects {
		request := map[string]any{"schemaType": s.kind, "schema": s.text}
		if s.reference != "" {
			request["references"] = []any{map[string]any{"name": "Money", "subject": s.reference, "version": 1}}
		}
		body, _ := json.Marshal(request)
		admin.Do("POST", "/subjects/"+s.subject+"/versions", string(body), "Content-Type", "application/json").Want(200)
	}
	for i, s := range subjects {
		version := "/subjects/" + s.subject + "/versions/1"
		var stored struct{ GUID string }
		admin.Get(version, "Confluent-Accept-Unknown-Properties", "true").Want(200).JSON(&stored)
		byID, byGUID, want := fmt.Sprint("/schemas/ids/", i+1), "/schemas/guids/"+stored.GUID, 403
		if s.readable {
			want = 200
		}
		for _, path := range []string{version, byID, byID + "/schema", byID + "?subject=orders-value", byGUID, byGUID + "/ids"} {
			clerk.Get(path).Want(want)
		}
		if !s.ofTopic {
			withoutTopic = append(withoutTopic, s.subject)
		}
	}
	var report registry.Report
	admin.Get("/millrace/schemas/check").Want(200).JSON(&report)
	var got []string
	for _, s := range report.WithoutTopic {
		got = append(got, s.Subject)
		if s.Referenced != (s.Subject == "money") {
			t.Errorf("got %+v, want only money to be referenced", s)
		}
	}
	if !slices.Equal(got, withoutTopic) || len(report.Problems) > 0 {
		t.Errorf("got the subjects of no topic %v and the problems %v, want %v and none", got, report.Problems, withoutTopic)
	}
	clerk.Get("/subjects/shop.Refund/versions/1").Want(403, "subject:shop.Refund")
	c.Allow("clerk", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "subject:shop.Refund")
	clerk.Get("/schemas/ids/13").Want(200)
}

func TestUnrestrictedIDs(t *testing.T) {
	f := newFixtureWith(registry.Options{OpenIDs: true})
	f.run(t, `POST /subjects/secret-value/versions {$int} => 200`)
	f.granted = []string{}
	f.run(t, `GET /schemas/ids/1 => 200 $int`)
}
