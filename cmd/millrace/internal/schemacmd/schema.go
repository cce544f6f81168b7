package schemacmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/base/human"
	"millrace/internal/format/schema"
	"millrace/internal/format/schema/schematext"
	"millrace/node/schemas"
)

// Command returns `millrace schema`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "schema",
		SuggestFor: []string{"registry", "subject", "sr"},
		Short:      "Register, compare and import schemas in the Schema Registry",
		Long: "Manage the Avro, Protobuf and JSON schemas of the Schema Registry. The values of topic T have the subject T-value, and its " +
			"keys T-key.\n\n" +
			"The commands ask the brokers where they serve the registry. To name one, use --registry, " + cli.RegistryVariable +
			", a profile, or schema.registry.url in the client config.",
		Example: "  millrace schema register orders-value order.avsc\n  millrace schema check orders-value order-v2.avsc\n  millrace schema list",
	}
	cli.Family(c)
	s.AddClientCommands(c, listCommand(s), getCommand(s), registerCommand(s), checkCommand(s), diffCommand(s), deleteCommand(s), importCommand(s))
	for _, sub := range c.Commands() {
		s.RegistryFlag(sub)
	}
	c.AddCommand(inferCommand(s))
	return c
}

// withRegistry calls fn with a client of the session's registry.
func withRegistry(c *cobra.Command, s *cli.Session, fn func(context.Context, *registryclient.Client) error) error {
	r, err := registryclient.Connect(c.Context(), s)
	if err != nil {
		return err
	}
	defer r.Close()
	return fn(c.Context(), r)
}

// subjectArgs accepts from least to most arguments, of which the first is a subject. An empty one would mean the whole registry.
func subjectArgs(least, most int) cobra.PositionalArgs {
	return cobra.MatchAll(cobra.RangeArgs(least, most), func(_ *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		if _, name := schemas.Split(args[0]); name == "" {
			return errors.New("the subject is empty")
		}
		return nil
	})
}

// versionFlag is a version's number, schemas.Latest, or 0 if it is not given.
type versionFlag int32

func (v *versionFlag) String() string {
	if int32(*v) == schemas.Latest {
		return "latest"
	}
	return strconv.Itoa(int(*v))
}

func (v *versionFlag) Type() string { return "version" }

func (v *versionFlag) Set(text string) error {
	n, ok := registryclient.ParseVersion(text)
	*v = versionFlag(n)
	if !ok {
		return errors.New("must be a number from 1, or latest")
	}
	return nil
}

func (v versionFlag) orLatest() int32 {
	if v == 0 {
		return schemas.Latest
	}
	return int32(v)
}

// listed is a row of `schema list`.
type listed struct {
	Subject string      `json:"subject"`
	Version int32       `json:"version"`
	ID      int32       `json:"id"`
	Type    schema.Type `json:"schemaType"`
	Deleted bool        `json:"deleted"`
}

func listedOf(v registryclient.Schema) listed {
	return listed{v.Subject, v.Version, v.ID, v.Format(), v.Deleted}
}

func listCommand(s *cli.Session) *cobra.Command {
	var deleted bool
	c := &cobra.Command{
		Use:         "list [SUBJECT]",
		SuggestFor:  []string{"ls", "subjects", "versions"},
		Short:       "List the subjects with their latest versions, or all versions of one",
		Args:        subjectArgs(0, 1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			return withRegistry(c, s, func(ctx context.Context, r *registryclient.Client) (err error) {
				var found []registryclient.Schema
				if len(args) == 1 {
					found, err = r.SubjectVersions(ctx, args[0], deleted)
				} else {
					found, err = readLatest(ctx, r, deleted)
				}
				if err != nil {
					return err
				}
				rows := []listed{}
				for _, v := range found {
					rows = append(rows, listedOf(v))
				}
				return cli.List[listed]{
					Key: "schemas", Empty: "no schemas; add one with `millrace schema register SUBJECT FILE`",
					Columns: []string{"SUBJECT", "VERSION", "ID", "TYPE", ""},
					Row: func(l *listed) []any {
						return []any{l.Subject, l.Version, l.ID, l.Type, map[bool]string{true: "deleted"}[l.Deleted]}
					},
				}.Print(s, rows)
			})
		},
	}
	c.Flags().BoolVar(&deleted, "deleted", false, "include what is soft-deleted")
	return c
}

