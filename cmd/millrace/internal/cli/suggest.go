package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"millrace/node/config"
)

// suggestion returns a "did you mean" suffix for an unknown subcommand of c, or "".
func suggestion(c *cobra.Command, typed string) string {
	var names, meant []string
	for _, sub := range c.Commands() {
		if !sub.IsAvailableCommand() {
			continue
		}
		names = append(append(names, sub.Name()), sub.Aliases...)
		for _, word := range sub.SuggestFor {
			if strings.EqualFold(word, typed) {
				meant = append(meant, sub.CommandPath())
			}
		}
	}
	if nearest := config.Nearest(strings.ToLower(typed), names); nearest != "" && len(meant) == 0 {
		meant = append(meant, c.CommandPath()+" "+nearest)
	}
	if len(meant) == 0 {
		meant = commandsNamed(c.Root(), typed)
	}
	if len(meant) == 0 {
		return ""
	}
	return "; did you mean `" + strings.Join(meant, "` or `") + "`?"
}

// commandsNamed finds the commands with a name or alias anywhere in the tree.
func commandsNamed(c *cobra.Command, name string) []string {
	var found []string
	for _, sub := range c.Commands() {
		if (sub.Name() == name || sub.HasAlias(name)) && sub.IsAvailableCommand() {
			found = append(found, sub.CommandPath())
		}
		found = append(found, commandsNamed(sub, name)...)
	}
	return found
}
