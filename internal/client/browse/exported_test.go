package browse

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/serde"
)

func TestOnlyExactLinesAreExported(t *testing.T) {
	const head = `{"topic":"t","partition":0,"offset":3,"timestamp":`
	const dated = head + `"2027-01-03T18:13:20Z",`
	lines := map[string]bool{
		head + `1799000000000,"key":"k","value":{"a":1},"error":"boom"}`: false,
		head + `1799000000000,"key":"k","value":"v"}`:                    false,
		dated + `"key":"k","value":{"a":1}}`:                             false,
		dated + `"key":"k","value":"v","error":"boom"}`:                  false,
		dated + `"key":"k","value":"v","headers":{"a":"b"}}`:             false,
		dated + `"key":"k"}`:                                             false,
		dated + `"key":"k","value":"v"} and more`:                        false,
	}
	for _, r := range []*kgo.Record{
		{Timestamp: time.UnixMilli(-1)},
		{Timestamp: time.UnixMilli(1799000000000000), Key: []byte("\xff"), Value: []byte("\xfe")},
		{Timestamp: time.UnixMilli(1), Key: []byte(`"\`), Headers: []kgo.RecordHeader{{Key: "\xff"}}},
	} {
		lines[string(serde.AppendJSONRecord(nil, r, &serde.Decoded{}, &serde.Decoded{JSON: []byte(`{"a":1}`)}))] = true
	}
	for line, want := range lines {
		if got := IsExported([]byte(line)); got != want {
			t.Errorf("%s: got %v, want %v", line, got, want)
		}
	}
}
