//go:build linux

package main

import (
	"fmt"
	"slices"
	"strings"
)

// kindNames stand for all clients of a kind. `.ci/run release` runs the kinds in separate sections.
var kindNames = map[kind]string{library: "libraries", system: "systems", scenario: "scenarios", httpClient: "http"}

// choose returns the clients that a comma-separated list of names and kinds selects, or all for an empty list.
func choose(names string) ([]*client, error) {
	if names == "" {
		return clients, nil
	}
	var chosen []*client
	for name := range strings.SplitSeq(names, ",") {
		named := slices.DeleteFunc(slices.Clone(clients), func(c *client) bool { return name != c.name && name != kindNames[c.kind] })
		if len(named) == 0 {
			return nil, fmt.Errorf("there is no client %q", name)
		}
		for _, c := range named {
			if !slices.Contains(chosen, c) {
				chosen = append(chosen, c)
			}
		}
	}
	return chosen, nil
}

// rotated keeps one client of each rotation group, and all others.
func rotated(all []*client, seed uint64) []*client {
	groups := map[string][]*client{}
	for _, c := range all {
		groups[c.rotation] = append(groups[c.rotation], c)
	}
	return slices.DeleteFunc(slices.Clone(all), func(c *client) bool {
		group := groups[c.rotation]
		return c.rotation != "" && c != group[seed%uint64(len(group))]
	})
}
