package debugcmd

import (
	"archive/zip"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/base/release"
	"millrace/internal/client/admin"
	"millrace/internal/system/osfile"
)

// Command returns `millrace debug`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "debug",
		SuggestFor: []string{"diagnostics", "support"},
		Short:      "Collect diagnostics for a bug report",
	}
	cli.Family(c)
	s.AddClientCommands(c, bundleCommand(s))
	return c
}

func bundleCommand(s *cli.Session) *cobra.Command {
	var output, data string
	var endpoints []string
	c := &cobra.Command{
		Use:   "bundle",
		Short: "Write the state of the cluster to a zip file, without secrets",
		Long: "Write the state of the cluster to a zip file: brokers, health, configs, topics, groups, transactions, reassignments, " +
			"ACLs, quotas, user names and the busiest clients. It has no records, passwords, keys or tokens, and no " +
			"logs. It does have names and addresses.\n\n" +
			"What cannot be collected is listed in bundle.json, so the command also works while the cluster is degraded.",
		Example:     "  millrace debug bundle\n  millrace debug bundle --http broker1:9644 --data /var/lib/millrace",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			local, err := localParts(endpoints, data)
			if err != nil {
				return cli.Usage(c, err)
			}
			return writeBundle(c.Context(), s, cmp.Or(output, "millrace-bundle-"+time.Now().UTC().Format("20060102-150405")+".zip"), local)
		},
	}
	c.Flags().StringVarP(&output, "output", "o", "", "the `FILE` to create (default: millrace-bundle-TIME.zip)")
	c.Flags().StringSliceVar(&endpoints, "http", nil, "also collect metrics, readiness and goroutines from these HTTP endpoints of brokers: `HOST:PORT` or a URL")
	c.Flags().StringVar(&data, "data", "", "also collect the identity, file names and file sizes of the data directory `DIR`")
	return c
}

// manifest is bundle.json.
type manifest struct {
	Created time.Time `json:"created"`
	// Client is the release of this command.
	Client any      `json:"client"`
	Files  []string `json:"files"`
	// Failed has the error of each part that is missing or incomplete.
	Failed map[string]string `json:"failed"`
}

// writeBundle creates the file first, so that a bad name is reported before the work. It leaves no file if it fails.
func writeBundle(ctx context.Context, s *cli.Session, name string, local []admin.BundlePart) error {
	f, err := osfile.Open(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return &cli.Failure{Exit: cli.ExitExists, Message: name + " already exists", Hint: "choose another name with --output"}
	} else if err != nil {
		return err
	}
	b := &bundle{zip: zip.NewWriter(f), Created: time.Now().UTC(), Client: release.ReadBuild(), Failed: map[string]string{}}
	if err = b.fill(ctx, s, local); err == nil {
		b.add("bundle.json", b.manifest)
		err = errors.Join(b.err, b.zip.Close())
	}
	closeErr := f.Close()
	if err == nil {
		err = closeErr
	}
	if err != nil {
		os.Remove(name)
		return err
	}
	if len(b.Failed) > 0 {
		s.Note("%s could not be collected in full; bundle.json has the reasons", human.Count(len(b.Failed), "part"))
	}
	return s.Print(map[string]any{"file": name, "files": b.Files, "failed": b.Failed}, func() error {
		_, err := cli.Printf(s.Out, "wrote %s with %s\n", name, human.Count(len(b.Files), "file"))
		return err
	})
}

// bundle is a zip file that is being written. err is its first write error.
type bundle struct {
	manifest
	zip *zip.Writer
	err error
}

// fill collects all parts at the same time, each within --timeout. An unreachable cluster is an error only if there is nothing else.
func (b *bundle) fill(ctx context.Context, s *cli.Session, parts []admin.BundlePart) error {
	client, err := s.Connect(ctx, kgo.RetryTimeout(s.Timeout))
	if err == nil {
		defer client.Close()
		listing, cancel := context.WithTimeout(ctx, s.Timeout)
		defer cancel()
		var more []admin.BundlePart
		more, err = admin.NewClient(client, s.Timeout).BundleParts(listing)
		parts = append(more, parts...)
	}
	if len(parts) == 0 {
		return err
	}
	b.fail("brokers", err)
	results, errs := make([]any, len(parts)), make([]error, len(parts))
	limited, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	var running sync.WaitGroup
	for i, p := range parts {
		running.Go(func() { results[i], errs[i] = p.Collect(limited) })
	}
	running.Wait()
	for i, p := range parts {
		if disabled, ok := errors.AsType[*admin.Error](errs[i]); (ok && disabled.Code == kerr.SecurityDisabled.Message) || errors.Is(errs[i], errNotServed) {
			continue
		}
		b.fail(p.Name, errs[i])
		b.add(p.Name, results[i])
	}
	return ctx.Err()
}

func (b *bundle) fail(name string, err error) {
	if err != nil {
		b.Failed[name] = admin.HideURLSecrets(err.Error())
	}
}

// add stores bytes as they are and anything else as JSON. It skips an absent result.
func (b *bundle) add(name string, v any) {
	text, raw := v.([]byte)
	if !raw {
		var err error
		text, err = json.MarshalIndent(v, "", "  ")
		b.fail(name, err)
	}
	if len(text) == 0 || string(text) == "null" || b.err != nil {
		return
	}
	w, err := b.zip.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: b.Created})
	if err == nil {
		_, err = w.Write(text)
	}
	b.Files = append(b.Files, name)
	if err != nil {
		b.err = fmt.Errorf("writing %s to the bundle: %w", name, err)
	}
}
