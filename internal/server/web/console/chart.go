package console

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// chart is a line chart over time, for the template "chart". The SVG stretches to its box, so the labels are HTML around it.
type chart struct {
	Title string
	Lines []line
	// Y are the labels from top to bottom, X from left to right.
	Y, X []string
	// Points are the columns that show their values under the pointer.
	Points []chartPoint
	// Empty is set if no line has a value.
	Empty bool
}

type line struct {
	Label, Latest string
	// Path and Area are SVG path data. Color numbers a CSS class.
	Path, Area string
	Color      int
}

type chartPoint struct {
	X, Width string
	// Values are the time and the value of each line, separated by "|".
	Values string
}

// series is the input of a line: one value for each step. Negative values are gaps.
type series struct {
	label  string
	values []float64
}

// The size of the SVG's viewBox, and the number of colors in console.css.
const (
	chartWidth, chartHeight = 600.0, 100.0
	chartColors             = 6
)

// newChart draws series of equal length whose last values are those at end.
func newChart(title string, end time.Time, step time.Duration, format func(float64) string, all ...series) chart {
	c, highest, steps := chart{Title: title}, -1.0, 0
	for _, s := range all {
		if steps = len(s.values); steps > 0 {
			highest = max(highest, slices.Max(s.values))
		}
	}
	if c.Empty = highest < 0 || steps < 2; c.Empty {
		return c
	}
	top, span, width := axisTop(highest), step.Seconds()*float64(steps-1), chartWidth/float64(steps-1)
	c.Y = []string{format(top), format(top / 2), "0"}
	c.X = []string{duration(span) + " ago", duration(span/2) + " ago", "now"}
	for i, s := range all {
		l := line{Label: s.label, Latest: known(latest(s.values), format), Color: i % chartColors}
		l.Path, l.Area = trace(s.values, top)
		if len(all) > 2 {
			l.Area = ""
		}
		c.Lines = append(c.Lines, l)
	}
	for i := range steps {
		values := []string{end.Add(-step*time.Duration(steps-1-i)).UTC().Format(time.TimeOnly) + " UTC"}
		for _, s := range all {
			values = append(values, known(s.values[i], format))
		}
		c.Points = append(c.Points, chartPoint{fmt.Sprintf("%.1f", (float64(i)-0.5)*width), fmt.Sprintf("%.1f", width), strings.Join(values, "|")})
	}
	return c
}

func latest(values []float64) float64 { return values[len(values)-1] }

// endWith replaces the last value of a series with the figure that the page shows elsewhere, so that the legend agrees.
func endWith(values []float64, now float64) []float64 {
	return append(slices.Clone(values[:len(values)-1]), now)
}

// axisTop returns a round number that is at least v, and whose half is round too.
func axisTop(v float64) float64 {
	if v <= 0 {
		return 2
	}
	unit := math.Pow(10, math.Floor(math.Log10(v)))
	for _, factor := range []float64{1, 2, 3, 4, 6, 8} {
		if factor*unit >= v {
			return factor * unit
		}
	}
	return 10 * unit
}

// trace returns the path through the values, and the area below it.
func trace(values []float64, top float64) (path, area string) {
	var p, a strings.Builder
	x := func(i int) float64 { return chartWidth * float64(i) / float64(len(values)-1) }
	for i := 0; i < len(values); i++ {
		first := i
		var points strings.Builder
		for ; i < len(values) && values[i] >= 0; i++ {
			fmt.Fprintf(&points, " %.1f,%.1f", x(i), chartHeight*(1-values[i]/top))
		}
		if i > first {
			fmt.Fprintf(&p, "M%sh0", points.String()) // h0 makes a single point visible
			fmt.Fprintf(&a, "M%sV%gH%.1fz", points.String(), chartHeight, x(first))
		}
	}
	return p.String(), a.String()
}
