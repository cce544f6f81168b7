package integration_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/schema"
	"millrace/internal/server/web/webtest"
)

// testStreamOfABacklog reads records that are rendered on several cores. Some have so large a text that their chunk
// ends early.
func testStreamOfABacklog(t *testing.T, c *webtest.Cluster, k webtest.Client) {
	c.Topic("backlog", 2)
	name := strings.Repeat("f", 900)
	request, _ := json.Marshal(map[string]string{"schema": `{"type":"array","items":{"type":"record","name":"R",` +
		`"fields":[{"name":"` + name + `","type":"int"}]}}`})
	k.Do("POST", "/subjects/backlog-value/versions", string(request), "Content-Type", "application/json").
		Want(200, `"id":1`)
	const count = 6000
	var records []*kgo.Record
	for n := range count {
		r := &kgo.Record{Topic: "backlog", Partition: int32(n % 2), Value: fmt.Appendf(nil, `{"n":%d}`, n)}
		if n%1500 < 12 {
			r.Value = schema.Frame(1, []byte("\xc8\x01"+strings.Repeat("\x02", 100)+"\x00"))
		}
		records = append(records, r)
	}
	producer := c.Kafka(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err := producer.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	const wanted = count - 7
	var next [2]int
	body := k.Get(fmt.Sprint("/t/backlog?max=", wanted), "Accept", "text/event-stream").Want(200).Body
	for _, event := range strings.Split(strings.TrimSpace(body), "\n\n")[1:] {
		id, data, _ := strings.Cut(event, "\ndata: ")
		p := linesOf(t, data)[0].Partition
		n := 2*next[p] + int(p)
		value := fmt.Sprintf(`{"n":%d}`, n)
		if n%1500 < 12 {
			value = "[" + strings.Repeat(`{"`+name+`":1},`, 99)
		}
		next[p]++
		wantID := fmt.Sprintf("id: 0:%d,1:%d", next[0], next[1])
		if id != wantID || !strings.Contains(data, `"value":`+value) {
			t.Fatalf("got %q with %.200s, want %q with %.200s", id, data, wantID, value)
		}
	}
	if got := next[0] + next[1]; got != wanted {
		t.Errorf("got %d events, want %d", got, wanted)
	}
}
