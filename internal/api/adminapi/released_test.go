package adminapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"millrace/net/wire"
)

// releasedCalls has every operation of release 0.1.0: as a named call, and as the part that its CLI sends.
var releasedCalls = []struct{ name, request, part string }{
	{"activity.report", `{"history":false,"lag":true}`, `"lag":true`},
	{"remote.status", `{"topic":"a"}`, `"remote":{"topic":"a"}`},
	{"remote.test", `{"token":"t"}`, `"remote":{"token":"t","test":true}`},
	{"remote.claim", `{"token":"t"}`, `"remote":{"token":"t","claim":true}`},
	{"remote.release", `{"token":"t"}`, `"remote":{"token":"t","release":true}`},
	{"remote.check", `{"token":"t","read":true,"repair":true}`,
		`"remote":{"token":"t","check":{"read":true,"repair":true}}`},
	{"backup.create", `{"token":"t","key":"AQ=="}`, `"backup":{"token":"t","key":"AQ=="}`},
	{"backup.restore", `{"token":"t","dryRun":true,"key":"AQ=="}`,
		`"backup":{"token":"t","restore":true,"dryRun":true,"key":"AQ=="}`},
	{"queue.totals", `{}`, `"queues":{"totals":true}`},
	{"queue.describe", `{"group":"Zw=="}`, `"queues":{"group":"Zw==","describe":true}`},
	{"queue.explain", `{"group":"Zw==","topic":"a","partition":1,"offset":0}`,
		`"queues":{"group":"Zw==","topic":"a","partition":1,"explain":true,"offset":0}`},
	{"queue.replay", `{"group":"Zw==","topic":"a","partition":1,"replay":{"from":"d","letters":[{"offset":3}],"dryRun":true}}`,
		`"queues":{"group":"Zw==","topic":"a","partition":1,"replay":{"from":"d","letters":[{"offset":3}],"dryRun":true}}`},
	{"mirror.status", `{"name":"m"}`, `"mirror":{"mirror":{"name":"m","source":{"brokers":null}}}`},
	{"mirror.create", `{"token":"t","mirror":{"name":"m","source":{"brokers":["a:1"]},"rate":5},"failback":true}`,
		`"mirror":{"operation":"create","token":"t","mirror":{"name":"m","source":{"brokers":["a:1"]},"rate":5},"failback":true}`},
	{"mirror.alter", `{"token":"t","mirror":{"name":"m","source":{"brokers":["a:1"]},"rate":5}}`,
		`"mirror":{"operation":"alter","token":"t","mirror":{"name":"m","source":{"brokers":["a:1"]},"rate":5}}`},
	{"mirror.delete", `{"token":"t","name":"m"}`,
		`"mirror":{"operation":"delete","token":"t","mirror":{"name":"m","source":{"brokers":null}}}`},
	{"mirror.resume", `{"token":"t","name":"m","topics":"a"}`,
		`"mirror":{"operation":"resume","token":"t","mirror":{"name":"m","source":{"brokers":null}},"topics":"a"}`},
	{"mirror.verify", `{"token":"t","name":"m","topics":"a"}`,
		`"mirror":{"operation":"verify","token":"t","mirror":{"name":"m","source":{"brokers":null}},"topics":"a"}`},
	{"mirror.failover", `{"token":"t","name":"m","topics":"a","planned":true}`,
		`"mirror":{"operation":"failover","token":"t","mirror":{"name":"m","source":{"brokers":null}},"topics":"a","planned":true}`},
}

func TestReleasedClient(t *testing.T) {
	for _, c := range releasedCalls {
		var got []string
		_, err := Serve([]byte(`{"history":false,`+c.part+`}`), func(name string, request []byte) ([]byte, error) {
			got = append(got, name, string(request))
			return []byte("{}"), nil
		})
		if want := []string{c.name, c.request}; err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %s and error %v, want %s", c.part, got, err, want)
		}
	}
}

func TestReleasedClientFindsTheErrorInItsPart(t *testing.T) {
	for _, part := range []string{"remote", "backup", "mirror"} {
		got, err := Serve(fmt.Appendf(nil, `{%q:{}}`, part), func(string, []byte) ([]byte, error) {
			return nil, Errorf(wire.ErrClusterAuthorizationFailed, "denied")
		})
		if want := fmt.Appendf(nil, `{%q:{"errorCode":31,"error":"denied"`, part); err != nil || !bytes.HasPrefix(got, want) {
			t.Errorf("got %s and error %v, want the prefix %s", got, err, want)
		}
	}
}

// callReleasedBroker makes a call to a broker that ignores named calls, and returns the payload that it has acted on.
func callReleasedBroker(name, request string) (received string, err error) {
	_, err = Call[json.RawMessage, struct{}](name).Invoke(func(payload []byte) ([]byte, error) {
		if bytes.HasPrefix(payload, []byte(`{"call":`)) {
			return []byte("{}"), nil
		}
		received += strings.Replace(string(payload), `"history":false,`, "", 1)
		return []byte(`{"queues":{},"remote":{},"backup":{},"mirror":{}}`), nil
	}, new(json.RawMessage(request)))
	return received, err
}

func TestReleasedBroker(t *testing.T) {
	for _, c := range releasedCalls {
		if got, err := callReleasedBroker(c.name, c.request); err != nil || got != "{"+c.part+"}" {
			t.Errorf("%s: sent %s with error %v, want {%s}", c.name, got, err, c.part)
		}
		if got, err := callReleasedBroker(c.name, `{"added":1}`); got != "" || !IsUnknown(err) {
			t.Errorf("%s with a new field: sent %q with error %v, want only an error for the field", c.name, got, err)
		}
	}
	if got, err := callReleasedBroker("mirror.added", "{}"); got != "" || !IsUnknown(err) {
		t.Errorf("a new call: sent %q with error %v, want only an error for the name", got, err)
	}
}

// A field added to one of these types would be sent to brokers of release 0.1.0, which would ignore it.
func TestReleasedQueriesAreFrozen(t *testing.T) {
	for query, want := range map[any]int{
		&ActivityQuery{}: 12, &TelemetryQuery{}: 2, &RemoteQuery{}: 6, &RemoteCheck{}: 2, &BackupQuery{}: 4,
		&QueueQuery{}: 8, &QueueReplay{}: 3, &QueueLetter{}: 2, &MirrorQuery{}: 6, &MirrorLink{}: 9, &MirrorSource{}: 3,
	} {
		if got := reflect.TypeOf(query).Elem().NumField(); got != want {
			t.Errorf("%T has %d fields, want %d: add fields to the request of the named call instead", query, got, want)
		}
	}
}
