package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"time"

	"millrace/cmd/internal/oldrelease"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	os.Exit(command(ctx))
}

func command(ctx context.Context) int {
	binary := flag.String("binary", "build/millrace", "binary of this release")
	from := flag.String("from", "", "test only this release (default: each that upgrades without a migration)")
	built := flag.String("old", "", "binary of the release that --from names (default: built from the history)")
	data := flag.String("data", "", "only generate the test data, in this directory")
	limit := flag.Duration("limit", 5*time.Minute, "overall timeout")
	keep := flag.Bool("keep", false, "keep the brokers' data and logs in the temporary directory")
	flag.Parse()
	ctx, cancel := context.WithTimeout(ctx, *limit)
	defer cancel()
	fail := func(code int, err error) int {
		fmt.Fprintln(os.Stderr, "upgrade:", err)
		return code
	}
	if *built != "" && *from == "" {
		return fail(2, errors.New("--old needs --from"))
	}
	dir, err := os.MkdirTemp("", "millrace-upgrade-")
	if err != nil {
		return fail(2, err)
	}
	if *keep {
		fmt.Println("data and logs are in", dir)
	} else {
		defer os.RemoveAll(dir)
	}
	tried := slices.DeleteFunc(slices.Clone(releases), func(r release) bool {
		return r.needsMigration() || (*from != "" && r.commit != *from)
	})
	if len(tried) == 0 {
		return fail(2, fmt.Errorf("%s is not a release with a rolling upgrade to this build: see release.go", *from))
	}
	for _, r := range tried {
		at := filepath.Join(dir, r.commit)
		var old string
		if *built != "" {
			old, err = filepath.Abs(*built)
		} else {
			old, err = oldrelease.Build(ctx, r.commit, at)
		}
		if err != nil {
			return fail(2, err)
		}
		if *data != "" {
			err = makeData(ctx, r, old, at, *data)
		} else {
			fmt.Printf("from %s, level %d\n", r.commit, r.level)
			err = upgradeCluster(ctx, r, old, *binary, at)
		}
		if err != nil {
			return fail(1, fmt.Errorf("from %s: %w", r.commit, err))
		}
	}
	return 0
}
