package integration_test

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/server/web/webtest"
)

func start(t *testing.T, brokers int, secured bool) *webtest.Cluster {
	t.Parallel()
	return webtest.Start(t, webtest.Options{Brokers: brokers, Secured: secured, Properties: map[string]string{"group.initial.rebalance.delay.ms": "0"}})
}

func send(k webtest.Client, method, path, body string) webtest.Response {
	return k.Do(method, path, body, "Content-Type", "application/json")
}

func produce(k webtest.Client, format, path, body string) webtest.Response {
	return k.Do("POST", path, body, "Content-Type", "application/vnd.kafka."+format+".v2+json")
}

func clusterPath(k webtest.Client) string {
	var list struct {
		Data []struct {
			ID string `json:"cluster_id"`
		}
	}
	k.Get("/v3/clusters").Want(200).JSON(&list)
	return "/v3/clusters/" + list.Data[0].ID
}

func TestAnyBrokerServesAnInstance(t *testing.T) {
	c := start(t, 3, false)
	c.Topic("orders", 1)
	k, in := c.Admin(), "/consumers/g/instances/one"
	produce(k.On(2), "json", "/topics/orders", `{"records":[{"value":0},{"value":1},{"value":2},{"value":3},{"value":4}]}`).Want(200, `"offset":4`)
	send(k.On(0), "POST", "/consumers/g", `{"name":"one","format":"json","auto.offset.reset":"earliest"}`).Want(200, in)
	send(k.On(1), "POST", "/consumers/g", `{"name":"one"}`).Want(409, "40902")
	send(k.On(1), "POST", in+"/subscription", `{"topic_pattern":"ord.*"}`).Want(204)
	k.On(2).Get(in+"/subscription").Want(200, `["orders"]`)
	for i := range 3 {
		k.On(i).Get(in+"/records?timeout=40000&max_bytes=1").Want(200, fmt.Sprintf(`[{"topic":"orders","key":null,"value":%d,`, i))
	}
	send(k.On(2), "POST", in+"/offsets", "").Want(204)
	send(k.On(1), "GET", in+"/offsets", `{"partitions":[{"topic":"orders","partition":0}]}`).Want(200, `"offset":3`)
	group := clusterPath(k) + "/consumer-groups/g"
	k.Get(group).Want(200, `"state":"STABLE"`)
	k.Get(group+"/consumers").Want(200, `"KafkaConsumer"`)
	k.Get(group+"/lag-summary").Want(200, `"total_lag":2`)
	send(k.On(1), "POST", in+"/positions//end", `{"partitions":[{"topic":"orders","partition":0}]}`).Want(204)
	send(k.On(2), "POST", in+"/positions", `{"offsets":[{"topic":"orders","partition":0,"offset":1}]}`).Want(204)
	k.On(1).Get(in+"/records?timeout=40000&max_bytes=1").Want(200, `"value":1,`)
	k.On(1).Do("DELETE", in, "").Want(204)
	k.On(2).Get(in+"/records").Want(404, "40403")
	// All five records were fetched, but the position was behind the second.
	k.Get(group+"/lags/orders/partitions/0").Want(200, `"current_offset":2`)

	// The brokers remember the old location.
	send(k.On(2), "POST", "/consumers/g", `{"name":"one"}`).Want(200)
	k.On(1).Get(in + "/assignments").Want(200)
}

func TestFormats(t *testing.T) {
	c := start(t, 1, false)
	k := c.Admin()
	for _, f := range []struct{ format, schema, value string }{
		{"binary", "", `"AP8="`},
		{"json", "", `{"a":[1,"<"]}`},
		{"avro", `["null","int"]`, `{"int":3}`},
		{"protobuf", `syntax = "proto3"; message M { int32 a = 1; }`, `{"a":1}`},
		{"jsonschema", `{"type":"object","properties":{"a":{"type":"integer"}}}`, `{"a":1}`},
	} {
		c.Topic(f.format, 1)
		in, topic := "/consumers/g/instances/"+f.format, "/topics/"+f.format
		produce(k, f.format, topic, fmt.Sprintf(`{"key_schema":%q,"value_schema":%[1]q,"records":[{"key":%s,"value":%[2]s}]}`, f.schema, f.value)).Want(200)
		produce(k, "binary", topic+"/partitions/0", `{"records":[{"value":"dGVzdA=="}]}`).Want(200, `"offset":1`)
		send(k, "POST", "/consumers/g", fmt.Sprintf(`{"name":%q,"format":%[1]q,"auto.offset.reset":"earliest"}`, f.format)).Want(200)
		send(k, "POST", in+"/assignments", fmt.Sprintf(`{"partitions":[{"topic":%q,"partition":0}]}`, f.format)).Want(204)
		k.Get(in+"/records?timeout=40000").Want(200, `"key":`+f.value+`,"value":`+f.value)
		if f.format != "binary" {
			k.Get(in+"/records?timeout=40000").Want(422, "offset 1 of "+f.format+"-0")
			k.Get(in+"/records", "Accept", "application/vnd.kafka.binary.v2+json").Want(406, "40601")
		}
	}
	produce(k, "avro", "/topics/avro", `{"value_schema_id":1,"records":[{"value":4},{"value":"x"}]}`).Want(422, "42205", "value of record 1")
	produce(k, "jsonschema", "/topics/jsonschema", `{"value_schema_id":3,"records":[{"value":{"a":"x"}}]}`).Want(422, "42205", "value of record 0")
	produce(k, "avro", "/topics/avro", `{"value_schema":"\"string\"","records":[{"value":"x"}]}`).Want(408, "40801")
	produce(k, "avro", "/topics/avro", `{"records":[{"value":1}]}`).Want(422, "42202")
	produce(k, "json", "/topics/json", `{"records":[{"value":1,"partition":7}]}`).Want(404, "40402")
	c.Topic("small", 1, "max.message.bytes", "10240")
	produce(k, "json", "/topics/small", `{"records":[{"value":"`+strings.Repeat("a", 10240)+`"}]}`).Want(422, "maximum message size")
	k.Get("/topics/avro/partitions/0/offsets").Want(200, `"end_offset":2`)
}

