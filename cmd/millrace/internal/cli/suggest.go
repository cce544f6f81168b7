package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"millrace/node/config"
)

// suggestPrefix, followed by a word, is the annotation of a family that has the command to suggest for that word.
const suggestPrefix = "suggest:"

// SuggestElsewhere makes a family suggest a command of another family, such as "cluster describe", for the given words.
func SuggestElsewhere(family *cobra.Command, command string, words ...string) {
	for _, word := range words {
		annotate(family, suggestPrefix+word, command)
	}
}

// suggestion returns a "did you mean" suffix for an unknown subcommand of c, or "".
func suggestion(c *cobra.Command, typed string) string {
	var names, meant []string
	if command, ok := c.Annotations[suggestPrefix+strings.ToLower(typed)]; ok {
		meant = append(meant, c.Root().Name()+" "+command)
	}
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
	// The first of equally near names wins, and a missing letter is likelier than an extra one.
	slices.SortStableFunc(names, func(a, b string) int { return len(b) - len(a) })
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
