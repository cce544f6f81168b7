package integration_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/format/schema"
	"millrace/internal/server/web/webtest"
)

// startWithSecretSchema returns a cluster in which bob may do everything with the topic mine, and may not read schema 1.
// registrar may change all subjects.
func startWithSecretSchema(t *testing.T) (_ *webtest.Cluster, bob, registrar webtest.Client) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Secured: true, Properties: map[string]string{"table.url": "file://" + t.TempDir()}})
	bob, registrar = c.User("bob"), c.User("registrar")
	c.Allow("registrar", kmsg.ACLOperationAll, kmsg.ACLResourceTypeTopic, "subject:hr.Hidden")
	c.Allow("registrar", kmsg.ACLOperationAll, kmsg.ACLResourceTypeTopic, "*")
	c.Allow("registrar", kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	c.Allow("bob", kmsg.ACLOperationAll, kmsg.ACLResourceTypeTopic, "mine")
	registerRecord(registrar, "hr.Hidden", "hr.Hidden", "severance")
	bob.Get("/schemas/ids/1").Want(403)
	return c, bob, registrar
}

func registerRecord(k webtest.Client, subject, name, field string) {
	text := `{"type":"record","name":"` + name + `","fields":[{"name":"` + field + `","type":"int"}]}`
	body, _ := json.Marshal(map[string]string{"schema": text})
	k.Do("POST", "/subjects/"+subject+"/versions", string(body), "Content-Type", "application/json").Want(200)
}

// produceRow writes a record of a schema to the topic mine, and waits until its table has so many rows.
func produceRow(t *testing.T, c *webtest.Cluster, id int32, rows string) {
	t.Helper()
	record := &kgo.Record{Topic: "mine", Value: schema.Frame(id, []byte{2})}
	if err := c.Kafka().ProduceSync(t.Context(), record).FirstErr(); err != nil {
		t.Fatal(err)
	}
	webtest.Eventually(t, "a row", func() bool {
		return strings.Contains(c.Admin().Get(tables+"/mine").Body, `"total-records":"`+rows+`"`)
	})
}

func TestStrayRecordLocksNoReaderOutOfATable(t *testing.T) {
	c, bob, registrar := startWithSecretSchema(t)
	registerRecord(registrar, "mine-value", "Own", "own_field")
	registerRecord(registrar, "payroll-value", "Pay", "salary")
	registerRecord(registrar, "twin-value", "Twin", "own_field")
	c.Topic("mine", 1, "table.enable", "true", "table.commit.interval.ms", "100")
	for i, id := range []int32{3, 2, 1, 4, 2} {
		produceRow(t, c, id, fmt.Sprint(i+1))
	}
	lacks(t, bob.Get(tables+"/mine").Want(200, "own_field"), "severance", "salary")
	lacks(t, bob.Get("/ui/tables/mine").Want(200, "own_field"), "severance", "salary")
}

func TestTableHidesColumnsOfUnreadableSchemas(t *testing.T) {
	c, bob, registrar := startWithSecretSchema(t)
	registerRecord(registrar, "mine-value", "Own", "own_field")
	c.Topic("mine", 1, "table.enable", "true", "table.commit.interval.ms", "100",
		"confluent.value.subject.name.strategy", "RecordNameStrategy")
	produce := func(id int32, rows string) { produceRow(t, c, id, rows) }
	wantHidden := func() {
		t.Helper()
		lacks(t, bob.Get(tables+"/mine").Want(403, "a schema that you may not read"), "severance", "Hidden")
		lacks(t, bob.Get("/ui/tables/mine").Want(200, "schema 1"), "severance", "Hidden")
	}
	produce(2, "1")
	bob.Get(tables+"/mine").Want(200, "own_field")
	produce(1, "2")
	wantHidden()
	c.AwaitAudit("refused", "User:bob", "subject:hr.Hidden")

	registerRecord(registrar, ":.other:mine-value", "SameID", "other_field")
	wantHidden()
	registrar.Do("DELETE", "/subjects/hr.Hidden", "").Want(200)
	registrar.Do("DELETE", "/subjects/hr.Hidden?permanent=true", "").Want(200)
	wantHidden()

	c.Allow("bob", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "subject:hr.Hidden")
	bob.Get(tables+"/mine").Want(200, "severance", "own_field")
	bob.Get("/ui/tables/mine").Want(200, "severance")
}

func TestValidationQuotesOnlyReadableSchemas(t *testing.T) {
	c, bob, _ := startWithSecretSchema(t)
	const check, strategy = "millrace.value.schema.check", "confluent.value.subject.name.strategy"
	c.Topic("mine", 1, check, "full", strategy, "RecordNameStrategy")
	c.Topic("both", 1, check, "id", strategy, "TopicRecordNameStrategy")
	c.Allow("bob", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "both")
	post := func(topic string, payload byte) webtest.Response {
		return bob.Do("POST", "/t/"+topic, string(schema.Frame(1, []byte{payload})), "Content-Type", "application/octet-stream")
	}
	post("mine", 2).Want(200)
	for _, topic := range []string{"mine", "both"} {
		lacks(t, post(topic, 0xff).Want(422, "schema 1"), "severance", "Hidden")
	}
	c.Allow("bob", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "subject:hr.Hidden")
	post("mine", 0xff).Want(422, "severance")
	post("both", 0xff).Want(422, "both-hr.Hidden")
}
