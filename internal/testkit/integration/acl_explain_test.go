package integration_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"millrace/internal/client/aclexplain"
	"millrace/internal/client/admin"
	"millrace/internal/client/recopy"
	"millrace/internal/server/web/webtest"
	"millrace/node/access"
)

// role is a question to Explain, with the requests that a client sends for it.
type role struct {
	action, resource string
	options          admin.ACLRequest
	requests         []kmsg.Request
	// call is the method, path and body of an HTTP request.
	call []string
	// partly marks a call that succeeds even if the answer has an Explanation.Only.
	partly bool
}

// roles returns all roles. No request changes what a later one is authorized by.
func roles(round int) []role {
	const topic, absent, group, id = "pay-orders", "pay-new", "app", "tx"
	metadata := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(topic)}}}
	fetch := kmsg.NewPtrFetchRequest()
	fetch.Topics = []kmsg.FetchRequestTopic{
		{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()}},
	}
	produce := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 1000,
		Topics: []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{}}}}}
	idempotent := kmsg.NewPtrInitProducerIDRequest()
	transactional := kmsg.NewPtrInitProducerIDRequest()
	transactional.TransactionalID, transactional.TransactionTimeoutMillis = new(id), 60_000
	coordinator := func(kind int8, key string) kmsg.Request {
		return &kmsg.FindCoordinatorRequest{CoordinatorType: kind, CoordinatorKey: key, CoordinatorKeys: []string{key}}
	}
	create := func(name string) kmsg.Request {
		return &kmsg.CreateTopicsRequest{ValidateOnly: true,
			Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: 1}}}
	}
	one := func(action, resource string, q kmsg.Request) role {
		return role{action: action, resource: resource, requests: []kmsg.Request{q}}
	}
	all := []role{
		{action: "consume", resource: topic, requests: []kmsg.Request{metadata, fetch}},
		{action: "consume", resource: topic, options: admin.ACLRequest{Group: group},
			requests: []kmsg.Request{metadata, coordinator(0, group),
				&kmsg.HeartbeatRequest{Group: group, MemberID: "m"}, fetch}},
		{action: "produce", resource: topic, requests: []kmsg.Request{metadata, idempotent, produce}},
		{action: "produce", resource: topic, options: admin.ACLRequest{Create: true},
			requests: []kmsg.Request{metadata, create(topic), idempotent, produce}},
		{action: "produce", resource: topic, options: admin.ACLRequest{TransactionalID: id},
			requests: []kmsg.Request{metadata, coordinator(1, id), transactional, produce}},
		one("read", topic, fetch), one("write", topic, produce), one("describe", topic, metadata),
		one("create", absent, create(absent)), one("idempotent-write", "cluster", idempotent),
		one("delete", absent, &kmsg.DeleteTopicsRequest{TopicNames: []string{absent},
			Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: new(absent)}}}),
		one("alter", topic, &kmsg.CreatePartitionsRequest{ValidateOnly: true,
			Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: 2}}}),
		one("describe-configs", topic, &kmsg.DescribeConfigsRequest{
			Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic,
				ResourceName: topic}}}),
		one("alter-configs", topic, &kmsg.IncrementalAlterConfigsRequest{ValidateOnly: true,
			Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic,
				ResourceName: topic}}}),
		one("describe", "group:"+group, &kmsg.DescribeGroupsRequest{Groups: []string{group}}),
		one("delete", "group:"+group, &kmsg.DeleteGroupsRequest{Groups: []string{group}}),
		one("describe", "cluster", &kmsg.DescribeUserSCRAMCredentialsRequest{}),
		one("alter", "cluster", &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{ResourceType: 2,
			ResourcePatternType: 3}}}),
	}
	for _, subject := range append(subjectsOfRoles(), fmt.Sprint(topic, "-com.shop.New", round)) {
		path := "/subjects/" + subject + "/versions"
		all = append(all,
			role{action: "describe", resource: "subject:" + subject, call: []string{http.MethodGet, path, ""}},
			role{action: "write", resource: "subject:" + subject,
				call: []string{http.MethodPost, path, `{"schema":"\"int\""}`}})
	}
	for _, s := range schemasOfRoles() {
		path := "/subjects/" + s.subject + "/versions"
		all = append(all, role{action: "describe", resource: "subject:" + s.subject, partly: true,
			call: []string{http.MethodGet, path + "/1", ""}})
		if !strings.Contains(s.body, "references") { // they need further permissions
			all = append(all, role{action: "write", resource: "subject:" + s.subject, partly: true,
				call: []string{http.MethodPost, path, s.body}})
		}
	}
	return append(all, role{action: "describe", resource: "subject:alias",
		call: []string{http.MethodGet, "/subjects/alias/versions", ""}})
}

type registration struct{ subject, body string }

// schemasOfRoles returns the subjects that exist. The schema of the roles is compatible with none of them.
func schemasOfRoles() []registration {
	const plain = `{"schema":"\"string\""}`
	record := func(name, fieldType, references string) string {
		text := fmt.Sprintf(`{"type":"record","name":%q,"fields":[{"name":"f","type":%q}]}`, name, fieldType)
		return fmt.Sprintf(`{"schema":%q%s}`, text, references)
	}
	return []registration{
		{"pay-orders-value", plain}, {"pay-orders-com.shop.Old", plain}, {"loose", plain},
		{"pay-orders-Order", record("Order", "int", "")}, {"pay-orders-Other", record("Order", "int", "")},
		{"money", record("Money", "int", "")},
		{"pay-orders-key", record("Key", "Money", `,"references":[{"name":"Money","subject":"money","version":1}]`)},
	}
}

