package node

import (
	"errors"
	"net"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
)

// Clients of these tests are told apart by their addresses, all of which are this machine.
const (
	adminHost    = "127.0.0.1"
	strangerHost = "127.0.0.2"
)

// guardedBroker has an authorizer, and one client that may do everything.
func guardedBroker(t testing.TB) *Broker {
	c := testConfig()
	c.Properties = map[string]string{"authorizer.class.name": config.StandardAuthorizer}
	b, _ := startBroker(t, t.TempDir(), c)
	for _, on := range []access.Resource{access.Topic, access.Group, access.TransactionalID, access.User, access.DelegationToken} {
		allow(t, b, adminHost, access.All, on, access.Anything)
	}
	allow(t, b, adminHost, access.All, access.Cluster, access.ClusterName)
	return b
}

func allow(t testing.TB, b *Broker, from string, to access.Operation, on access.Resource, name string) catalog.ID {
	t.Helper()
	id := partsOf(b).core.Topics.NewID()
	setACLs(t, b, catalog.SetACLs{Add: []catalog.ACL{{ID: id,
		Resource: on, Pattern: access.Literal, Name: name, Principal: access.Anonymous, Host: from, Operation: to, Allow: true}}})
	return id
}

func setACLs(t testing.TB, b *Broker, c catalog.SetACLs) {
	t.Helper()
	if r := partsOf(b).core.Store.Change(c, partsOf(b).core.Host.Clock.Now().Add(10*time.Second)); r.Error != wire.ErrNone {
		t.Fatal(r)
	}
}

func dialFrom(t testing.TB, b *Broker, from string) *rawConn {
	t.Helper()
	conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).Dial("tcp", b.Addr())
	if errors.Is(err, syscall.EADDRNOTAVAIL) && runtime.GOOS != "linux" {
		t.Skipf("needs Linux, where %s is a loopback address too", from)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(time.Minute))
	return &rawConn{t: t, conn: conn}
}

// secret is the name of everything that the stranger asks for.
const secret = "secret"

// asking says how a request that is made by filler names things.
type asking struct {
	name   string
	topics wire.UUID
	empty  bool // nothing is named: lists are null
}

// fill gives every field of a request a value: strings are the name, lists have one element.
func (q asking) fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if v.Type().Elem().Kind() != reflect.String || (!q.empty && q.name != "") {
			v.Set(reflect.New(v.Type().Elem()))
			q.fill(v.Elem())
		}
	case reflect.String:
		v.SetString(q.name)
	case reflect.Struct:
		for _, f := range v.Fields() {
			if f.CanSet() {
				q.fill(f)
			}
		}
	case reflect.Slice:
		if !q.empty && v.Type().Elem().Kind() != reflect.Uint8 {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
			q.fill(v.Index(0))
		}
	case reflect.Array:
		if v.Type() == reflect.TypeFor[wire.UUID]() {
			v.Set(reflect.ValueOf(q.topics))
		}
	}
}