func getCommand(s *cli.Session) *cobra.Command {
	var version versionFlag
	var id int32
	c := &cobra.Command{
		Use:         "get SUBJECT | get --id ID",
		SuggestFor:  []string{"describe", "show", "cat"},
		Short:       "Print a schema",
		Long:        "Print a schema to standard output, and its version, id and references to standard error. With --id, a SUBJECT selects the context.",
		Example:     "  millrace schema get orders-value > order.avsc\n  millrace schema get orders-value --version 1\n  millrace schema get --id 7",
		Args:        subjectArgs(0, 1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			subject, byID := strings.Join(args, ""), c.Flags().Changed("id")
			if (byID && version != 0) || (!byID && subject == "") {
				return cli.Usage(c, errors.New("specify either a subject, with or without --version, or --id"))
			}
			return withRegistry(c, s, func(ctx context.Context, r *registryclient.Client) (err error) {
				var found registryclient.Schema
				if byID {
					found, err = r.ByID(ctx, id, subject)
				} else {
					found, err = r.Version(ctx, subject, version.orLatest())
				}
				if err != nil {
					return err
				}
				return printSchema(s, found)
			})
		},
	}
	c.Flags().Var(&version, "version", "the version, which may be soft-deleted (default: latest)")
	c.Flags().Int32Var(&id, "id", 0, "the schema's `ID`, as in records")
	return c
}

func printSchema(s *cli.Session, v registryclient.Schema) error {
	v.Type = v.Format()
	about := fmt.Sprintf("%s schema with id %d", v.Type, v.ID)
	if v.Subject != "" {
		about += fmt.Sprintf(", version %d of subject %s", v.Version, v.Subject)
	}
	if v.Deleted {
		about += ", soft-deleted"
	}
	s.Note("%s", human.OneLine(about))
	for _, r := range v.References {
		s.Note("  reference %s=%s:%d", human.OneLine(r.Name), human.OneLine(r.Subject), r.Version)
	}
	return s.Print(v, func() error {
		out := s.Out
		if !cli.IsTerminal(out) { // a file must hold the same schema
			out = cli.Unescaped(out)
		}
		_, err := fmt.Fprintln(out, schematext.Pretty(v.Type, v.Text))
		return err
	})
}

func deleteCommand(s *cli.Session) *cobra.Command {
	var version versionFlag
	var permanent bool
	c := &cobra.Command{
		Use:        "delete SUBJECT",
		SuggestFor: []string{"remove", "rm"},
		Short:      "Delete a subject, or one of its versions",
		Long: "Soft-delete a subject or a version: consumers still find its schemas by id. After --permanent they do not, so records " +
			"that were written with them cannot be decoded.",
		Example: "  millrace schema delete orders-value --version 3\n  millrace schema delete orders-value --permanent",
		Args:    subjectArgs(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			return withRegistry(c, s, func(ctx context.Context, r *registryclient.Client) error {
				if err := s.Confirm(ctx, "registry at "+r.URL); err != nil {
					return err
				}
				versions, err := deleteVersions(ctx, r, args[0], int32(version), permanent)
				if err != nil {
					return err
				}
				return s.Print(map[string]any{"subject": args[0], "versions": versions, "permanent": permanent}, func() error {
					what := human.Count(len(versions), "version")
					if version != 0 {
						what = fmt.Sprintf("version %d", versions[0])
					}
					_, err := cli.Printf(s.Out, "%s %s of subject %s\n", map[bool]string{false: "soft-deleted", true: "permanently deleted"}[permanent], what, args[0])
					return err
				})
			})
		},
	}
	c.Flags().Var(&version, "version", "delete only this version: a number, or latest")
	c.Flags().BoolVar(&permanent, "permanent", false, "delete permanently, whether or not it is soft-deleted")
	s.Destroys(c, cli.Ask("Delete subject %s", "version", "permanent"))
	return c
}

// deleteVersions deletes a version, or with 0 the subject. The API requires a soft deletion before a permanent one.
func deleteVersions(ctx context.Context, r *registryclient.Client, subject string, version int32, permanent bool) ([]int32, error) {
	if version == schemas.Latest { // it is another one after the soft deletion
		latest, err := r.Version(ctx, subject, version)
		if err != nil {
			return nil, err
		}
		version = latest.Version
	}
	versions := []int32{version}
	path, into := registryclient.VersionPath(subject, version), any(nil)
	if version == 0 {
		path, into = "/subjects/"+registryclient.Segment(subject), &versions
	}
	if !permanent {
		err := r.Do(ctx, http.MethodDelete, path, nil, into)
		if code := registryclient.Code(err); code == schemas.SubjectSoftDeleted || code == schemas.VersionSoftDeleted {
			return nil, &cli.Failure{Exit: cli.ExitNotFound, Message: "it is already soft-deleted", Hint: "--permanent deletes it permanently", Code: strconv.Itoa(int(code))}
		}
		return versions, err
	}
	// The permanent deletion is tried first, so that a user who may only soft-delete changes nothing.
	permanently := path + "?permanent=true"
	err := r.Do(ctx, http.MethodDelete, permanently, nil, into)
	if code := registryclient.Code(err); code == schemas.SubjectNotSoftDeleted || code == schemas.VersionNotSoftDeleted {
		if err = r.Do(ctx, http.MethodDelete, path, nil, nil); err == nil {
			err = r.Do(ctx, http.MethodDelete, permanently, nil, into)
		}
	}
	return versions, err
}
