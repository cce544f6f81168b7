package main

import (
	"fmt"
	"io/fs"
	"math"
	"slices"
	"strconv"
	"strings"
)

// The columns of the table "Three replicas" in docs/performance.md, counted from the text before a row's first bar.
const (
	cpuColumn     = 4
	writtenColumn = 6
)

// loadCost is what Millrace has used for a load on three replicas.
type loadCost struct {
	// cpu is in seconds per GB, which equals cores per GB/s.
	cpu float64
	// written is in bytes per byte.
	written float64
}

// costs are the measured figures from which docs/sizing.md extrapolates.
type costs struct {
	tiny, java, librdkafka, consumer loadCost
}

func readCosts(repository fs.FS) (c costs, err error) {
	rows, err := performanceTable(repository, "Three replicas")
	if err != nil {
		return c, err
	}
	for load, cost := range map[string]*loadCost{
		"200 producers": &c.tiny, "Java producer": &c.java, "librdkafka": &c.librdkafka, "a consumer": &c.consumer,
	} {
		i := slices.IndexFunc(rows, func(row string) bool { return strings.HasPrefix(row, "| "+load) })
		if i < 0 {
			return c, fmt.Errorf("docs/performance.md has no row for %s on three replicas", load)
		}
		if cost.cpu, err = millraceFigure(rows[i], cpuColumn); err != nil {
			return c, err
		}
		if cost == &c.consumer { // it writes nothing
			continue
		}
		if cost.written, err = millraceFigure(rows[i], writtenColumn); err != nil {
			return c, err
		}
	}
	return c, nil
}

// millraceFigure returns the second figure of a cell; the first is Kafka's.
func millraceFigure(row string, column int) (float64, error) {
	cells := strings.Split(row, "|")
	if column >= len(cells) {
		return 0, fmt.Errorf("docs/performance.md has no column %d in %q", column, row)
	}
	_, figure, _ := strings.Cut(cells[column], ", ")
	return strconv.ParseFloat(strings.TrimSpace(figure), 64)
}

// sizingCosts returns the table of the resources for each GB/s.
func sizingCosts(repository fs.FS) (string, error) {
	c, err := readCosts(repository)
	return fmt.Sprintf(`| resource | batches of 1 KiB | 16 KiB (Java's default) | up to 1 MB (librdkafka's) |
|---|---:|---:|---:|
| cores per GB/s produced | %g | %g | %g |
| cores per GB/s consumed, in large fetches | %[4]g | %[4]g | %[4]g |
| bytes written to disk per byte | %.1f | %.1f | %.1f |
`, c.tiny.cpu, c.java.cpu, c.librdkafka.cpu, c.consumer.cpu, c.tiny.written, c.java.written, c.librdkafka.written), err
}

// example is a load, and the largest broker that is used for it.
type example struct {
	records   string
	perDay    float64
	batches   string
	cost      loadCost
	cores     float64
	bandwidth float64 // of a broker's disk, in GB/s
}

// sizingExamples returns the table that applies the rules of docs/sizing.md to some loads.
func sizingExamples(repository fs.FS) (string, error) {
	c, err := readCosts(repository)
	if err != nil {
		return "", err
	}
	var table strings.Builder
	table.WriteString("| records a day | produced | batches | brokers | cores | memory | disk bandwidth | network " +
		"| disk per day of retention |\n|---|---:|---:|---:|---:|---:|---:|---:|---:|\n")
	for _, e := range []example{
		{"1 billion", 1e9, "16 KiB", c.java, 2, 1},
		{"10 billion", 1e10, "16 KiB", c.java, 2, 1},
		{"100 billion", 1e11, "16 KiB", c.java, 8, 2},
		{"1 trillion", 1e12, "16 KiB", c.java, 8, 2},
		{"1 trillion", 1e12, "1 MB", c.librdkafka, 8, 4},
		{"1 trillion", 1e12, "1 KiB", c.tiny, 16, 2},
	} {
		table.WriteString(e.row(c.consumer))
	}
	return table.String(), nil
}

func (e example) row(consumer loadCost) string {
	const (
		recordBytes, secondsPerDay = 1024, 86400
		replicas, groups, racks    = 3, 3, 3
		headroom, fullest          = 2, 0.8
	)
	gbPerDay := e.perDay * recordBytes / 1e9
	rate := gbPerDay / secondsPerDay
	cores := headroom * rate * (e.cost.cpu + groups*consumer.cpu)
	bandwidth := headroom * rate * e.cost.written
	brokers := racks * math.Ceil(max(cores/e.cores, bandwidth/e.bandwidth)/racks)
	sentGbits := headroom * rate * (replicas - 1 + groups) * 8 / brokers
	links := []float64{1, 10, 25, 50, 100}
	link, _ := slices.BinarySearch(links, sentGbits)
	return fmt.Sprintf("| %s | %s/s | %s | %g | %g | %[5]g GiB | %s/s | %g Gbit/s | %s |\n",
		e.records, decimalSize(rate), e.batches, brokers, e.cores, decimalSize(bandwidth/brokers),
		links[min(link, len(links)-1)], decimalSize(gbPerDay*replicas/fullest/brokers))
}

// decimalSize formats gigabytes with two significant digits.
func decimalSize(gb float64) string {
	size, unit := gb, "GB"
	switch {
	case gb < 1:
		size, unit = gb*1000, "MB"
	case gb >= 1000:
		size, unit = gb/1000, "TB"
	}
	rounded, _ := strconv.ParseFloat(fmt.Sprintf("%.2g", size), 64) // %g alone would print 1.2e+02
	return fmt.Sprintf("%g %s", rounded, unit)
}
