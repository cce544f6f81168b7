package node

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/config"
	"millrace/node/internal/core"
)

func TestAudit(t *testing.T) {
	var lines []AuditLine // of the auditor's task, until the broker has stopped
	var written strings.Builder
	c := testConfig()
	c.Properties = map[string]string{"authorizer.class.name": config.StandardAuthorizer}
	c.Audit = func(line []byte) {
		var l AuditLine
		if err := json.Unmarshal(line, &l); err != nil {
			t.Error(err)
		}
		lines = append(lines, l)
		written.Write(line)
	}
	b, stop := startBroker(t, t.TempDir(), c)
	allow(t, b, adminHost, access.All, access.Cluster, access.ClusterName)
	allow(t, b, adminHost, access.All, access.Topic, access.Anything)
	makeTopic(t, newClient(t, b), "orders", 2)
	admin, stranger := dialFrom(t, b, adminHost), dialFrom(t, b, strangerHost)
	for _, r := range []wire.IncrementalAlterConfigsRequestAlterConfigsResource{
		{ResourceType: 2, ResourceName: "orders", Configs: []wire.IncrementalAlterConfigsRequestAlterableConfig{{Name: "retention.ms", Value: core.NullString("5000")}}},
		{ResourceType: 4, Configs: []wire.IncrementalAlterConfigsRequestAlterableConfig{{Name: "my.plugin.key", Value: core.NullString("hunter2")}}},
	} {
		a := ask[*wire.IncrementalAlterConfigsResponse](admin, &wire.IncrementalAlterConfigsRequest{Resources: []wire.IncrementalAlterConfigsRequestAlterConfigsResource{r}}, 1)
		if a.Responses[0].ErrorCode != wire.ErrNone {
			t.Errorf("%+v: %v", r, *a.Responses[0].ErrorMessage)
		}
	}
	ask[*wire.CreateAclsResponse](admin, asking{name: secret}.request(routeOf(wire.KeyCreateAcls)), 3)
	for range 50 {
		ask[*wire.ProduceResponse](stranger, asking{name: "orders"}.request(routeOf(wire.KeyProduce)), 9)
	}
	stop()
	var got []string
	for _, l := range lines {
		if l.User != access.Anonymous || l.Time == "" || l.Node != 1 || (l.Event == "refused") != (l.Host == strangerHost) {
			t.Errorf("%+v", l)
		}
		got = append(got, strings.Join([]string{l.Event, l.API, l.Operation, l.ResourceType, l.Resource, l.Change}, " "))
	}
	want := []string{
		"changed CreateTopics CREATE TOPIC orders created with 2 partitions",
		"changed IncrementalAlterConfigs ALTER_CONFIGS TOPIC orders retention.ms: (not set) -> 5000",
		`changed IncrementalAlterConfigs ALTER_CONFIGS CLUSTER kafka-cluster my.plugin.key changed; of resource type 4 ""`,
		"changed CreateAcls ALTER CLUSTER kafka-cluster added: allows User:x READ on TOPIC secret",
		"refused Produce WRITE TOPIC orders ",
		"refused Produce WRITE TOPIC orders ",
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") || lines[len(lines)-1].Times != 49 {
		t.Errorf("the audit is\n%s\nwith %d more refusals", strings.Join(got, "\n"), lines[len(lines)-1].Times)
	}
	if strings.Contains(written.String(), "hunter2") {
		t.Error("the audit tells a secret")
	}
}

// TestAuditIsBounded has a client that is refused under very long names, each once: neither memory nor file may take them whole.
func TestAuditIsBounded(t *testing.T) {
	written := 0
	c := testConfig()
	c.Properties = map[string]string{"authorizer.class.name": config.StandardAuthorizer}
	c.Audit = func(line []byte) { written += len(line) }
	b, stop := startBroker(t, t.TempDir(), c)
	stranger := dialFrom(t, b, strangerHost)
	for i := range 5 {
		q := &wire.MetadataRequest{}
		for j := range 20 {
			q.Topics = append(q.Topics, wire.MetadataRequestTopic{Name: core.NullString(fmt.Sprint(i, j, strings.Repeat("x", 30_000)))})
		}
		ask[*wire.MetadataResponse](stranger, q, 9)
	}
	stop()
	if written < 100*100 || written > 100*1000 {
		t.Errorf("100 refusals take %d bytes", written)
	}
}