// request makes one that the API would do something for.
func (q asking) request(r *core.Route) wire.Message {
	m := r.NewRequest()
	q.fill(reflect.ValueOf(m).Elem())
	switch m := m.(type) {
	case *wire.ProduceRequest:
		m.Acks, m.TransactionalId = 1, nil
		for i := range m.TopicData {
			m.TopicData[i].PartitionData[0].Records = rawBatch(1, nil)
		}
	case *wire.FetchRequest:
		m.MaxBytes, m.ForgottenTopicsData = 1<<20, nil
		m.SessionEpoch, m.ReplicaId, m.ReplicaState.ReplicaId = finalEpoch, -1, -1
		for i := range m.Topics {
			m.Topics[i].Partitions[0].PartitionMaxBytes = 1 << 20
			m.Topics[i].Partitions[0].CurrentLeaderEpoch, m.Topics[i].Partitions[0].LastFetchedEpoch = -1, -1
		}
	case *wire.CreateTopicsRequest:
		for i := range m.Topics {
			m.Topics[i].Name = "new-" + q.name
			m.Topics[i].NumPartitions, m.Topics[i].ReplicationFactor = 1, 1
			m.Topics[i].Assignments, m.Topics[i].Configs = nil, nil
		}
	case *wire.MetadataRequest:
		m.AllowAutoTopicCreation, m.IncludeTopicAuthorizedOperations, m.IncludeClusterAuthorizedOperations = true, true, true
	case *wire.CreateAclsRequest:
		for i := range m.Creations {
			m.Creations[i] = wire.CreateAclsRequestAclCreation{ResourceType: 2, ResourceName: secret, ResourcePatternType: 3, Principal: "User:x", Host: "*", Operation: 3, PermissionType: 3}
		}
	case *wire.DescribeAclsRequest:
		m.ResourceTypeFilter, m.PatternTypeFilter, m.Operation, m.PermissionType = 1, 1, 1, 1
	case *wire.DeleteAclsRequest:
		for i := range m.Filters {
			f := &m.Filters[i]
			f.ResourceTypeFilter, f.PatternTypeFilter, f.Operation, f.PermissionType = 1, 1, 1, 1
		}
	case *wire.DescribeConfigsRequest:
		for i := range m.Resources {
			m.Resources[i].ResourceType, m.Resources[i].ConfigurationKeys = 2, nil
		}
	case *wire.AlterConfigsRequest:
		for i := range m.Resources {
			m.Resources[i].ResourceType, m.Resources[i].Configs = 2, nil
		}
	case *wire.IncrementalAlterConfigsRequest:
		for i := range m.Resources {
			m.Resources[i].ResourceType, m.Resources[i].Configs[0].Name = 2, "retention.ms"
			m.Resources[i].Configs[0].Value = core.NullString("5")
		}
	case *wire.ListTransactionsRequest:
		m.ProducerIdFilters, m.StateFilters, m.TransactionalIdPattern, m.DurationFilter = nil, nil, nil, -1
	case *wire.ListGroupsRequest:
		m.StatesFilter, m.TypesFilter = nil, nil
	case *wire.DescribeTopicPartitionsRequest:
		m.Cursor, m.ResponsePartitionLimit = nil, 100
	case *wire.ListConfigResourcesRequest:
		m.ResourceTypes = nil
	case *wire.InitProducerIdRequest:
		m.ProducerId, m.ProducerEpoch = -1, -1
	case *wire.ConsumerGroupHeartbeatRequest:
		m.SubscribedTopicRegex, m.ServerAssignor, m.RackId, m.InstanceId, m.TopicPartitions = nil, nil, nil, nil, nil
		m.RebalanceTimeoutMs = 1000
	}
	return m
}

// told is what an answer gives away.
type told struct {
	refused bool // somewhere stands that rights are missing
	names   bool // it names what is secret
	ids     bool // or has its id
}

func (a *told) look(v reflect.Value, id wire.UUID) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			a.look(v.Elem(), id)
		}
	case reflect.String:
		a.names = a.names || strings.Contains(v.String(), secret)
	case reflect.Struct:
		for _, field := range v.Fields() {
			a.look(field, id)
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			a.names = a.names || strings.Contains(string(v.Bytes()), secret)
			return
		}
		for i := range v.Len() {
			a.look(v.Index(i), id)
		}
	case reflect.Array:
		a.ids = a.ids || (v.Type() == reflect.TypeFor[wire.UUID]() && v.Interface() == id)
	case reflect.Int16:
		if v.Type() == reflect.TypeFor[wire.ErrorCode]() {
			a.refused = a.refused || slices.Contains([]wire.ErrorCode{
				wire.ErrTopicAuthorizationFailed, wire.ErrGroupAuthorizationFailed, wire.ErrClusterAuthorizationFailed,
				wire.ErrTransactionalIdAuthorizationFailed, wire.ErrDelegationTokenAuthorizationFailed,
				wire.ErrDelegationTokenRequestNotAllowed,
			}, wire.ErrorCode(v.Int()))
		}
	}
}

