package serde

import (
	"encoding/json"
	"math"
	"testing"
	"time"
)

func TestTimestampsKeepTheirMilliseconds(t *testing.T) {
	for ms, want := range map[int64]string{
		-1:              `"1969-12-31T23:59:59.999Z"`,
		1769860800000:   `"2026-01-31T12:00:00Z"`,
		253402300800000: `"+010000-01-01T00:00:00Z"`,
		math.MaxInt64:   `"+292278994-08-17T07:12:55.807Z"`,
		math.MinInt64:   `"-292275055-05-16T16:47:04.192Z"`,
	} {
		text, err := json.Marshal(Timestamp{time.UnixMilli(ms)})
		var back Timestamp
		if err == nil {
			err = json.Unmarshal(text, &back)
		}
		if err != nil || string(text) != want || back.UnixMilli() != ms {
			t.Errorf("%d: got %s, read back as %d (%v), want %s", ms, text, back.UnixMilli(), err, want)
		}
	}
}

func TestFormsOfTimestamps(t *testing.T) {
	for text, valid := range map[string]bool{
		`1769860800000`: true, `"1769860800000"`: true, `"2026-01-31 12:00:00.000"`: true,
		`"2026-01-31 13:00:00+01:00"`: true,
		`"15m"`:                       false, `"0"`: false,
		`"1769860800"`: false, `1769860800.5`: false, `"999999999-01-01"`: false,
	} {
		var got Timestamp
		err := json.Unmarshal([]byte(text), &got)
		if (err == nil) != valid || (valid && got.UnixMilli() != 1769860800000) {
			t.Errorf("%s: got %v and the error %v, want it to be valid: %v", text, got, err, valid)
		}
	}
}
