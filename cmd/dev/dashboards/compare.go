package main

import (
	"fmt"
	"maps"
	"math"
	"slices"
)

// agreement says when two values agree. Whatever it is, both results must have the same series, and at least one.
type agreement string

const (
	equal agreement = "equal"
	// sameArea compares the areas under two graphs of a rate. The tolerance covers scrapes that are a tenth of their interval late.
	sameArea agreement = "area within 10%"
	// sameBucket compares milliseconds to the resolution of Millrace's histograms, whose bounds are powers of two in nanoseconds.
	sameBucket agreement = "same histogram bucket"
)

func (a agreement) holds(kafka, millrace float64) bool {
	switch a {
	case sameArea:
		return kafka > 0 && math.Abs(millrace-kafka) <= 0.1*kafka
	case sameBucket:
		bucket := func(milliseconds float64) float64 { return math.Ceil(math.Log2(milliseconds * 1e6)) }
		return kafka > 0 && bucket(kafka) == bucket(millrace)
	}
	return kafka == millrace
}

// differences returns a line for each series on which two results disagree.
func (a agreement) differences(kafka, millrace result) (lines []string) {
	if len(kafka) == 0 {
		lines = append(lines, "Kafka's result is empty")
	}
	for _, key := range slices.Sorted(maps.Keys(kafka)) {
		got, exists := millrace[key]
		switch {
		case !exists:
			lines = append(lines, fmt.Sprintf("%s: Kafka has %v, Millrace no such series", key, kafka[key]))
		case !a.holds(kafka[key], got):
			lines = append(lines, fmt.Sprintf("%s: Kafka has %v, Millrace %v", key, kafka[key], got))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(millrace)) {
		if _, exists := kafka[key]; !exists {
			lines = append(lines, fmt.Sprintf("%s: Kafka has no such series, Millrace %v", key, millrace[key]))
		}
	}
	return lines
}

func (r result) sum() (sum float64) {
	for _, value := range r {
		sum += value
	}
	return sum
}
