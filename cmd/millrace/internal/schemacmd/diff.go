package schemacmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/aymanbagabas/go-udiff"
	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/base/human"
	"millrace/internal/format/schema"
	"millrace/internal/format/schema/schematext"
	"millrace/node/schemas"
)

func diffCommand(s *cli.Session) *cobra.Command {
	var o fileOptions
	c := &cobra.Command{
		Use:        "diff SUBJECT [OLD] [NEW]",
		SuggestFor: []string{"compare"},
		Short:      "Show how two schemas differ, and whether they are compatible",
		Long: "Compare two schemas. OLD and NEW are each a version's number, latest, or a file (- is standard input). One version alone " +
			"is compared with the latest, and the latest with one file alone. The default is the last two versions.\n\n" +
			"The exit code does not depend on the result; `millrace schema check` has one that does.",
		Example:     "  millrace schema diff orders-value\n  millrace schema diff orders-value 1 3\n  millrace schema diff orders-value order.avsc",
		Args:        subjectArgs(1, 3),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			return withRegistry(c, s, func(ctx context.Context, r *registryclient.Client) error {
				names, err := completePair(ctx, r, args[0], args[1:])
				if err != nil {
					return err
				}
				var sides [2]side
				for i, name := range names {
					if sides[i], err = o.side(c, s, r, args[0], name); err != nil {
						return err
					}
				}
				level, err := levelOf(ctx, r, args[0])
				if err != nil {
					return err
				}
				d := compare(sides[0], sides[1], level)
				return s.Print(d, func() error {
					_, err := fmt.Fprint(s.Out, d.text())
					return err
				})
			})
		},
	}
	o.addFlags(c)
	return c
}

// completePair fills in the arguments OLD and NEW.
func completePair(ctx context.Context, r *registryclient.Client, subject string, given []string) ([]string, error) {
	switch len(given) {
	case 2:
		return given, nil
	case 1:
		if _, isVersion := registryclient.ParseVersion(given[0]); isVersion {
			return []string{given[0], "latest"}, nil
		}
		return []string{"latest", given[0]}, nil
	}
	versions, err := r.Numbers(ctx, subject, false)
	if err != nil {
		return nil, err
	}
	if len(versions) < 2 {
		return nil, &cli.Failure{Exit: cli.ExitNotFound, Message: "subject " + human.OneLine(subject) + " has only one version", Hint: "name a file to compare it with"}
	}
	return []string{fmt.Sprint(versions[len(versions)-2]), fmt.Sprint(versions[len(versions)-1])}, nil
}

// side is one of the two schemas.
type side struct {
	label      string
	parsed     schema.Schema
	references []schemas.Reference
}

// side loads a version or a file.
func (o *fileOptions) side(c *cobra.Command, s *cli.Session, r *registryclient.Client, subject, name string) (_ side, err error) {
	var v registryclient.Schema
	if version, ok := registryclient.ParseVersion(name); ok {
		v, err = r.Version(c.Context(), subject, version)
		name = fmt.Sprintf("%s version %d (id %d)", subject, v.Version, v.ID)
	} else if v, err = o.read(c, s, name); err == nil {
		v.Subject, err = subject, pin(c.Context(), r, subject, v)
	}
	if err != nil {
		return side{}, err
	}
	parsed, err := registryclient.Parse(c.Context(), r, v)
	if _, explained := errors.AsType[*cli.Failure](err); err != nil && !explained {
		err = invalidFile(name, fmt.Sprintf("not a valid %s schema: %v", v.Format(), err), "")
	}
	return side{name, parsed, v.References}, err
}

// lines are the canonical form, in which comments and spacing make no difference, followed by the references.
func (s side) lines() []string {
	lines := strings.Split(schematext.Pretty(s.parsed.Type(), s.parsed.Canonical()), "\n")
	for _, r := range s.references {
		lines = append(lines, fmt.Sprintf("reference %s=%s:%d", r.Name, r.Subject, r.Version))
	}
	return lines
}

// difference is the output of diff.
type difference struct {
	Old  string `json:"old"`
	New  string `json:"new"`
	Diff string `json:"diff"`
	// Backward are the reasons why the new schema cannot read the old one's data, and Forward the reverse.
	Backward   []schema.Incompatibility `json:"backward"`
	Forward    []schema.Incompatibility `json:"forward"`
	Level      schemas.Level            `json:"compatibilityLevel"`
	Compatible bool                     `json:"compatible"`
	// Warnings are the changes of meaning that the level allows.
	Warnings []schema.Incompatibility `json:"warnings,omitempty"`
}

func compare(before, after side, level schemas.Level) difference {
	d := difference{
		Old: before.label, New: after.label, Level: level, Diff: unified(before, after),
		Backward: obstacles(after.parsed, before.parsed), Forward: obstacles(before.parsed, after.parsed),
		Warnings: schema.Reinterpreted(after.parsed, before.parsed),
	}
	d.Compatible = (!level.Backward() || len(d.Backward) == 0) && (!level.Forward() || len(d.Forward) == 0)
	return d
}

func obstacles(reader, writer schema.Schema) []schema.Incompatibility {
	if reader.Type() != writer.Type() {
		return []schema.Incompatibility{{Kind: "TYPE_CHANGED", Path: "/", Message: fmt.Sprintf("a %s schema cannot read %s data", reader.Type(), writer.Type())}}
	}
	return append([]schema.Incompatibility{}, reader.CanRead(writer)...)
}

func (d difference) text() string {
	var out strings.Builder
	cli.Printf(&out, "--- %s\n+++ %s\n", d.Old, d.New)
	fmt.Fprintln(&out, cmp.Or(d.Diff, "no differences\n"))
	answer := map[bool]string{true: "yes", false: "no"}
	direction := func(name string, found []schema.Incompatibility) {
		fmt.Fprintf(&out, "%s: %s\n", name, answer[len(found) == 0])
		for _, i := range found {
			cli.Printf(&out, "  - %s: %s\n", i.Path, i.Message)
		}
	}
	direction("backward compatible (the new schema reads old data)", d.Backward)
	direction("forward compatible (the old schema reads new data)", d.Forward)
	fmt.Fprintf(&out, "allowed by the subject's level %s: %s\n", d.Level, answer[d.Compatible])
	for _, w := range d.Warnings {
		cli.Printf(&out, "warning: %s\n", w.Message)
	}
	return out.String()
}

// unified formats the changes as the hunks of a unified diff. It returns "" if there are none.
func unified(before, after side) string {
	diff := udiff.Unified("", "", strings.Join(before.lines(), "\n")+"\n", strings.Join(after.lines(), "\n")+"\n")
	return strings.TrimPrefix(diff, "--- \n+++ \n")
}
