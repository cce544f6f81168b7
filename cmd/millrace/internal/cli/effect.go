package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// Keys of cobra.Command.Annotations.
const (
	// effectKey has the sentence that describes a command's effect. It is empty for a family.
	effectKey = "effect"
	// destroysKey is present if the command can destroy.
	destroysKey = "destroys"
)

// Effect says what a command does to a cluster, a bucket or local files. It is the value of the command's Annotations.
// Every command declares one: with [Reads], [Changes] or [ChangesIf], or by a call of [Session.Destroys].
type Effect = map[string]string

// Reads is the effect of a command that writes nothing but its output.
func Reads() Effect { return Effect{effectKey: "reads"} }

// Changes is the effect of a command that writes, but discards nothing that would be hard to get back.
func Changes() Effect { return Effect{effectKey: "changes"} }

// ChangesIf is the effect of a command that only reads unless a condition holds, such as "with --repair".
func ChangesIf(condition string) Effect { return Effect{effectKey: "reads; changes " + condition} }

// Question returns what a command asks before it destroys, without a question mark. It returns "" if this command line
// destroys nothing. It is called only if the user can answer, and may print a preview.
type Question func(c *cobra.Command, args []string) string

// Destroys declares that a command can discard something for good, such as records, offsets, credentials or the way back to an
// older release. It adds --yes. Without that flag or --dry-run, the command asks if standard input and standard error are terminals.
//
// [Session.Do] asks, so that a wrong command line or address fails first, and the question can name the cluster. A command
// that does not call it must call [Session.Confirm].
func (s *Session) Destroys(c *cobra.Command, question Question) { s.destroys(c, "destroys", question) }

// DestroysIf is [Session.Destroys] for a command that has another effect unless a condition holds, such as "with --replace".
// The condition is for the help; question decides.
func (s *Session) DestroysIf(c *cobra.Command, otherwise Effect, condition string, question Question) {
	s.destroys(c, otherwise[effectKey]+"; destroys "+condition, question)
}

// DestroysWith is [Session.DestroysIf] for a command that destroys if one of its flags has a value other than its default.
func (s *Session) DestroysWith(c *cobra.Command, otherwise Effect, flag string, question Question) {
	f := c.Flags().Lookup(flag)
	s.DestroysIf(c, otherwise, "with --"+f.Name, func(c *cobra.Command, args []string) string {
		if f.Value.String() == f.DefValue {
			return ""
		}
		return question(c, args)
	})
}

func (s *Session) destroys(c *cobra.Command, effect string, question Question) {
	annotate(c, effectKey, effect+". On a terminal it asks before it destroys")
	annotate(c, destroysKey, "")
	s.Asks(c, question)
}

// Asks adds the question and --yes of [Session.Destroys] to a command that destroys nothing, but can do other harm.
func (s *Session) Asks(c *cobra.Command, question Question) {
	yes := c.Flags().BoolP("yes", "y", false, "do not ask for confirmation on a terminal")
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		dryRun, _ := c.Flags().GetBool("dry-run") // false if there is no such flag
		if !*yes && !dryRun && IsTerminal(s.In) && IsTerminal(s.Err) {
			s.question = question(c, args)
		}
		return run(c, args)
	}
}

// Ask returns a question with a fixed text. A %s in it stands for the arguments, followed by those of the named flags that are given.
func Ask(text string, flags ...string) Question {
	return func(c *cobra.Command, args []string) string {
		words := append([]string{}, args...)
		for _, name := range flags {
			if f := c.Flags().Lookup(name); f.Changed {
				words = append(words, "--"+name+"="+strings.Trim(f.Value.String(), "[]"))
			}
		}
		return strings.Replace(text, "%s", strings.Join(words, " "), 1)
	}
}

func annotate(c *cobra.Command, key, value string) {
	if c.Annotations == nil {
		c.Annotations = map[string]string{}
	}
	c.Annotations[key] = value
}

// DeclaresEffect reports whether a command has an effect or is a [Family].
func DeclaresEffect(c *cobra.Command) bool {
	_, declared := c.Annotations[effectKey]
	return declared
}

// CanDestroy reports whether [Session.Destroys] or one of its variants was called for a command.
func CanDestroy(c *cobra.Command) bool {
	_, destroys := c.Annotations[destroysKey]
	return destroys
}

// DescribeEffect returns the paragraph about a command's effect in its help, or "" for a family.
func DescribeEffect(c *cobra.Command) string {
	if c.Annotations[effectKey] == "" {
		return ""
	}
	return fmt.Sprintf("Effect: %s.", c.Annotations[effectKey])
}
