package schemacmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/clientconfig"
	"millrace/internal/human"
	"millrace/node/schemas"
)

// importOptions are the flags of import.
type importOptions struct {
	sourceConfig string
	mode         string
	dryRun       bool
}

func importCommand(s *cli.Session) *cobra.Command {
	var o importOptions
	c := &cobra.Command{
		Use:        "import URL",
		SuggestFor: []string{"copy", "migrate", "sync"},
		Short:      "Copy all schemas from another registry, with their ids",
		Long: "Copy the registry at URL, which is only read. Ids, versions, references, contexts, compatibility levels and soft-deleted " +
			"versions are kept. Repeating the command copies what is new. If an id or a version means something else here, nothing is " +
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
			return withRegistry(c, s, func(ctx context.Context, target *registryclient.Client) error { return o.run(ctx, s, source, target) })
		},
	}
	f := c.Flags()
	f.StringVar(&o.sourceConfig, "source-config", "", "properties `FILE` for the source, with basic.auth.user.info, bearer.auth.token or schema.registry.ssl.*")
	f.StringVar(&o.mode, "mode", "", "this registry's `MODE` afterwards: READWRITE, READONLY or IMPORT (default: as before, but READWRITE after IMPORT)")
	f.BoolVar(&o.dryRun, "dry-run", false, "show what would be imported, and change nothing")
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
	Problems []string     `json:"problems"`
}

func (o *importOptions) run(ctx context.Context, s *cli.Session, source, target *registryclient.Client) error {
	plan, err := planImport(ctx, source, target)
	if err != nil {
		return err
	}
	add := slices.Concat(plan.add...)
	scopes := slices.AppendSeq(scopesOf(slices.Concat(add, plan.remove)), maps.Keys(plan.configs))
	before, err := readModes(ctx, target, scopes)
	if err != nil {
		return err
	}
	run := &importer{target: target, plan: plan}
	run.result = imported{Versions: len(plan.source), Mode: cmp.Or(schemas.Mode(o.mode), finalMode(before[""])), DryRun: o.dryRun, Problems: []string{}}
	switch {
	case len(plan.conflicts) > 0:
		run.result.Mode, run.result.Problems = before[""], plan.conflicts
		err = &cli.Failure{Exit: cli.ExitRefused, Message: human.Count(len(plan.conflicts), "conflict") + " with the schemas here; nothing was changed",
			Hint: "records hold ids, so an import cannot change them; `millrace schema delete SUBJECT --permanent` removes a subject here"}
	case o.dryRun:
		run.result.Added, run.result.Deleted, run.result.Configs = len(add), len(plan.remove), len(plan.configs)
	case len(add)+len(plan.remove)+len(plan.configs) > 0 || run.result.Mode != before[""]:
		progress := cli.Progress{Noun: "version", Done: &run.done}
		progress.SetGoal(int64(len(add)), 0)
		stop := s.ShowProgress(progress)
		err = before.whileImporting(ctx, target, run.result.Mode, func() error { return run.apply(ctx) })
		if stop(); err != nil {
			return err
		}
		if n := len(run.result.Problems); n > 0 {
			slices.Sort(run.result.Problems)
			err = &cli.Failure{Exit: cli.ExitRefused, Message: "the registry rejected " + human.Count(n, "change") + "; the others were made",
				Hint: "new schemas may be given the ids that are missing; --mode READONLY prevents that until the import is complete"}
		}
	}
	return cmp.Or(s.Print(run.result, func() error { return run.result.print(s, source.URL) }), err)
}

func (r imported) print(s *cli.Session, from string) error {
	verb := map[bool]string{false: "imported", true: "would import"}[r.DryRun]
	_, err := fmt.Fprintf(s.Out, "%s%s %d of %s from %s, %s and %s; mode %s\n", bullets(r.Problems), verb, r.Added, human.Count(r.Versions, "version"),
		from, human.Count(r.Deleted, "deletion"), human.Count(r.Configs, "config"), r.Mode)
	return err
}

// importer carries out a plan.
type importer struct {
	target *registryclient.Client
	plan   importPlan
	done   atomic.Int64

	mu     sync.Mutex
	result imported
}

// note counts a change, or records that the registry has rejected its content. Other errors end the import.
func (m *importer) note(count *int, what any, err error) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	refusal, _ := errors.AsType[*registryclient.Error](err)
	switch {
	case err == nil:
		*count++
	case refusal != nil && (refusal.Status == http.StatusUnprocessableEntity || refusal.Status == http.StatusConflict):
		m.result.Problems = append(m.result.Problems, fmt.Sprintf("%v: %v", what, err))
	default:
		return err
	}
	return nil
}

func (m *importer) apply(ctx context.Context) error {
	for _, versions := range m.plan.add {
		err := each(versions, func(v registryclient.Schema) error {
			defer m.done.Add(1)
			return m.note(&m.result.Added, keyOf(v), m.add(ctx, v))
		})
		if err != nil {
			return err
		}
	}
	for _, v := range m.plan.remove {
		if err := m.note(&m.result.Deleted, keyOf(v), m.softDelete(ctx, v)); err != nil {
			return err
		}
	}
	// Configs come last, since default metadata and aliases would change what a registration stores.
	return each(slices.Collect(maps.Keys(m.plan.configs)), func(scope string) error {
		return m.note(&m.result.Configs, "the config of "+cmp.Or(scope, "the registry"), putConfig(ctx, m.target, scope, m.plan.configs[scope]))
	})
}

// add registers a version. A soft-deleted one is deleted at once: that is refused when a referrer has been imported.
func (m *importer) add(ctx context.Context, v registryclient.Schema) error {
	body := v
	body.Subject, body.Deleted = "", false
	err := m.target.Do(ctx, http.MethodPost, "/subjects/"+registryclient.Segment(v.Subject)+"/versions", body, nil)
	if err == nil && v.Deleted {
		err = m.target.Do(ctx, http.MethodDelete, registryclient.VersionPath(v.Subject, v.Version), nil, nil)
	}
	return err
}

// softDelete deletes a version that an earlier import has copied. Soft-deleted referrers prevent that, but not the deletion of the
// whole subject, which is then how the source has done it.
func (m *importer) softDelete(ctx context.Context, v registryclient.Schema) error {
	err := m.target.Do(ctx, http.MethodDelete, registryclient.VersionPath(v.Subject, v.Version), nil, nil)
	if registryclient.Code(err) == schemas.VersionSoftDeleted { // with its subject
		return nil
	} else if registryclient.Code(err) != schemas.ReferenceExists {
		return err
	}
	for _, versions := range []contents{m.plan.source, m.plan.target} {
		for key, other := range versions {
			if key.subject == v.Subject && !other.Deleted && !m.plan.source[key].Deleted {
				return err
			}
		}
	}
	return m.target.Do(ctx, http.MethodDelete, "/subjects/"+registryclient.Segment(v.Subject), nil, nil)
}
