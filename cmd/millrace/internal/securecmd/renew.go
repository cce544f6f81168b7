package securecmd

import (
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/authority"
	"millrace/internal/human"
)

func renewCommand(s *cli.Session) *cobra.Command {
	var dir string
	c := &cobra.Command{
		Use:   "renew",
		Short: "Renew the certificates of all nodes",
		Long: "Renew the certificates of all nodes, with the same names and CAs. Clients need no changes. Replace each node's files " +
			"with the new ones: a running broker reloads its listener certificate within seconds, and loads peer.pem at its next start.",
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error { return renewAll(s, cli.AbsPath(dir)) },
	}
	c.Flags().StringVar(&dir, "dir", DefaultDir, "directory created by `millrace secure init`")
	return c
}

func renewAll(s *cli.Session, dir string) error {
	now := time.Now()
	to := now.AddDate(0, 0, certificateDays)
	var renewed []string
	for file, signer := range map[string]string{ServerFile: "clients", PeerFile: "brokers"} {
		a, err := readCA(dir, signer)
		if err != nil {
			return err
		}
		if a.Ends().Before(to) {
			s.Note("the CA for %s expires on %s, and its certificates with it: create a new cluster directory, and have clients trust both CAs for a while", signer, human.Date(a.Ends()))
		}
		files, err := filepath.Glob(filepath.Join(dir, "node-*", file))
		if err != nil {
			return err
		}
		for _, f := range files {
			if err := renewOne(f, a, now.Add(-time.Hour), to); err != nil {
				return err
			}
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

func renewOne(file string, a *authority.Authority, from, to time.Time) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	old, err := tls.X509KeyPair(text, text)
	if err == nil && old.Leaf == nil {
		err = errors.New("the file contains no certificate")
	}
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	next, err := a.Renew(old.Leaf, from, to)
	if err != nil {
		return err
	}
	return replacePrivate(file, next.Key, next.Certificate)
}