// TestStrangersGetNowhere sends every API in every version, by names, by ids and naming nothing, as a client without rights: it
// is refused, or gets an answer without names, and nothing changes. Forgotten checks fail here.
func TestStrangersGetNowhere(t *testing.T) {
	b := guardedBroker(t)
	makeTopic(t, newClient(t, b), secret, 1)
	before := partsOf(b).core.Store.Catalog()
	topic, _ := before.Topic(secret)
	id := wire.UUID(topic.ID)
	r := dialFrom(t, b, strangerHost)
	for _, route := range routes() {
		if route.Requires.String() == "open" {
			continue // for everybody
		}
		for version := route.Min; version <= route.Max; version++ {
			for how, q := range map[string]asking{"by name": {name: secret}, "by id": {topics: id}, "all": {empty: true}} {
				r.send(q.request(&route), version)
				_, m := r.receive(route.API.Key, version)
				var a told
				a.look(reflect.ValueOf(m), id)
				if ((a.names || (a.ids && how != "by id")) && !a.refused) || (a.ids && how == "by name") || (a.names && how != "by name") || (a.ids && how == "all") {
					t.Errorf("%s %d, %s, is answered with %+v", route.API.Name, version, how, m)
				}
			}
		}
	}
	after := partsOf(b).core.Store.Catalog()
	ordered.Diff(before.Topics, after.Topics, func(name ordered.String, _, _ **catalog.Topic) { t.Errorf("topic %s was changed", name) })
	ordered.Diff(before.Resources, after.Resources, func(name ordered.String, _, _ **catalog.Resource) { t.Errorf("configs of %s were changed", name) })
	ordered.Diff(before.ACLs, after.ACLs, func(catalog.ID, **catalog.ACL, **catalog.ACL) { t.Error("access entries were changed") })
	if at, code := partsOf(b).core.Store.Lookup(topic.ID, 0); code != wire.ErrNone || at.Log.View().End != 0 {
		t.Errorf("the topic was written to: %v", code)
	}
}

// TestNobodyMayDoNothing: only calls of the program itself go without rights. One that lost its who is refused.
func TestNobodyMayDoNothing(t *testing.T) {
	b := guardedBroker(t)
	allow(t, b, access.Anything, access.Describe, access.Cluster, access.ClusterName)
	makes := func(c *core.Request, name string) wire.ErrorCode {
		return partsOf(b).core.Topics.Create(c, catalog.CreateTopic{Name: name, Partitions: 1, Replication: 1}, partsOf(b).core.Host.Clock.Now().Add(10*time.Second)).Error
	}
	nobody, own := &core.Request{Broker: partsOf(b).core}, partsOf(b).core.InternalRequest()
	if nobody.Unrestricted() || nobody.Authorized(core.OnCluster(access.Describe)) || nobody.AllowedOnAny(access.Write, access.Topic) || nobody.AuthorizedClusterOperations() != 0 {
		t.Error("nobody has rights")
	}
	if code := makes(nobody, "open"); code != wire.ErrClusterAuthorizationFailed && code != wire.ErrTopicAuthorizationFailed {
		t.Errorf("nobody makes a topic: %v", code)
	}
	if code, why := nobody.AuthorizeCluster(access.Alter); code != wire.ErrClusterAuthorizationFailed || why == nil {
		t.Errorf("nobody may alter the cluster: %v", code)
	}
	if code := makes(own, "own"); !own.Unrestricted() || code != wire.ErrNone {
		t.Errorf("the program itself makes a topic: %v", code)
	}
}

