package securecmd

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/auth/authority"
	"millrace/internal/base/human"
)

func renewCommand(s *cli.Session) *cobra.Command {
	var dir string
	var hosts []string
	c := &cobra.Command{
		Use:   "renew",
		Short: "Renew the certificates of all nodes",
		Long: "Renew the certificates of all nodes, with the same names and CAs. Clients need no changes. Replace each node's files " +
			"with the new ones: a running broker uses them for new connections within ten seconds. See docs/rotation.md.",
		Example:     "  millrace secure renew\n  millrace secure renew --hosts kafka.example",
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := checkHosts(hosts); err != nil {
				return cli.Usage(c, err)
			}
			return renewAll(s, cli.AbsPath(dir), hosts)
		},
	}
	c.Flags().StringVar(&dir, "dir", DefaultDir, "directory created by `millrace secure init`")
	c.Flags().StringSliceVar(&hosts, "hosts", nil, "host names or IP addresses to add to every node's listener certificate")
	return c
}

var hostName = regexp.MustCompile(`^(\*\.)?[\w-]+(\.[\w-]+)*\.?$`)

// checkHosts refuses names that no client would match, such as one with a port.
func checkHosts(hosts []string) error {
	for _, h := range hosts {
		if net.ParseIP(h) == nil && !hostName.MatchString(h) {
			return fmt.Errorf("--hosts %q: not a host name or an IP address", h)
		}
	}
	return nil
}

func renewAll(s *cli.Session, dir string, hosts []string) error {
	now := time.Now()
	to := now.AddDate(0, 0, certificateDays)
	var renewed []string
	for _, name := range bothCAs {
		a, err := readCA(dir, name)
		if err != nil {
			return err
		}
		if a.Ends().Before(to) {
			s.Note("the CA for %s expires on %s, and its certificates with it: replace it with `millrace secure rotate-ca`", name, human.Date(a.Ends()))
		}
		files, err := renewIssued(dir, name, a, hosts, now)
		if err != nil {
			return err
		}
		for _, f := range files {
			renewed = append(renewed, cli.RelPath(f))
		}
	}
	if len(renewed) == 0 {
		return &cli.Failure{Exit: cli.ExitNotFound, Message: "no node certificates in " + dir}
	}
	if s.JSON {
		return s.PrintJSON(map[string]any{"renewed": renewed, "until": to.UTC().Format(time.RFC3339)})
	}
	fmt.Fprintf(s.Out, "renewed %s until %s\n", human.Count(len(renewed), "certificate"), human.Date(to))
	return nil
}

// filesIn is filepath.Glob below a directory, whose own name is not a pattern.
func filesIn(dir, pattern string) ([]string, error) {
	files, err := fs.Glob(os.DirFS(dir), filepath.ToSlash(pattern))
	for i := range files {
		files[i] = filepath.Join(dir, files[i])
	}
	return files, err
}

// issuedFiles lists the nodes' certificates of the CA "brokers" or "clients".
func issuedFiles(dir, name string) ([]string, error) {
	if name == "brokers" {
		return filesIn(dir, filepath.Join("node-*", PeerFile))
	}
	return filesIn(dir, filepath.Join("node-*", ServerFile))
}

// renewIssued reissues those certificates, and returns their files. Only listener certificates get the additional hosts.
func renewIssued(dir, name string, a *authority.Authority, hosts []string, now time.Time) ([]string, error) {
	files, err := issuedFiles(dir, name)
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		old, err := readCertificate(file)
		if err != nil {
			return nil, err
		}
		if name == "brokers" {
			hosts = nil
			if len(old.DNSNames) == 0 { // without a host the new one would not be valid for servers
				hosts = []string{old.Subject.CommonName}
			}
		}
		next, err := a.Renew(old, now.Add(-time.Hour), now.AddDate(0, 0, certificateDays), hosts...)
		if err != nil {
			return nil, err
		}
		if err := replacePrivate(file, next.Key, next.Certificate); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// readCertificate reads a file with a key and its certificate.
func readCertificate(file string) (*x509.Certificate, error) {
	pair, err := tls.LoadX509KeyPair(file, file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return x509.ParseCertificate(pair.Certificate[0])
}
