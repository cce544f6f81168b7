package schemacmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/base/human"
	"millrace/internal/format/schema"
	"millrace/node/schemas"
)

// fileOptions are the flags that describe a schema file.
type fileOptions struct {
	format     string
	references []string
}

func (o *fileOptions) addFlags(c *cobra.Command) {
	c.Flags().StringVar(&o.format, "type", "", "avro, protobuf or json (default: by the file's extension or content)")
	c.Flags().StringArrayVarP(&o.references, "reference", "r", nil,
		"a schema that the file refers to, as `NAME=SUBJECT[:VERSION]`, where NAME is the Avro type, Protobuf import or $ref; may be repeated")
}

// read reads a file, or standard input for "-". A reference without a version has schemas.Latest.
func (o *fileOptions) read(c *cobra.Command, s *cli.Session, name string) (registryclient.Schema, error) {
	t := schema.Type(strings.ToUpper(o.format))
	if t != "" && t != schema.Avro && t != schema.Protobuf && t != schema.JSON {
		return registryclient.Schema{}, cli.Usage(c, fmt.Errorf("--type %s: must be avro, protobuf or json", o.format))
	}
	var references []schemas.Reference
	for _, text := range o.references {
		name, target, _ := strings.Cut(text, "=")
		if name == "" || target == "" {
			return registryclient.Schema{}, cli.Usage(c, fmt.Errorf("--reference %s: not of the form NAME=SUBJECT[:VERSION]", text))
		}
		subject, version := registryclient.SplitVersion(target)
		references = append(references, schemas.Reference{Name: name, Subject: subject, Version: version})
	}
	file, err := registryclient.ReadFile(s, name, t)
	file.References = references
	return file, err
}

// pin replaces schemas.Latest in the references of a subject's schema, which not every registry does.
func pin(ctx context.Context, r *registryclient.Client, subject string, file registryclient.Schema) error {
	for i, reference := range file.References {
		if reference.Version != schemas.Latest {
			continue
		}
		latest, err := r.Version(ctx, schemas.Within(schemas.ContextOf(subject), reference.Subject), schemas.Latest)
		if err != nil {
			return err
		}
		file.References[i].Version = latest.Version
	}
	return nil
}

// explainInvalid names the file in the error for a schema that does not parse.
func explainInvalid(err error, name string) error {
	if f, ok := errors.AsType[*cli.Failure](err); ok && registryclient.Code(err) == schemas.InvalidSchema {
		return invalidFile(name, f.Message, f.Code)
	}
	return err
}

func invalidFile(name, message, code string) error {
	if name == "-" {
		name = "standard input"
	}
	return &cli.Failure{Exit: cli.ExitRefused, Code: code, Message: name + ": " + message,
		Hint: "--type sets the schema's type, and --reference names a schema that it refers to"}
}

func registerCommand(s *cli.Session) *cobra.Command {
	var o fileOptions
	var level string
	var normalize bool
	c := &cobra.Command{
		Use:        "register SUBJECT FILE",
		SuggestFor: []string{"create", "add", "put"},
		Short:      "Register a schema as the next version of a subject",
		Long: "Register the schema in FILE, or in standard input for -. It must be compatible with the subject's earlier versions. " +
			"Registering a schema again changes nothing.",
		Example: "  millrace schema register orders-value order.avsc\n" +
			"  millrace schema register orders-value order.proto -r money.proto=money\n" +
			"  millrace schema register orders-value order.json --compatibility FULL",
		Args:        subjectArgs(2, 2),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			file, err := o.read(c, s, args[1])
			if err != nil {
				return err
			}
			return withRegistry(c, s, func(ctx context.Context, r *registryclient.Client) error {
				if err := pin(ctx, r, args[0], file); err != nil {
					return err
				}
				if level != "" {
					if err := putConfig(ctx, r, args[0], schemas.Config{Level: schemas.Level(strings.ToUpper(level))}); err != nil {
						return err
					}
					s.Note("subject %s has the compatibility level %s", human.OneLine(args[0]), strings.ToUpper(level))
				}
				return explainInvalid(register(ctx, s, r, args[0], file, normalize), args[1])
			})
		},
	}
	o.addFlags(c)
	c.Flags().StringVar(&level, "compatibility", "", "first set the subject's compatibility `LEVEL`, such as BACKWARD, FORWARD, FULL_TRANSITIVE or NONE")
	c.Flags().BoolVar(&normalize, "normalize", false, "register the normalized form of the schema")
	return c
}

func register(ctx context.Context, s *cli.Session, r *registryclient.Client, subject string, file registryclient.Schema, normalize bool) error {
	warnings := reinterpretations(ctx, r, subject, schemas.Latest, file)
	v, added, err := r.Register(ctx, subject, file, normalize)
	if registryclient.Status(err) == http.StatusConflict {
		if found, checkErr := checkCompatibility(ctx, r, subject, 0, file); checkErr == nil && !found.Compatible {
			f := found.failure()
			f.Message += strings.TrimSuffix("\n"+bullets(found.Reasons), "\n")
			f.Hint = "nothing was registered; --compatibility changes the subject's level"
			return f
		}
	}
	if err != nil {
		return err
	}
	if added {
		warn(s, warnings)
	}
	printed := map[string]any{"subject": v.Subject, "version": v.Version, "id": v.ID, "schemaType": v.Format(), "added": added}
	return s.Print(printed, func() error {
		verb := map[bool]string{true: "registered", false: "already registered as"}[added]
		_, err := cli.Printf(s.Out, "%s version %d of subject %s: %s schema with id %d\n", verb, v.Version, v.Subject, v.Format(), v.ID)
		return err
	})
}

// scoped returns the path of a config or mode for a scope: a subject, a context, or "" for the whole registry.
func scoped(path, scope string) string {
	if scope == "" {
		return path
	}
	return path + "/" + registryclient.Segment(scope)
}

// putConfig changes the settings of a scope. PUT has another name for the level than GET.
func putConfig(ctx context.Context, r *registryclient.Client, scope string, config schemas.Config) error {
	body := struct {
		schemas.Config
		Compatibility schemas.Level `json:"compatibility,omitempty"`
	}{config, config.Level}
	body.Level = ""
	return r.Do(ctx, http.MethodPut, scoped("/config", scope), body, nil)
}