// TestRightsOfOneEntry lets a client do what single entries say, and takes them back.
func TestRightsOfOneEntry(t *testing.T) {
	b := guardedBroker(t)
	makeTopic(t, newClient(t, b), "open", 1)
	makeTopic(t, newClient(t, b), secret, 1)
	r := dialFrom(t, b, strangerHost)
	produce := func(topic string) wire.ErrorCode {
		q := asking{name: topic}.request(routeOf(wire.KeyProduce))
		return ask[*wire.ProduceResponse](r, q, 9).Responses[0].PartitionResponses[0].ErrorCode
	}
	fetch := func(topic string) wire.ErrorCode {
		q := asking{name: topic}.request(routeOf(wire.KeyFetch))
		return ask[*wire.FetchResponse](r, q, 12).Responses[0].Partitions[0].ErrorCode
	}
	topics := func() []string {
		var names []string
		for _, t := range ask[*wire.MetadataResponse](r, &wire.MetadataRequest{}, 9).Topics {
			names = append(names, *t.Name)
		}
		return names
	}
	if got := topics(); produce("open") != wire.ErrTopicAuthorizationFailed || len(got) != 0 {
		t.Errorf("without an entry %v are seen", got)
	}
	written := allow(t, b, strangerHost, access.Write, access.Topic, "open")
	if code := produce("open"); code != wire.ErrNone {
		t.Errorf("produce with an entry: %v", code)
	}
	if got := topics(); !slices.Equal(got, []string{"open"}) || fetch("open") != wire.ErrTopicAuthorizationFailed || produce(secret) != wire.ErrTopicAuthorizationFailed {
		t.Errorf("who may write to one topic sees %v, or may do more", got)
	}
	read := allow(t, b, strangerHost, access.Read, access.Topic, "open")
	if code := fetch("open"); code != wire.ErrNone {
		t.Errorf("fetch with an entry: %v", code)
	}
	setACLs(t, b, catalog.SetACLs{Remove: []catalog.ID{written, read}})
	if got := topics(); produce("open") != wire.ErrTopicAuthorizationFailed || fetch("open") != wire.ErrTopicAuthorizationFailed || len(got) != 0 {
		t.Errorf("revoked rights hold, and %v are seen", got)
	}
}

// TestToolsNeedClusterAction has a client call itself what Kafka's tools do, to write to an internal topic.
func TestToolsNeedClusterAction(t *testing.T) {
	b := guardedBroker(t)
	allow(t, b, strangerHost, access.Write, access.Topic, access.Anything)
	allow(t, b, strangerHost, access.Describe, access.Group, access.Anything)
	r := dialFrom(t, b, strangerHost)
	r.client = adminClientID
	ask[*wire.FindCoordinatorResponse](r, &wire.FindCoordinatorRequest{CoordinatorKeys: []string{"g"}}, 4)
	produce := func() wire.ErrorCode {
		q := asking{name: core.OffsetsTopic}.request(routeOf(wire.KeyProduce))
		return ask[*wire.ProduceResponse](r, q, 9).Responses[0].PartitionResponses[0].ErrorCode
	}
	if code := produce(); code != wire.ErrInvalidTopicException {
		t.Errorf("a client id is enough: %v", code)
	}
	allow(t, b, strangerHost, access.ClusterAction, access.Cluster, access.ClusterName)
	if code := produce(); code == wire.ErrInvalidTopicException || code == wire.ErrTopicAuthorizationFailed {
		t.Errorf("a tool with the right: %v", code)
	}
}

// TestSessionsAreOfOneClient has somebody go on with the fetch session of another client: the answer would name its topics.
func TestSessionsAreOfOneClient(t *testing.T) {
	b := guardedBroker(t)
	makeTopic(t, newClient(t, b), secret, 1)
	first := fetchRequest(secret, 0, 0)
	first.SessionEpoch, first.MaxWaitMs = initialEpoch, 0
	made := ask[*wire.FetchResponse](dialFrom(t, b, adminHost), first, 11)
	if made.SessionId == 0 || len(made.Responses) != 1 {
		t.Fatalf("%+v", made)
	}
	next := &wire.FetchRequest{ReplicaId: -1, SessionId: made.SessionId, SessionEpoch: 1}
	if a := ask[*wire.FetchResponse](dialFrom(t, b, strangerHost), next, 11); a.ErrorCode != wire.ErrFetchSessionIdNotFound || len(a.Responses) > 0 {
		t.Errorf("a stranger goes on with it: %+v", a)
	}
	if a := ask[*wire.FetchResponse](dialFrom(t, b, adminHost), next, 11); a.ErrorCode != wire.ErrNone || a.SessionId != made.SessionId {
		t.Errorf("its client goes on by another connection: %+v", a)
	}
}
