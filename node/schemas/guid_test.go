package schemas

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"testing"
)

// The file has the records and the responses of release 03988c53.
func TestIDsAndGUIDsOfLevelSixResolve(t *testing.T) {
	var written struct {
		Records   []struct{ Key, Value json.RawMessage }
		Responses []struct {
			Subject, GUID, Schema string
			ID                    int32
		}
	}
	text, err := os.ReadFile("testdata/03988c53.json")
	if err := errors.Join(err, json.Unmarshal(text, &written)); err != nil || len(written.Responses) == 0 {
		t.Fatalf("got %d responses and %v, want the test data", len(written.Responses), err)
	}
	m := &Image{}
	for i, r := range written.Records {
		m = m.Apply(int64(i), Record{r.Key, r.Value})
	}
	for _, want := range written.Responses {
		guid, _ := ParseGUID(want.GUID)
		for _, ref := range []Ref{{ID: want.ID}, {GUID: guid, ByGUID: true}} {
			if got := m.Resolve(want.Subject, ref); got == nil || got.ID != want.ID || got.Text != want.Schema || got.LevelSixGUID() != guid {
				t.Errorf("%v: got %+v, want %+v", ref, got, want)
			}
		}
	}
}

func TestRegistrationComparesFewSchemas(t *testing.T) {
	m := &Image{}
	for i := range 300 {
		compared := 0
		c := Candidate{Type: Avro, Text: fmt.Sprint("record", i), Same: func(*Schema) bool {
			compared++
			return false
		}}
		_, records, err := m.Register(fmt.Sprint("subject", i%3), c)
		if err != nil || compared > maxComparisons {
			t.Fatalf("schema %d: got %d comparisons and %v, want at most %d", i, compared, err, maxComparisons)
		}
		m = m.Apply(int64(i), records[0])
	}
}
