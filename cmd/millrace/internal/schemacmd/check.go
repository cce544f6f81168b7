package schemacmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/base/human"
	"millrace/internal/format/registry"
	"millrace/internal/format/schema"
	"millrace/node/schemas"
)

func checkCommand(s *cli.Session) *cobra.Command {
	var o fileOptions
	var version versionFlag
	var repair bool
	var highestID uint32
	c := &cobra.Command{
		Use:        "check [SUBJECT FILE]",
		SuggestFor: []string{"check-compatibility", "compatibility", "test", "validate", "repair"},
		Short:      "Check that a schema is compatible, or check the registry itself",
		Long: "With SUBJECT and FILE, check whether the subject would accept the schema, without registering it. The exit code is 6 if not.\n\n" +
			"Without arguments, check what the registry has stored, and list the subjects of no topic, whose readers need " +
			"an ACL on the subject. So do the readers of records that were passed on from another topic, such as " +
			"dead letters, which the registry cannot list. The exit code is 1 if there are problems. --repair writes missing " +
			"tombstones, restores overwritten schemas, and makes the registry writable after an accepted loss of records.",
		Example:     "  millrace schema check orders-value order.avsc\n  millrace schema check\n  millrace schema check --repair",
		Args:        subjectArgs(0, 2),
		Annotations: cli.ChangesIf("with --repair"),
		RunE: func(c *cobra.Command, args []string) error {
			switch {
			case len(args) == 1 || (len(args) == 0 && (version != 0 || o.format != "" || o.references != nil)):
				return cli.Usage(c, errors.New("specify both SUBJECT and FILE"))
			case len(args) == 2 && repair:
				return cli.Usage(c, errors.New("--repair applies to the whole registry, and takes no arguments"))
			case highestID != 0 && !repair:
				return cli.Usage(c, errors.New("--highest-id needs --repair"))
			case len(args) == 0:
				return withRegistry(c, s, func(ctx context.Context, r *registryclient.Client) error {
					return checkRegistry(ctx, s, r, repair, highestID)
				})
			}
			file, err := o.read(c, s, args[1])
			if err != nil {
				return err
			}
			return withRegistry(c, s, func(ctx context.Context, r *registryclient.Client) error {
				return explainInvalid(checkFile(ctx, s, r, args[0], int32(version), file), args[1])
			})
		},
	}
	o.addFlags(c)
	c.Flags().Var(&version, "version", "compare with this version only (default: those that the subject's level requires)")
	c.Flags().BoolVar(&repair, "repair", false, "repair the problems of the registry that can be repaired")
	c.Flags().Uint32Var(&highestID, "highest-id", 0, "with --repair: the highest schema `ID` that records may hold, after a loss or a return to a snapshot")
	return c
}

// compatibility is the registry's verdict on a schema.
type compatibility struct {
	Subject    string        `json:"subject"`
	Level      schemas.Level `json:"compatibilityLevel"`
	Compatible bool          `json:"compatible"`
	Reasons    []string      `json:"reasons"`
	// Warnings are the changes of meaning that the level allows.
	Warnings []string `json:"warnings,omitempty"`
}

func (v compatibility) failure() *cli.Failure {
	return &cli.Failure{Exit: cli.ExitRefused, Code: strconv.Itoa(int(schemas.Incompatible)),
		Message: fmt.Sprintf("the schema is not compatible with subject %s, whose level is %s", human.OneLine(v.Subject), v.Level)}
}

// checkCompatibility compares a schema with a version or, for 0, with those that a registration would.
func checkCompatibility(ctx context.Context, r *registryclient.Client, subject string, version int32, file registryclient.Schema) (v compatibility, err error) {
	path := "/compatibility" + registryclient.VersionPath(subject, cmp.Or(version, schemas.Latest)) + "?verbose=true"
	var said struct {
		Compatible bool `json:"is_compatible"`
		Messages   []string
	}
	if version == 0 {
		err = r.Do(ctx, http.MethodPost, "/compatibility/subjects/"+registryclient.Segment(subject)+"/versions?verbose=true", file, &said)
	}
	if version != 0 || registryclient.Status(err) == http.StatusNotFound { // not every registry has the first path
		err = r.Do(ctx, http.MethodPost, path, file, &said)
	}
	if err != nil {
		return v, err
	}
	v = compatibility{Subject: subject, Compatible: said.Compatible, Reasons: append([]string{}, said.Messages...)}
	v.Level, err = levelOf(ctx, r, subject)
	return v, err
}

// reinterpretations says where a schema changes the meaning of a version's records. It is empty if either cannot be read,
// because the registry's verdict covers that.
func reinterpretations(
	ctx context.Context, r *registryclient.Client, subject string, version int32, file registryclient.Schema,
) (warnings []string) {
	stored, err := r.Version(ctx, subject, version)
	if err != nil {
		return nil
	}
	file.Subject = subject
	writer, writerErr := registryclient.Parse(ctx, r, stored)
	reader, readerErr := registryclient.Parse(ctx, r, file)
	if writerErr != nil || readerErr != nil {
		return nil
	}
	for _, place := range schema.Reinterpreted(reader, writer) {
		warnings = append(warnings, place.Message)
	}
	return warnings
}

