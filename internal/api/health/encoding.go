package health

import (
	"encoding/json"
	"fmt"
)

// Encode returns a report for a DescribeCluster response.
func Encode(r Report) ([]byte, error) {
	// The command line of 0.7.0 takes a report without a list of warnings for one of 0.3.0.
	r.Problems, r.Warnings = append([]Problem{}, r.Problems...), append([]Problem{}, r.Warnings...)
	r.Healthy = len(r.Problems) == 0
	return json.Marshal(r)
}

// Decode reads a broker's report.
func Decode(text []byte) (*Report, error) {
	var e struct {
		Report
		// NewerProblems are further errors, which a broker of 0.7.0 lists apart.
		NewerProblems []Problem `json:"newerProblems"`
	}
	if err := json.Unmarshal(text, &e); err != nil {
		return nil, fmt.Errorf("decoding the health report: %w", err)
	}
	r := &e.Report
	r.Problems = append(r.Problems, e.NewerProblems...)
	r.Healthy = r.Healthy && len(r.Problems) == 0
	return r, nil
}
