package v2

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/memory"
	"millrace/internal/server/web/rest"
	"millrace/internal/server/web/restproxy/consumer"
)

func TestInstancesAreLimitedAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table instances
		defer table.close()
		add := func(user, name string) error {
			return table.add(&instance{Consumer: consumer.New(consumer.Config{}), key: key{user, "g", name}}, 2, idleTimeout)
		}
		if a, b, c := add("ann", "used"), add("ann", "idle"), add("bob", "used"); a != nil || b != nil || c != nil {
			t.Fatalf("adding within the limit: %v, %v, %v", a, b, c)
		}
		if err := add("ann", "third"); err == nil || rest.Explain(err).Code != 429 {
			t.Fatalf("adding above the limit: got %v, want a 429", err)
		}
		time.Sleep(idleTimeout - time.Second)
		table.use(key{"ann", "g", "used"})
		time.Sleep(time.Minute)
		if used, idle := table.use(key{"ann", "g", "used"}), table.use(key{"ann", "g", "idle"}); used == nil || idle != nil {
			t.Fatalf("got used=%v and idle=%v, want only the used instance", used, idle)
		}
	})
}

func FuzzProduceRequest(f *testing.F) {
	f.Add("application/vnd.kafka.avro.v2+json", []byte(`{"value_schema_id":"1","records":[{"key":"YQ==","value":{"a": 1},"partition":0}]}`))
	f.Add("application/vnd.kafka+json; q=1", []byte(`{"records":[{"value":"\/w=="},null]}`))
	f.Fuzz(func(t *testing.T, mediaType string, body []byte) {
		if format, _ := mediaFormat(mediaType); format != "" && !knownFormat(format) {
			t.Fatalf("%q gave the unknown format %q", mediaType, format)
		}
		err := schema.ParseJSON(body, func(parsed document.Value) error {
			checkProduceBody(t, parsed)
			return nil
		})
		if err == nil && !json.Valid(body) {
			t.Fatalf("%q: got no error, want one for invalid JSON", body)
		}
	})
}

func checkProduceBody(t *testing.T, body document.Value) {
	q, err := readProduce(body, &memory.NewBudget(1<<30).Open(t.Context(), nil).Hold)
	if err != nil {
		if status := rest.Explain(err).Status(); status/100 != 4 {
			t.Fatalf("got status %d (%v), want 4xx", status, err)
		}
		return
	}
	for _, r := range q.Records {
		var text string
		if serde.IsNull(r.Value) || json.Unmarshal(r.Value.Raw(), &text) != nil {
			continue
		}
		want, invalid := base64.StdEncoding.DecodeString(text)
		if invalid != nil || text != base64.StdEncoding.EncodeToString(want) {
			continue
		}
		if got, err := rest.EncodeBinary(r.Value, nil); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("%s: got %q, %v, want %q", r.Value.Raw(), got, err, want)
		}
	}
}
