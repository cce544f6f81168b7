package main

import (
	"fmt"
	"strings"
)

// blocks are what a script has between a line that names them and `end`.
type blocks struct {
	states map[string][]string // the lines that lead to a state
	after  []string            // the lines that follow each request
	tried  int                 // requests so far
}

// expand replaces the blocks of a script by the lines that they stand for.
func expand(lines []string) ([]string, error) {
	b := blocks{states: map[string][]string{}}
	var all []string
	for i := 0; i < len(lines); i++ {
		verb, rest, _ := strings.Cut(lines[i], " ")
		if verb != "state" && verb != "after" && verb != "each" && verb != "rights" && verb != "users" {
			all = append(all, lines[i])
			continue
		}
		first := i + 1
		for i++; i < len(lines) && lines[i] != "end"; i++ {
		}
		if i == len(lines) {
			return nil, fmt.Errorf("%q has no end", lines[first-1])
		}
		switch verb {
		case "state":
			b.states[rest] = lines[first:i]
		case "after":
			b.after = lines[first:i]
		case "users":
			for _, user := range users {
				for _, line := range lines[first:i] {
					all = append(all, strings.ReplaceAll(line, "$USER", user))
				}
			}
		case "rights":
			asked, err := asEach(rest, lines[first:i])
			if err != nil {
				return nil, err
			}
			all = append(all, asked...)
		default:
			for state := range strings.FieldsSeq(rest) {
				tried, err := b.try(state, lines[first:i])
				if err != nil {
					return nil, err
				}
				all = append(all, tried...)
			}
		}
	}
	return all, nil
}

// try asks each request in a state that is reached anew for it.
func (b *blocks) try(state string, requests []string) ([]string, error) {
	way, ok := b.states[state]
	if !ok {
		return nil, fmt.Errorf("there is no state %q", state)
	}
	var all []string
	for _, request := range requests {
		b.tried++
		words := strings.NewReplacer("$ID", fmt.Sprintf("%s-%d", state, b.tried), "$STATE", state)
		for _, lines := range [][]string{way, {request}, b.after} {
			for _, line := range lines {
				all = append(all, words.Replace(line))
			}
		}
	}
	return all, nil
}
