package securecmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/auth/authority"
	"millrace/internal/system/osfile"
	"millrace/internal/system/textfile"
)

// During a rotation, a second file lies next to authorities/NAME.pem: first the CA that will replace it, then the one that it
// has replaced. These files are the only state, and are changed so that an interrupted step can be repeated.
const (
	nextCA     = ".next"
	previousCA = ".previous"
)

// bothCAs names the CAs of a cluster directory.
var bothCAs = []string{"brokers", "clients"}

func caPath(dir, name string) string { return filepath.Join(dir, "authorities", name+".pem") }

// rotationStep is a subcommand of `millrace secure rotate-ca`.
type rotationStep struct {
	name, short string
	// refusal returns why a CA is not ready for the step, or "".
	refusal func(next, previous bool) string
	run     func(dir, name string) error
	// then tells the operator what to do next.
	then string
	// question is set if the step destroys.
	question string
}

const notStarted = "no rotation has begun: run `millrace secure rotate-ca start` first"

var rotationSteps = []rotationStep{{
	name: "start", short: "Create new CAs, and trust them besides the current ones", run: startRotation,
	refusal: func(_, previous bool) string {
		if previous {
			return "the last rotation is unfinished: run `millrace secure rotate-ca finish` first"
		}
		return ""
	},
	then: "the files now trust the old and the new CA: deliver them to every broker and client, then run `millrace secure rotate-ca switch`",
}, {
	name: "switch", short: "Reissue all node certificates from the new CAs", run: switchRotation,
	refusal: func(next, previous bool) string {
		if !next && !previous {
			return notStarted
		}
		return ""
	},
	then: "the certificates are now from the new CA: deliver them to every broker, then run `millrace secure rotate-ca finish`",
}, {
	name: "finish", short: "Stop trusting the old CAs, and delete their keys", run: finishRotation,
	question: "Stop trusting the old CAs, and delete their keys",
	refusal: func(next, previous bool) string {
		switch {
		case next:
			return "the certificates are still from the old CA: run `millrace secure rotate-ca switch` first"
		case !previous:
			return notStarted
		}
		return ""
	},
	then: "the files now trust only the new CA: deliver them to every broker and client",
}}

func rotateCommand(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "rotate-ca",
		Short: "Replace the certificate authorities without downtime",
		Long: "Replace the CAs of a cluster directory in three steps: start, switch and finish. Each changes only that directory. " +
			"Deliver the changed files to all brokers and clients before the next step. See docs/rotation.md.",
	}
	cli.Family(c)
	for _, step := range rotationSteps {
		var dir, only string
		sub := &cobra.Command{
			Use: step.name, Short: step.short, Args: cobra.NoArgs,
			Annotations: cli.Changes(),
			RunE: func(c *cobra.Command, _ []string) error {
				switch only {
				case "":
					return step.apply(c.Context(), s, cli.AbsPath(dir), bothCAs)
				case "brokers", "clients":
					return step.apply(c.Context(), s, cli.AbsPath(dir), []string{only})
				}
				return cli.Usage(c, fmt.Errorf("--only %q: must be brokers or clients", only))
			},
		}
		sub.Flags().StringVar(&dir, "dir", DefaultDir, "directory created by `millrace secure init`")
		sub.Flags().StringVar(&only, "only", "", "rotate one CA: brokers (inter-broker TLS) or clients (the listeners)")
		if step.question != "" {
			s.Destroys(sub, cli.Ask(step.question))
		}
		c.AddCommand(sub)
	}
	return c
}

