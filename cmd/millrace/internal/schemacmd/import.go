package schemacmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/base/human"
	"millrace/internal/client/clientconfig"
	"millrace/node/schemas"
)

// importOptions are the flags of import.
type importOptions struct {
	sourceConfig string
	mode         string
	dryRun       bool
	reuseIDs     bool
}

func importCommand(s *cli.Session) *cobra.Command {
	var o importOptions
	c := &cobra.Command{
		Use:        "import URL",
		SuggestFor: []string{"copy", "migrate", "sync"},
		Short:      "Copy all schemas from another registry, with their ids",
		Long: "Copy the registry at URL, which is only read. Ids, GUIDs, versions, references, contexts, compatibility levels and soft-deleted " +
			"versions are kept, and the result is verified. Repeating the command copies what is new. If an id or a version means something else here, nothing is " +
			"changed.\n\n" +
			"During the import this registry is in the mode IMPORT, so clients cannot register new schemas. The source's modes are not copied.",
		Example: "  millrace schema import http://old-registry:8081 --dry-run\n" +
			"  millrace schema import https://old:8081 --source-config old.properties",
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if o.mode = strings.ToUpper(o.mode); !slices.Contains([]schemas.Mode{"", schemas.ReadWrite, schemas.ReadOnly, schemas.Import}, schemas.Mode(o.mode)) {
				return cli.Usage(c, fmt.Errorf("--mode %s: must be READWRITE, READONLY or IMPORT", o.mode))
			}
			source, err := o.connectSource(c.Context(), s, args[0])
			if err != nil {
				return err
			}
			defer source.Close()
			return withRegistry(c, s, func(ctx context.Context, target *registryclient.Client) error {
				if err := s.Confirm(ctx, "registry at "+target.URL); err != nil {
					return err
				}
				return o.run(ctx, s, source.Current().WithGUIDs(), target.WithGUIDs())
			})
		},
	}
	f := c.Flags()
	f.StringVar(&o.sourceConfig, "source-config", "", "properties `FILE` for the source, with basic.auth.user.info, bearer.auth.token or schema.registry.ssl.*")
	f.StringVar(&o.mode, "mode", "", "this registry's `MODE` afterwards: READWRITE, READONLY or IMPORT (default: as before, but READWRITE after IMPORT)")
	f.BoolVar(&o.reuseIDs, "reuse-deleted-ids", false, "also take the ids of other schemas that were permanently deleted here; records with such an id are then misread")
	f.BoolVar(&o.dryRun, "dry-run", false, "show what would be imported, and change nothing")
	s.DestroysWith(c, cli.Changes(), "reuse-deleted-ids", cli.Ask("Reuse the ids of deleted schemas, so that records with those ids are misread"))
	return c
}

// connectSource never uses the session's credentials: they belong to the target.
func (o *importOptions) connectSource(ctx context.Context, s *cli.Session, url string) (*registryclient.Client, error) {
	var settings clientconfig.Registry
	if o.sourceConfig != "" {
		config, err := clientconfig.Load(o.sourceConfig)
		if err == nil {
			settings, err = config.Registry()
		}
		if err != nil {
			return nil, &cli.Failure{Exit: cli.ExitUsage, Message: "--source-config: " + err.Error()}
		}
	}
	settings.URL = url
	return registryclient.ConnectTo(ctx, s, settings, nil, "set basic.auth.user.info=NAME:PASSWORD in the file of --source-config")
}

// imported is the output of import.
type imported struct {
	// Versions is their number in the source. Added and Deleted are those that the import has registered or only soft-deleted.
	Versions int          `json:"versions"`
	Added    int          `json:"added"`
	Deleted  int          `json:"deleted"`
	Configs  int          `json:"configs"`
	Mode     schemas.Mode `json:"mode"`
	DryRun   bool         `json:"dryRun"`
	// Verified is set if the registry was read again, and has everything that was read from the source.
	Verified bool     `json:"verified"`
	Problems []string `json:"problems"`
}

func (o *importOptions) run(ctx context.Context, s *cli.Session, from, target *registryclient.Client) error {
	source, err := readSource(ctx, from)
	if err != nil {
		return err
	}
	plan, err := planImport(ctx, source, target)
	if err != nil {
		return err
	}
	scopes := slices.AppendSeq(scopesOf(slices.Concat(slices.Concat(plan.add...), plan.remove)), maps.Keys(plan.configs))
	before, err := readModes(ctx, target, scopes)
	if err != nil {
		return err
	}
	run := &importer{source: source, target: target, plan: plan, reuseIDs: o.reuseIDs, refused: map[string]string{}}
	run.result = imported{Versions: len(plan.source), Mode: cmp.Or(schemas.Mode(o.mode), finalMode(before[""])), DryRun: o.dryRun, Problems: []string{}}
	var failure error
	if len(plan.conflicts) > 0 {
		run.result.Mode, run.result.Problems = before[""], plan.conflicts
		failure = &cli.Failure{Exit: cli.ExitRefused, Message: human.Count(len(plan.conflicts), "conflict") + " with the schemas here; nothing was changed",
			Hint: "records hold ids, so an import cannot change them; if no record uses the subject here, remove it with " +
				"`millrace schema delete SUBJECT --permanent`, and add --reuse-deleted-ids"}
	} else if err := run.run(ctx, s, before); err != nil {
		return err
	} else if n := len(run.result.Problems); n > 0 {
		outcome := map[bool]string{false: "the registry rejected %s; the others were made", true: "the registry would reject %s"}[o.dryRun]
		failure = &cli.Failure{Exit: cli.ExitRefused, Message: fmt.Sprintf(outcome, human.Count(n, "change")),
			Hint: "correct the cause, and repeat the command"}
	}
	return cmp.Or(s.Print(run.result, func() error { return run.result.print(s, from.URL) }), failure)
}

func (r imported) print(s *cli.Session, from string) error {
	verified := map[bool]string{true: "; verified"}[r.Verified]
	verb := map[bool]string{false: "imported", true: "would import"}[r.DryRun]
	_, err := fmt.Fprintf(s.Out, "%s%s %d of %s from %s, %s and %s; mode %s%s\n", bullets(r.Problems), verb, r.Added, human.Count(r.Versions, "version"),
		from, human.Count(r.Deleted, "deletion"), human.Count(r.Configs, "config"), r.Mode, verified)
	return err
}