func warn(s *cli.Session, warnings []string) {
	for _, warning := range warnings {
		s.Note("warning: %s", human.OneLine(warning))
	}
}

// levelOf returns the compatibility level in effect for a subject.
func levelOf(ctx context.Context, r *registryclient.Client, subject string) (schemas.Level, error) {
	var config schemas.Config
	err := r.Get(ctx, scoped("/config", subject)+"?defaultToGlobal=true", &config)
	if registryclient.NotFound(err) {
		err = r.Get(ctx, "/config", &config)
	}
	return config.Level, err
}

func bullets(reasons []string) (text string) {
	for _, reason := range reasons {
		text += "  - " + human.OneLine(reason) + "\n"
	}
	return text
}

func checkFile(ctx context.Context, s *cli.Session, r *registryclient.Client, subject string, version int32, file registryclient.Schema) error {
	if err := pin(ctx, r, subject, file); err != nil {
		return err
	}
	v, err := checkCompatibility(ctx, r, subject, version, file)
	if err != nil {
		return err
	}
	if _, err := r.Version(ctx, subject, schemas.Latest); registryclient.NotFound(err) {
		s.Note("subject %s has no versions, so it accepts any valid schema", human.OneLine(subject))
	}
	v.Warnings = reinterpretations(ctx, r, subject, cmp.Or(version, schemas.Latest), file)
	warn(s, v.Warnings)
	err = s.Print(v, func() (err error) {
		if v.Compatible {
			_, err = cli.Printf(s.Out, "compatible with subject %s, whose level is %s\n", subject, v.Level)
		} else {
			_, err = fmt.Fprint(s.Out, "not compatible:\n", bullets(v.Reasons))
		}
		return err
	})
	if err == nil && !v.Compatible {
		return v.failure()
	}
	return err
}

// repaired is what a repair has done.
type repaired struct {
	Tombstones int `json:"tombstones"`
	// HighestID is 0 unless there was a loss, or ids were reserved.
	HighestID int32 `json:"highestId"`
	// Restored counts the overwritten schemas whose ids resolve again.
	Restored int `json:"restored,omitempty"`
}

// passedOnNote names the readers whose need of an ACL the registry cannot see, since only the records show it.
const passedOnNote = "records that are passed on from another topic, as in retry and dead letter topics, keep its " +
	"schemas; with ACLs, their readers need `millrace acl allow USER describe subject:TOPIC-value`\n"

// printWithoutTopic lists the subjects that need an ACL of their own. They are no problem of the registry.
func printWithoutTopic(text *strings.Builder, subjects []registry.UngrantedSubject) {
	if len(subjects) > 0 {
		text.WriteString("subjects of no topic; with ACLs, their readers need `millrace acl allow USER describe subject:NAME`:\n")
	}
	for _, s := range subjects {
		note := ""
		if s.Referenced {
			note = " (not needed to read the schemas that refer to it)"
		}
		cli.Printf(text, "  %s%s\n", s.Subject, note)
	}
}

func checkRegistry(ctx context.Context, s *cli.Session, r *registryclient.Client, repair bool, highestID uint32) (err error) {
	var report struct {
		registry.Report
		Repaired *repaired `json:"repaired,omitempty"`
	}
	if repair {
		err = r.Do(ctx, http.MethodPost, fmt.Sprintf("/millrace/schemas/repair?highestId=%d", highestID), nil, &report.Repaired)
	}
	if err == nil {
		err = r.Get(ctx, "/millrace/schemas/check", &report.Report)
	}
	if registryclient.Status(err) == http.StatusNotFound {
		return &cli.Failure{Exit: cli.ExitRefused, Message: "the registry at " + r.URL + " is not Millrace's, so it cannot check itself"}
	} else if err != nil {
		return err
	}
	var text strings.Builder
	if done := report.Repaired; done != nil {
		if done.HighestID > 0 {
			fmt.Fprintf(&text, "the registry is writable; new schemas get ids above %d\n", done.HighestID)
		}
		if done.Restored > 0 {
			fmt.Fprintf(&text, "restored %s\n", human.Count(done.Restored, "overwritten schema"))
		}
		if done.Tombstones > 0 {
			fmt.Fprintf(&text, "wrote %s\n", human.Count(done.Tombstones, "tombstone"))
		}
	}
	for _, p := range report.Problems {
		cli.Printf(&text, "%s: %s\n", p.Kind, p.Message)
	}
	printWithoutTopic(&text, report.WithoutTopic)
	if report.Schemas > 0 {
		text.WriteString(passedOnNote)
	}
	fmt.Fprintf(&text, "checked %s: %s\n", human.Count(report.Schemas, "schema"), human.Count(len(report.Problems), "problem"))
	err = s.Print(report, func() error {
		_, err := fmt.Fprint(s.Out, text.String())
		return err
	})
	if err != nil || len(report.Problems) == 0 {
		return err
	}
	f := &cli.Failure{Exit: cli.ExitFailed, Message: "the registry has " + human.Count(len(report.Problems), "problem")}
	if slices.ContainsFunc(report.Problems, func(p registry.Problem) bool { return p.Repairable }) {
		f.Hint = "run `millrace schema check --repair`"
	}
	return f
}
