package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"

	"millrace/cmd/internal/broker"
	"millrace/net/ports"
)

func main() {
	binary := flag.String("millrace", "build/millrace", "the binary to start")
	karapace := flag.String("karapace", "", "URL of a running, empty Karapace registry; the script changes it")
	page := flag.String("table", "", "Markdown file in which to rewrite the table of known differences")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	err := run(ctx, *binary, strings.TrimSuffix(*karapace, "/"))
	if err == nil && *page != "" {
		err = writeTable(*page)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "registryoracle:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, binary, karapace string) error {
	if karapace == "" {
		return errors.New("give the URL of a running, empty Karapace: make schemas KARAPACE=URL")
	}
	theirs := newRegistry(karapace)
	subjects, err := theirs.send(ctx, step{method: "GET", path: "/subjects?deleted=true"})
	if err != nil {
		return err
	}
	if subjects["status"] != "200" || subjects["body"] != "[]" {
		return fmt.Errorf("%s is not an empty registry (GET /subjects has status %s): start Karapace on a new topic", karapace, subjects["status"])
	}
	dir, err := os.MkdirTemp("", "registryoracle-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	addresses, err := ports.Addresses(2)
	if err != nil {
		return err
	}
	b := broker.Command("millrace", broker.MillraceLine(binary)+addresses[1], dir, addresses[0])
	if err := b.Start(ctx); err != nil {
		return err
	}
	defer b.Kill() //nolint:errcheck // its directory is removed
	ours := newRegistry("http://" + addresses[1])
	if err := b.WaitURL(ctx, ours.url+"/subjects"); err != nil {
		return err
	}
	return compareAll(ctx, os.Stdout, ours, theirs, script(), knownDifferences())
}

// compareAll runs the steps on both registries, and prints what the known differences do not account for.
func compareAll(ctx context.Context, w io.Writer, ours, theirs *registry, steps []step, list []known) error {
	var equal, problems int
	used := map[[2]string]bool{} // by entry and step
	for _, s := range steps {
		a, errOurs := ours.send(ctx, s)
		b, errTheirs := theirs.send(ctx, s)
		if err := errors.Join(errOurs, errTheirs); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		found := differences(a, b)
		if len(found) == 0 {
			equal++
		}
		for _, d := range found {
			if k := explain(list, s.name, d); k != nil {
				used[[2]string{k.what, s.name}], used[[2]string{k.what}] = true, true
				continue
			}
			problems++
			fmt.Fprintf(w, "%s (%s %s): %s\n  Millrace: %.300s\n  Karapace: %.300s\n", s.name, s.method, s.path, d.field, d.ours, d.theirs)
		}
	}
	for _, k := range list {
		for _, name := range append([]string{""}, k.steps...) {
			if !used[[2]string{k.what, name}] && !k.mayBeAbsent(name) {
				problems++
				fmt.Fprintf(w, "a known difference did not occur: %s %s\n", k.what, name)
			}
		}
	}
	fmt.Fprintf(w, "%d requests: %d responses are equal, %d differ\n", len(steps), equal, len(steps)-equal)
	if problems > 0 {
		return fmt.Errorf("%d mismatches with the list of known differences", problems)
	}
	return nil
}
