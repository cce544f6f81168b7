package main

import (
	"strings"
	"testing"
)

func TestMarginsOfAClusterAreOfWhatWasMeasured(t *testing.T) {
	p := &pair{nodes: 3, sides: [2]*side{
		{name: "kafka", results: map[string][]result{"p1k12": {{MBPerSecond: 100, CPUSecPerGB: 4}}, "lat": {{AckP50: 1, AckP99: 2}}}},
		{name: "millrace", results: map[string][]result{"p1k12": {{MBPerSecond: 110, CPUSecPerGB: 1, WrittenPerByte: 3.6}}, "lat": {{AckP50: 3, AckP99: 4}}}},
	}}
	var out strings.Builder
	p.wantedMargins(&out)
	const want = `NOT met: p1k12: MB/s 110.00, at least 1.2 times kafka's 100.00 (ratio 1.10)
met:     p1k12: CPU-s/GB 1.00, at most 0.5 times kafka's 4.00 (ratio 0.25)
NOT met: p1k12: each replica writes 1.20 bytes for a byte, at most 1.15
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}
}