func TestAdministrationAndStream(t *testing.T) {
	k := start(t, 1, false).Admin()
	cluster := clusterPath(k)
	topic := cluster + "/topics/a"
	for range 2 { // the second topic has the name of a deleted one
		send(k, "POST", cluster+"/topics", `{"topic_name":"a","partitions_count":1,"configs":[{"name":"retention.ms","value":"77777"}]}`).Want(201)
		send(k, "POST", cluster+"/topics", `{"topic_name":"a"}`).Want(400, "40002")
		send(k, "POST", topic+"/records", `{"value":{"type":"JSON","data":1}}`).Want(200, `"error_code":200`, `"offset":0`)
		k.Do("DELETE", topic, "").Want(204)
	}
	k.Get(topic).Want(404, "40403")
	send(k, "POST", cluster+"/topics", `{"topic_name":"a","partitions_count":1}`).Want(201)
	send(k, "PATCH", topic, `{"partitions_count":2}`).Want(200, `"partitions_count":2`)
	send(k, "POST", topic+"/configs:alter", `{"data":[{"name":"retention.ms","value":"88888"}]}`).Want(204)
	k.Get(topic+"/configs/retention.ms").Want(200, `"88888"`, "DYNAMIC_TOPIC_CONFIG")
	k.Do("DELETE", topic+"/configs/retention.ms", "").Want(204)
	k.Get(topic+"/configs/retention.ms").Want(200, `"is_default":true`)
	k.Get(topic+"/partitions/1/replicas").Want(200, `"is_leader":true`)
	k.Get(cluster+"/brokers").Want(200, `"host":"127.0.0.1"`)
	k.Get(cluster+"/topics/-/configs").Want(200, "cleanup.policy")
	k.Get(cluster+"/topics/-/partitions/-/reassignment").Want(200, `"data":[]`)
	k.Get("/v3/clusters/other").Want(404)

	body, lines := io.Pipe()
	defer lines.Close()
	go io.WriteString(lines, `{"partition_id":1,"headers":[{"name":"h","value":"eA=="}],"value":{"type":"AVRO","schema":"\"int\"","data":1}}`)
	response := k.Open("POST", topic+"/records", body, "Content-Type", "application/json")
	defer response.Body.Close()
	reports := bufio.NewReader(response.Body)
	for _, step := range [][2]string{
		{`"partition_id":1,"offset":0`, `{"value":{"data":"not an int"}}`},
		{`"error_code":400`, `{"valu":1}`},
		{`unknown field`, `{"partition_id":1,"key":{"type":"STRING","data":"k"},"value":{"data":2}}`},
		{`"subject":"a-value","schema_id":1,"schema_version":1`, `{]`},
		{"not valid JSON", ""},
	} {
		if got, err := reports.ReadString('\n'); !strings.Contains(got, step[0]) {
			t.Fatalf("got the report %q, %v; want %s", got, err, step[0])
		}
		go io.WriteString(lines, step[1])
	}
}

func TestPermissions(t *testing.T) {
	c := start(t, 1, true)
	c.Topic("secret", 1)
	admin, bob := c.Admin(), c.User("bob")
	cluster, in := clusterPath(admin), "/consumers/g/instances/one"
	send(admin, "POST", "/consumers/g", `{"name":"one"}`).Want(200)
	for _, path := range []string{
		"/topics/secret", "/topics/missing", "/topics/secret/partitions/0/offsets", in + "/records", cluster + "/topics/secret/configs",
		cluster + "/acls", cluster + "/broker-configs", cluster + "/consumer-groups/g/lags",
	} {
		bob.Get(path).Want(403)
	}
	produce(bob, "json", "/topics/secret", `{"records":[{"value":1}]}`).Want(403)
	send(bob, "POST", cluster+"/topics/secret/records", `{}`).Want(403)
	send(bob, "POST", cluster+"/topics", `{"topic_name":"x"}`).Want(403)
	bob.Do("DELETE", cluster+"/topics/secret", "").Want(403)
	var names []string
	bob.Get("/topics").Want(200).JSON(&names)
	if slices.Contains(names, "secret") {
		t.Errorf("bob got the topics %v, want none", names)
	}
	c.Allow("bob", kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "g")
	bob.Do("DELETE", in, "").Want(404)
	admin.Get(in + "/assignments").Want(200)

	send(admin, "POST", cluster+"/acls",
		`{"resource_type":"TOPIC","resource_name":"sec","pattern_type":"PREFIXED","principal":"User:bob","host":"*","operation":"WRITE","permission":"ALLOW"}`).Want(201)
	admin.Get(cluster+"/acls?resource_type=TOPIC").Want(200, `"resource_name":"sec"`)
	produce(bob, "json", "/topics/secret", `{"records":[{"value":1}]}`).Want(200)
	admin.Do("DELETE", cluster+"/acls?resource_type=TOPIC", "").Want(400, "pattern_type")
	admin.Do("DELETE", cluster+"/acls?resource_type=TOPIC&pattern_type=ANY&operation=ANY&permission=ANY", "").Want(200, "PREFIXED")
	produce(bob, "json", "/topics/secret", `{"records":[{"value":1}]}`).Want(403)
}
