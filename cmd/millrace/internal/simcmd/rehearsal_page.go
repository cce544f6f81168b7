package simcmd

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"math"
	"path/filepath"

	"millrace/sim/rehearsal"
)

//go:embed rehearsal_page.html
var rehearsalPage string

// pageSection is the part of the page for one scenario.
type pageSection struct {
	Result  scenarioResult
	Volumes resultTable
	Charts  []chart
}

// chart has a stack of bars for each second. Its coordinates are seconds, and percent of Top from the top.
type chart struct {
	Title, Unit string
	Top         float64
	Bars        []bar
}

type bar struct {
	// Series is the name in the tooltip, and the CSS class that selects the colour.
	Series           string
	Second           int
	Value, Y, Height float64
}

// writeRehearsalPage writes the results as one HTML file that needs neither scripts nor a network.
func writeRehearsalPage(w io.Writer, file string, r *rehearsalResults) error {
	page, err := template.New("").Parse(rehearsalPage)
	if err != nil {
		return err
	}
	var sections []pageSection
	for _, s := range r.Scenarios {
		sections = append(sections, pageSection{s, volumeTable(s), chartsOf(s.Report)})
	}
	return page.Execute(w, map[string]any{
		"File": filepath.Base(file), "Results": r, "Summary": r.latencyTable(), "Sections": sections,
		"Kinds": rehearsal.KindsOfWork(),
	})
}

func chartsOf(r rehearsal.Report) (charts []chart) {
	var p99, failover, bytes, underReplicated []float64
	for _, s := range r.Seconds {
		p99 = append(p99, s.Latency.P99.Seconds()*1000)
		failover = append(failover, s.Failover.Max.Seconds()*1000)
		bytes = append(bytes, float64(s.Bytes)/1e6)
		underReplicated = append(underReplicated, float64(s.UnderReplicated))
	}
	for _, c := range []chart{
		simpleChart("p99 latency, by due time", "ms", p99),
		simpleChart("Highest latency in failovers", "ms", failover),
		simpleChart("Acknowledged", "MB/s", bytes),
		simpleChart("Under-replicated partitions", "", underReplicated),
	} {
		if len(c.Bars) > 0 {
			charts = append(charts, c)
		}
	}
	for _, v := range r.Volumes {
		c := chart{Title: fmt.Sprint("Volume of broker ", v.Broker), Unit: "%", Top: 100}
		for second := range r.Seconds {
			for _, work := range rehearsal.KindsOfWork() {
				c.stack(string(work), second, v.Use[work].BySecond[second].Seconds()*100)
			}
		}
		charts = append(charts, c)
	}
	return charts
}

// simpleChart has one value for each second.
func simpleChart(title, unit string, values []float64) chart {
	c := chart{Title: title, Unit: unit}
	for _, value := range values {
		c.Top = max(c.Top, math.Ceil(value))
	}
	for second, value := range values {
		c.stack("", second, value)
	}
	return c
}

// stack puts a bar on top of the others of its second. Seconds must be added in order.
func (c *chart) stack(series string, second int, value float64) {
	if value == 0 {
		return
	}
	base, height := 100.0, 100*value/c.Top
	if n := len(c.Bars); n > 0 && c.Bars[n-1].Second == second {
		base = c.Bars[n-1].Y
	}
	c.Bars = append(c.Bars, bar{Series: series, Second: second, Value: value, Y: base - height, Height: height})
}
