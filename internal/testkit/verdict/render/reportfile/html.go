package reportfile

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"millrace/internal/base/human"
	"millrace/internal/testkit/verdict"
	"millrace/internal/testkit/verdict/render"
)

//go:embed timeline.html
var pageSource string

// The geometry of the timeline, in the units of its view box.
const (
	plotLeft   = 100
	plotWidth  = 880
	laneHeight = 36
	barHeight  = 24
	// buckets is the number of bars in a lane, which limits the size of the page.
	buckets = 220
)

type box struct {
	X, Y, W, H          float64
	Class, Title, Label string
}

type lane struct {
	Name  string
	Y     int
	Boxes []box
}

type tick struct {
	X     float64
	Label string
}

// timeline places the events of a run.
type timeline struct {
	Lanes  []lane
	Ticks  []tick
	Height int
	took   verdict.Time
}

// HTML writes a self-contained page with the findings and a timeline.
func HTML(w io.Writer, r *verdict.Report) error {
	page, err := template.New("timeline").Funcs(template.FuncMap{
		"details": render.Details, "severity": render.Severity, "line": human.OneLine,
		"number": func(i int) int { return i + 1 },
	}).Parse(pageSource)
	if err != nil {
		return err
	}
	return page.Execute(w, map[string]any{"Report": r, "Headline": render.Headline(r), "Summary": render.Summary(r), "Timeline": newTimeline(r),
		"Doubts": render.Doubts(r), "Command": strings.Join(r.Command, " "), "Output": human.Escape(r.Output, "\n\t")})
}

func newTimeline(r *verdict.Report) *timeline {
	t := &timeline{took: max(r.Took, 1)}
	var faults, processes, findings []box
	for i, f := range r.Faults {
		if !f.Missed {
			faults = append(faults, t.span(f.At, f.End, "fault", render.FaultText(&f), strconv.Itoa(i+1)))
		}
	}
	for _, p := range r.Processes {
		processes = append(processes, t.span(p.Start, p.End, "process", fmt.Sprintf("started at %v, %s at %v", p.Start, p.Ending, p.End), ""))
	}
	for _, f := range slices.Backward(r.Findings) { // failures are drawn over warnings
		findings = append(findings, t.span(f.At, f.At, render.Severity(f), f.Title, ""))
	}
	progress := t.bars(r.Activity.Progress)
	if s := r.Stall; s.Length > 0 {
		progress = append(progress, t.span(s.At, s.At+s.Length, "stall", "longest stall: "+render.StallText(s), ""))
	}
	t.add("faults", faults)
	t.add("program", processes)
	t.add("input", t.bars(r.Activity.Input))
	t.add("progress", progress)
	t.add("commits", t.bars(r.Activity.Commits))
	t.add("rebalances", t.bars(r.Activity.Rebalances))
	t.add("findings", findings)
	step := math.Ceil(t.took.Seconds() / 12)
	for s := 0.0; s <= t.took.Seconds(); s += step {
		t.Ticks = append(t.Ticks, tick{math.Round(plotLeft + plotWidth*s/t.took.Seconds()), fmt.Sprintf("%.0fs", s)})
	}
	return t
}

func (t *timeline) add(name string, boxes []box) {
	t.Lanes = append(t.Lanes, lane{name, t.Height + laneHeight - barHeight, boxes})
	t.Height += laneHeight
}

func (t *timeline) x(at verdict.Time) float64 {
	return math.Round(plotLeft + plotWidth*float64(min(at, t.took))/float64(t.took))
}

func (t *timeline) span(from, to verdict.Time, class, title, label string) box {
	return box{X: t.x(from), W: max(5, t.x(to)-t.x(from)-2), H: barHeight, Class: class, Title: human.OneLine(title), Label: label}
}

// bars draws a histogram of events.
func (t *timeline) bars(events []verdict.Time) []box {
	var counts [buckets]int
	for _, at := range events {
		counts[min(buckets-1, max(0, at)*buckets/t.took)]++
	}
	most := float64(slices.Max(counts[:]))
	var boxes []box
	for i, n := range counts {
		if n > 0 {
			h := math.Ceil(barHeight * math.Sqrt(float64(n)/most))
			boxes = append(boxes, box{X: float64(plotLeft + i*plotWidth/buckets), Y: barHeight - h, W: plotWidth/buckets - 1, H: h, Class: "bar",
				Title: fmt.Sprintf("%d at %v", n, t.took*verdict.Time(i)/buckets)})
		}
	}
	return boxes
}

// ViewHeight is the height of the lanes with the labels of the time axis.
func (t *timeline) ViewHeight() int { return t.Height + barHeight }