func subjectsOfRoles() (subjects []string) {
	for _, s := range schemasOfRoles() {
		subjects = append(subjects, s.subject)
	}
	return subjects
}

// hasDenial reports whether any error code of a response is one of authorization.
func hasDenial(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Pointer:
		return !v.IsNil() && hasDenial(v.Elem())
	case reflect.Slice:
		for i := range v.Len() {
			if hasDenial(v.Index(i)) {
				return true
			}
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			isDenial := field.Name == "ErrorCode" && admin.DeniedResource(int16(value.Int())) != ""
			if isDenial || (field.IsExported() && hasDenial(value)) {
				return true
			}
		}
	}
	return false
}

func (r role) isAuthorized(t *testing.T, broker *kgo.Broker, web webtest.Client) bool {
	if r.call != nil {
		response := web.Do(r.call[0], r.call[1], r.call[2], "Content-Type", "application/json")
		return response.Status != http.StatusForbidden
	}
	for _, q := range r.requests {
		response, err := broker.Request(t.Context(), q)
		if err != nil {
			t.Fatalf("%s: %v", kmsg.NameForKey(q.Key()), err)
		}
		if hasDenial(reflect.ValueOf(response)) {
			return false
		}
	}
	return true
}

func randomACLs(t *testing.T, r *rand.Rand) (all []access.Entry) {
	pick := func(list string) string {
		values := strings.Fields(list)
		return values[r.IntN(len(values))]
	}
	for range r.IntN(16) {
		o := admin.ACLRequest{Host: pick("* * * * 127.0.0.1 127.0.0.0/8 10.0.0.1")}
		entries, err := o.Entries(pick("bob bob bob * * eve Group:eng"),
			pick("all all all read write create delete alter describe describe-configs alter-configs idempotent-write"),
			pick("* pay-* pay-orders pay-orders pay-new h* cluster cluster group:app group:* transactional-id:t* "+
				"subject:pay-* subject:loose subject:money subject:pay-orders-value"), r.IntN(5) > 0)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, entries...)
	}
	return all
}

func TestExplainAgreesWithRequests(t *testing.T) {
	t.Parallel()
	outcomes := map[string]map[bool]bool{}
	for seed, lenient := range []string{"false", "true"} {
		c := webtest.Start(t, webtest.Options{Secured: true, Properties: map[string]string{
			"allow.everyone.if.no.acl.found": lenient, "super.users": "User:root;User:" + webtest.Admin,
			"transaction.state.log.num.partitions": "1",
		}})
		c.Topic("pay-orders", 1)
		for _, s := range schemasOfRoles() {
			c.Admin().Do(http.MethodPost, "/subjects/"+s.subject+"/versions", s.body, "Content-Type",
				"application/json").Want(200)
		}
		c.Admin().Do(http.MethodPut, "/config/alias", `{"alias":"pay-orders-value"}`, "Content-Type",
			"application/json").Want(200)
		k := admin.NewClient(c.Kafka(), time.Minute)
		for user, rounds := range map[string]int{"bob": 60, "root": 2} {
			web := c.User(user)
			broker := kafkaAs(t, c, user).SeedBrokers()[0]
			for round := range rounds {
				acls := randomACLs(t, rand.New(rand.NewPCG(uint64(round), uint64(seed))))
				replaceACLs(t, k, acls)
				for i, role := range roles(round + 100*len(user)) {
					e, got := role.explain(t, k, user), role.isAuthorized(t, broker, web)
					if allowed := e.Allowed && (e.Only == "" || role.partly); allowed != got || e.Unknown {
						t.Fatalf("lenient=%s, round %d: %s %s %s %+v: got %+v, want allowed=%t by the ACLs %v",
							lenient, round, user, role.action, role.resource, role.options, e, got, acls)
					}
					if user == "bob" {
						key := fmt.Sprint(i, " ", role.action)
						outcomes[key] = map[bool]bool{got: true, !got: outcomes[key][!got]}
					}
				}
			}
		}
	}
	for role, seen := range outcomes {
		if !seen[true] || !seen[false] {
			t.Errorf("role %s: got the outcomes %v, want both", role, seen)
		}
	}
}

// kafkaAs returns a client of a user, whose requests name topics instead of their IDs.
func kafkaAs(t *testing.T, c *webtest.Cluster, user string) *kgo.Client {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers[0].Addr()), kgo.MaxVersions(kversion.V3_0_0()),
		kgo.SASL(scram.Auth{User: user, Pass: webtest.Password(user)}.AsSha256Mechanism()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func replaceACLs(t *testing.T, k admin.Client, acls []access.Entry) {
	plan, err := k.PlanACLImport(t.Context(), acls, true)
	if err == nil {
		err = k.ImportACLs(t.Context(), plan)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (r role) explain(t *testing.T, k admin.Client, user string) *aclexplain.Explanation {
	r.options.Host = "127.0.0.1"
	question, err := aclexplain.NewQuestion(&r.options, user, r.action, r.resource, nil)
	if err != nil {
		t.Fatal(err)
	}
	e, err := aclexplain.Explain(t.Context(), k, question, recopy.ReadRegistry)
	if err != nil {
		t.Fatal(err)
	}
	return e
}
