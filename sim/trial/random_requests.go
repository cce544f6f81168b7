package trial

import (
	"fmt"
	"math"
	"reflect"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/sim"
	"millrace/sim/client"
)

// usualName is the most frequent string of random requests, so that they share a topic, a group and a transactional id.
const usualName = "a"

// fieldValues has meaningful values of string fields, by a part of "Type.Field".
var fieldValues = []struct {
	field  string
	values []string
}{
	{"Config.Name", []string{"cleanup.policy", "remote.storage.enable", "leader.replication.throttled.replicas",
		"share.auto.offset.reset", "consumer.session.timeout.ms", "log.retention.bytes", "match", "metrics", "root"}},
	{"Config.Value", []string{"compact", "true", "-1", "50000", "0:1,1:", "by_duration:P1DT2H", "client_id=(", "INFO"}},
	{".ResourceName", []string{usualName, "1", ""}},
	{".EntityType", []string{"user", "client-id", "ip"}},
	{"OpData.Key", []string{"producer_byte_rate", "consumer_byte_rate"}},
	{".Principal", []string{"User:a", "User:*", "User"}},
	{".Host", []string{"*", "192.0.2.0/24"}},
	{".Feature", []string{"metadata.version", "transaction.version", "group.version"}},
	{".ProtocolType", []string{"consumer", "connect"}},
	{".MemberId", []string{usualName, ""}},
	{".ServerAssignor", []string{"range", "uniform"}},
}

// randomRequests generates requests that decode correctly, but whose fields are arbitrary.
type randomRequests struct {
	d    *sim.Draws
	apis []wire.API
	// topic is the id of the topic usualName.
	topic wire.UUID
	// odd is the probability of a boundary value in a field of the current request. If it were always high, no request
	// would get past its first check.
	odd float64
}

// send sends a Kafka request or an admin call. Any response is acceptable, and so is none: a request may ask to wait.
func (g randomRequests) send(w *sim.World, c *client.Client) {
	g.odd = sim.Pick(g.d, 0.03, 0.15, 0.5)
	if g.d.Chance(0.1) {
		name, err := sim.Pick(g.d, randomCalls...)(g, adminTransport(c, c.Any()))
		w.Note("random %s: %.200q", name, fmt.Sprint(err))
		return
	}
	api := sim.Pick(g.d, g.apis...)
	q := wire.NewRequest(api.Key)
	g.fill(reflect.ValueOf(q).Elem(), "")
	_, err := c.Do(c.Any(), q)
	w.Note("random %s: %v", api.Name, err)
	if err == nil {
		w.Reach("(procedures) response to a random request")
	}
}

// randomCall makes an admin call with a random request.
type randomCall func(randomRequests, adminapi.Transport) (name string, err error)

func randomized[Q, R any](call adminapi.Call[Q, R]) randomCall {
	return func(g randomRequests, send adminapi.Transport) (string, error) {
		q := new(Q)
		g.fill(reflect.ValueOf(q).Elem(), "")
		_, err := call.Invoke(send, q)
		return string(call), err
	}
}

// randomCalls omits remote.test and remote.free, which delete without the decision that the bucket requires (B7).
var randomCalls = []randomCall{
	randomized(adminapi.CallActivity), randomized(adminapi.CallBrokerDemote),
	randomized(adminapi.CallPartitionVerdicts),
	randomized(adminapi.CallBackupCreate), randomized(adminapi.CallBackupList),
	randomized(adminapi.CallBackupVerify), randomized(adminapi.CallBackupCancel),
	randomized(adminapi.CallBackupDelete), randomized(adminapi.CallBackupRestore),
	randomized(adminapi.CallMirrorStatus), randomized(adminapi.CallMirrorCheck),
	randomized(adminapi.CallMirrorOwners), randomized(adminapi.CallMirrorSettings),
	randomized(adminapi.CallMirrorHistory), randomized(adminapi.CallMirrorFailover), randomized(adminapi.CallMirrorLogs),
	randomized(adminapi.CallQueueDescribe), randomized(adminapi.CallQueueExplain),
	randomized(adminapi.CallQueueReplay), randomized(adminapi.CallRemoteStatus),
	randomized(adminapi.CallRemoteCheck), randomized(adminapi.CallMirrorQueue),
	randomized(adminapi.CallRemoteClaim), randomized(adminapi.CallRemoteOrphans),
}

// fill sets v, which is the named field or one of its elements. It sometimes keeps the default.
func (g randomRequests) fill(v reflect.Value, field string) {
	d, odd := g.d, g.d.Chance(g.odd)
	switch kind := v.Kind(); {
	case !v.CanSet() || (strings.Contains(field, ".Millrace") && !odd): // such a field replaces the standard request
	case v.Type() == reflect.TypeFor[wire.UUID]() && odd:
		v.Set(reflect.ValueOf(sim.Pick(d, wire.UUID{}, wire.UUID{15: 1}, wire.UUID{1})))
	case v.Type() == reflect.TypeFor[wire.UUID]():
		v.Set(reflect.ValueOf(g.topic))
	case v.Type() == reflect.TypeFor[[]byte]():
		v.SetBytes([]byte(sim.Pick(d, "", "{}", "null", "\xff", strings.Repeat("\x00", 32))))
	case kind == reflect.Struct:
		for i := range v.NumField() {
			g.fill(v.Field(i), v.Type().Name()+"."+v.Type().Field(i).Name)
		}
	case kind == reflect.Pointer && d.Chance(0.6):
		v.Set(reflect.New(v.Type().Elem()))
		g.fill(v.Elem(), field)
	case kind == reflect.Pointer || (kind == reflect.Slice && odd):
		v.SetZero()
	case kind == reflect.Slice:
		n := sim.Pick(d, 0, 1, 1, 1, 2)
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range n {
			g.fill(v.Index(i), field)
		}
	case kind == reflect.String:
		v.SetString(g.text(field, odd))
	case kind == reflect.Bool:
		v.SetBool(d.Chance(0.4))
	case v.CanFloat():
		v.SetFloat(sim.Pick(d, 1e6, 0, -1, 0.5, math.MaxFloat64, math.Inf(1), math.NaN()))
	case v.CanInt():
		v.SetInt(g.number(v, field, odd))
	}
}

func (g randomRequests) text(field string, odd bool) string {
	if odd {
		return sim.Pick(g.d, "", "b", "..", "(", "\xff\x00", strings.Repeat("x", 300), strings.Repeat("x", math.MaxInt16))
	}
	if field == "Job.Token" {
		return fmt.Sprint(g.d.Below(100))
	}
	for _, f := range fieldValues {
		if strings.Contains(field, f.field) {
			return sim.Pick(g.d, f.values...)
		}
	}
	return usualName
}

func (g randomRequests) number(v reflect.Value, field string, odd bool) int64 {
	highest := int64(math.MaxInt64) >> (64 - v.Type().Bits())
	switch {
	case odd:
		return sim.Pick(g.d, -1, -2, -3, 3, highest, -highest-1)
	case strings.HasSuffix(field, "TimeoutMs"):
		return 10_000
	case strings.HasSuffix(field, "Resource.ResourceType"):
		return sim.Pick[int64](g.d, 2, 4, 8, 16, 32)
	case strings.HasSuffix(field, "PatternType") || strings.HasSuffix(field, "PermissionType"):
		return 3 // literal; allow
	case strings.HasSuffix(field, "Creation.ResourceType"):
		return g.d.Between(2, 5)
	case v.Kind() == reflect.Int8: // an enumeration
		return g.d.Below(4)
	}
	return sim.Pick(g.d, v.Int(), 0, 1, 1, -1)
}