func (step rotationStep) apply(ctx context.Context, s *cli.Session, dir string, names []string) error {
	for _, name := range names {
		if _, err := readCA(dir, name); err != nil {
			return err
		}
		if why := step.refusal(cli.Exists(caPath(dir, name+nextCA)), cli.Exists(caPath(dir, name+previousCA))); why != "" {
			return &cli.Failure{Exit: cli.ExitRefused, Message: "the CA for " + name + ": " + why, Hint: "--only selects one CA"}
		}
	}
	if err := s.Confirm(ctx, "directory "+dir); err != nil {
		return err
	}
	for _, name := range names {
		if err := step.run(dir, name); err != nil {
			return err
		}
	}
	if s.JSON {
		return s.PrintJSON(map[string]any{"dir": dir, "step": step.name, "authorities": names})
	}
	fmt.Fprintf(s.Out, "%s: %s\n", strings.Join(names, " and "), step.then)
	return nil
}

func startRotation(dir, name string) error {
	if next := caPath(dir, name+nextCA); !cli.Exists(next) {
		now := time.Now()
		// Some TLS libraries try only the first trusted CA with the issuer's name.
		_, pair, err := authority.New("Millrace "+name+" "+now.UTC().Format(time.RFC3339), now, now.AddDate(caYears, 0, 0))
		if err != nil {
			return err
		}
		if err := replacePrivate(next, pair.Key, pair.Certificate); err != nil {
			return err
		}
	}
	a, err := readCA(dir, name)
	if err != nil {
		return err
	}
	return writeTrust(dir, name, a.PEM)
}

func switchRotation(dir, name string) error {
	if next := caPath(dir, name+nextCA); cli.Exists(next) {
		old, err := os.ReadFile(caPath(dir, name))
		if err != nil {
			return err
		}
		if err := replacePrivate(caPath(dir, name+previousCA), old); err != nil {
			return err
		}
		if err := osfile.Rename(next, caPath(dir, name)); err != nil {
			return err
		}
	}
	a, err := readCA(dir, name)
	if err != nil {
		return err
	}
	_, err = renewIssued(dir, name, a, nil, time.Now())
	return err
}

func finishRotation(dir, name string) error {
	a, err := readOneCA(dir, name)
	if err != nil {
		return err
	}
	files, err := issuedFiles(dir, name)
	if err != nil {
		return err
	}
	for _, file := range files {
		leaf, err := readCertificate(file)
		if err != nil {
			return err
		}
		if !a.Issued(leaf) {
			return &cli.Failure{Exit: cli.ExitRefused, Message: cli.RelPath(file) + " is not from the new CA", Hint: "run `millrace secure rotate-ca switch` again, and deliver the files"}
		}
	}
	if err := writeTrust(dir, name, a.PEM); err != nil {
		return err
	}
	return os.Remove(caPath(dir, name+previousCA))
}

// The CA certificates inside client files.
var (
	javaTrust  = regexp.MustCompile(`(?m)^ssl\.truststore\.certificates=(.*\\\r?\n)*.*`)
	franzTrust = regexp.MustCompile("(?s)`-----BEGIN CERTIFICATE-----.*?`")
	everything = regexp.MustCompile(`(?s)^.*`)
)

// writeTrust replaces the trusted certificates in every file that has those of a CA. The rest of a client file stays.
func writeTrust(dir, name string, trusted []byte) error {
	type place struct {
		pattern string
		old     *regexp.Regexp
		text    string
	}
	places := []place{{filepath.Join("node-*", PeerCAFile), everything, string(trusted)}}
	if name == "clients" {
		places = []place{
			{filepath.Join("*", caFile), everything, string(trusted)}, // nodes have a copy for mTLS
			{filepath.Join("clients", "*.java.properties"), javaTrust, javaTrustProperty(trusted)},
			{filepath.Join("clients", "*.franz.go.txt"), franzTrust, "`" + string(trusted) + "`"},
		}
	}
	var failed error
	for _, p := range places {
		files, err := filesIn(dir, p.pattern)
		failed = errors.Join(failed, err)
		for _, file := range files {
			text, err := textfile.ReadFile(file)
			if err == nil {
				err = replacePrivate(file, p.old.ReplaceAllLiteral(text, []byte(p.text)))
			}
			failed = errors.Join(failed, err)
		}
	}
	return failed
}
