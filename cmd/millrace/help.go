package main

import (
	"slices"

	"github.com/spf13/cobra"
)

// helpGroups are the sections of the top-level help. Commands that are not listed appear under "Additional Commands".
var helpGroups = []struct {
	title    string
	commands []string
}{
	{"Topics and records:", []string{"topic", "produce", "consume", "schema", "group", "queue", "table", "transaction", "config"}},
	{"Brokers and clusters:", []string{"start", "ready", "apply", "export", "namespace", "cluster", "top",
		"broker", "balance", "move", "zones", "recover", "wal", "debug"}},
	{"Backups, tiered storage and mirroring:", []string{"backup", "remote", "mirror"}},
	{"Security:", []string{"secure", "user", "acl", "quota", "login", "logout"}},
	{"Testing:", []string{"bench", "sim", "chaos", "fault", "check"}},
}

func groupCommands(root *cobra.Command) {
	for _, g := range helpGroups {
		root.AddGroup(&cobra.Group{ID: g.title, Title: g.title})
		for _, c := range root.Commands() {
			if slices.Contains(g.commands, c.Name()) {
				c.GroupID = g.title
			}
		}
	}
}
