//go:build linux

package main

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// maxBatchRecords keeps a batch below the default of message.max.bytes.
const maxBatchRecords = 1000

// clientShapes are the requests of real clients at their defaults, while they have a backlog.
var clientShapes = map[string]requestLoad{
	// Java sends batch.size for each partition that fits into max.request.size.
	"java":       {records: 15, batches: 64},
	"java-keyed": {records: 15, batches: 64, keyed: true},
	"java-perf":  {records: 15, batches: 64, perfTest: true},
	// librdkafka sends one batch a request. Keys spread its queue over all partitions, which makes the batches smaller.
	"librdkafka":       {records: 870},
	"librdkafka-keyed": {records: 96, keyed: true},
}

// times returns a load of this shape.
func (rl requestLoad) times(producers, partitions int) requestLoad {
	rl.producers, rl.partitions = producers, partitions
	return rl
}

// parseShapedLoad reads SHAPE:PRODUCERS:PARTITIONS.
func parseShapedLoad(text string) (requestLoad, error) {
	name, numbers, _ := strings.Cut(text, ":")
	shape, err := parseShape(name)
	if err != nil {
		return shape, err
	}
	first, second, _ := strings.Cut(numbers, ":")
	producers, partitions := positive(first), positive(second)
	if producers == 0 || partitions == 0 {
		return shape, fmt.Errorf("got the load %q, want SHAPE:PRODUCERS:PARTITIONS, such as java:3:12", text)
	}
	shape.name = text
	return shape.times(producers, partitions), nil
}

// parseShape reads the name of a client's shape, or the size of a request's only batch, such as 4KiB.
func parseShape(name string) (requestLoad, error) {
	if shape, known := clientShapes[name]; known {
		return shape, nil
	}
	size, isSize := strings.CutSuffix(name, "KiB")
	records := positive(size)
	if !isSize || records == 0 || records > maxBatchRecords {
		return requestLoad{}, fmt.Errorf("got the shape %q, want %s, or a size from 1KiB to %dKiB",
			name, strings.Join(slices.Sorted(maps.Keys(clientShapes)), ", "), maxBatchRecords)
	}
	return requestLoad{records: records}, nil
}

// positive returns the positive number that a text is, or 0.
func positive(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0
	}
	return max(n, 0)
}
