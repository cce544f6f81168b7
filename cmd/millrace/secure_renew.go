package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"millrace/internal/authority"
)

func (s secureCommands) renew() *cobra.Command {
	var dir string
	c := &cobra.Command{
		Use:   "renew",
		Short: "Renew the certificates of all nodes",
		Long: "Renew the certificates of all nodes, with the same names and CAs. Clients need no changes. Replace each node's files " +
			"with the new ones: a running broker reloads its listener certificate within seconds, and loads peer.pem at its next start.",
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error { return s.renewAll(fullPath(dir)) },
	}
	c.Flags().StringVar(&dir, "dir", secureDir, "directory created by `millrace secure init`")
	return c
}

func (s secureCommands) renewAll(dir string) error {
	now := time.Now()
	to := now.AddDate(0, 0, certificateDays)
	var renewed []string
	for file, signer := range map[string]string{nodeServer: "clients", nodePeer: "brokers"} {
		a, err := readAuthority(dir, signer)
		if err != nil {
			return err
		}
		if a.Ends().Before(to) {
			s.note("the CA for %s expires on %s, and its certificates with it: create a new cluster directory, and have clients trust both CAs for a while", signer, dayOf(a.Ends()))
		}
		files, err := filepath.Glob(filepath.Join(dir, "node-*", file))
		if err != nil {
			return err
		}
		for _, f := range files {
			if err := renewOne(f, a, now.Add(-time.Hour), to); err != nil {
				return err
			}
			renewed = append(renewed, relative(f))
		}
	}
	if len(renewed) == 0 {
		return &failure{exit: exitNotFound, message: "no node certificates in " + dir}
	}
	if s.json {
		return s.printJSON(map[string]any{"renewed": renewed, "until": to.UTC().Format(time.RFC3339)})
	}
	fmt.Fprintf(s.out, "renewed %s until %s\n", count(len(renewed), "certificate"), dayOf(to))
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
