package health

import (
	"encoding/json"
	"fmt"
)

// Encode returns a report for a DescribeCluster response.
func Encode(r Report) ([]byte, error) {
	// Scripts read both lists in the JSON of `cluster health`, so neither may be null.
	r.Problems, r.Warnings = append([]Problem{}, r.Problems...), append([]Problem{}, r.Warnings...)
	r.Healthy = len(r.Problems) == 0
	return json.Marshal(r)
}

// Decode reads a broker's report.
func Decode(text []byte) (*Report, error) {
	r := new(Report)
	if err := json.Unmarshal(text, r); err != nil {
		return nil, fmt.Errorf("decoding the health report: %w", err)
	}
	return r, nil
}
