//go:build linux

package main

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// discrepancies counts how the committed records of a topic differ from what a producer was told.
type discrepancies struct{ lost, repeated, reordered, aborted int }

// compare takes the records of all producers, in the order of each partition.
func (s *sender) compare(records []*kgo.Record) (d discrepancies) {
	copies := make([]int, len(s.outcomes))
	highest := map[int32]int{}
	for _, r := range records {
		rest, own := strings.CutPrefix(string(r.Value), s.id+":")
		text, _, _ := strings.Cut(rest, ":")
		number, err := strconv.Atoi(text)
		if !own || err != nil || number >= len(copies) {
			continue
		}
		copies[number]++
		switch {
		case copies[number] > 1:
			d.repeated++
		case s.outcomes[number] == discarded:
			d.aborted++
		case number < highest[r.Partition]:
			d.reordered++
		}
		highest[r.Partition] = max(highest[r.Partition], number)
	}
	for number, outcome := range s.outcomes {
		if outcome == acknowledged && copies[number] == 0 {
			d.lost++
		}
	}
	return d
}

// verdict returns an error if the producer has failed, or the topic contradicts it.
func (s *sender) verdict(records []*kgo.Record) error {
	var problems []string
	if d := s.compare(records); d != (discrepancies{}) {
		problems = append(problems, fmt.Sprintf(
			"of %d records, %d are lost, %d repeated, %d reordered and %d visible after an abort, want none",
			len(s.outcomes), d.lost, d.repeated, d.reordered, d.aborted))
	}
	if s.failure != nil {
		problems = append(problems, fmt.Sprintf("failed at %.300s", s.failure))
	}
	if problems == nil {
		return nil
	}
	return fmt.Errorf("[%s: %s]", s, strings.Join(problems, "; "))
}
