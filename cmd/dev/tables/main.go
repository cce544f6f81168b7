package main

import (
	"context"
	"embed"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"millrace/cmd/internal/icebergtools"
	"millrace/cmd/internal/install"
	"millrace/cmd/internal/s3server"
	"millrace/net/ports"
)

//go:embed requirements.txt .python-version
var requirements embed.FS

var (
	binary    = flag.String("millrace", "build/millrace", "the binary")
	spark     = flag.Bool("spark", false, "also read, roll back, rewrite and expire the tables with Spark")
	debezium  = flag.Bool("debezium", false, "check upsert tables that Debezium feeds from PostgreSQL, instead of the others")
	databases = flag.Bool("databases", false, "compare tables with those of PostgreSQL and MariaDB, with Debezium at its defaults, instead of the others")
	clouds    = flag.Bool("clouds", false, "check tiering, a route, a table and a restore on Azurite and a mock of Google Cloud Storage, instead of the others")
	seed      = flag.Uint64("seed", 1, "the seed of the workload of --databases")
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "tables:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	spec := install.Spec{Name: "tables-python", Files: requirements, Sources: []string{"requirements.txt", ".python-version"}}
	venv, err := spec.Dir(func(dir string) error { return install.Venv(ctx, dir) })
	if err != nil {
		return err
	}
	script := []string{"cmd/dev/tables/checks/main.py"}
	if *clouds {
		script = []string{"cmd/dev/tables/checks/clouds.py"}
	}
	if *debezium || *databases {
		home, err := icebergtools.InstallDebezium(ctx)
		if err != nil {
			return err
		}
		script = []string{"cmd/dev/tables/checks/debezium.py", "--debezium", home}
		if *databases {
			script = []string{"cmd/dev/tables/checks/databases.py", "--debezium", home, "--seed", fmt.Sprint(*seed)}
		}
	}
	checks := exec.CommandContext(ctx, filepath.Join(venv, "bin", "python"), slices.Concat([]string{"-B", "-u"}, script, []string{"--millrace", *binary})...)
	// The developer's own AWS profiles and catalogs must not redirect the checks.
	checks.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "AWS_") || strings.HasPrefix(v, "PYICEBERG_") })
	checks.Env = append(checks.Env, strings.Fields(icebergtools.Environment)...)
	if *spark {
		home, err := icebergtools.InstallSpark(ctx)
		if err != nil {
			return err
		}
		checks.Args = append(checks.Args, "--spark", home)
	}
	dir, err := os.MkdirTemp("", "millrace-tables-")
	if err != nil {
		return err
	}
	switch {
	case *clouds:
		err = withClouds(ctx, dir, checks)
	case *databases:
		err = runChecks(dir, checks)
	default:
		err = withServers(ctx, dir, checks)
	}
	if err != nil {
		return fmt.Errorf("%w; logs and data are in %s", err, dir)
	}
	return os.RemoveAll(dir)
}

// withServers runs the checks while the S3 server and the reference catalog are up.
func withServers(ctx context.Context, dir string, checks *exec.Cmd) error {
	s3, err := s3server.Start(ctx, s3server.Versity, dir)
	if err != nil {
		return err
	}
	defer s3.Kill() //nolint:errcheck // the checks decide the result
	catalog, err := icebergtools.StartCatalog(ctx, dir, s3.Listen)
	if err != nil {
		return err
	}
	defer catalog.Kill() //nolint:errcheck // the checks decide the result
	checks.Args = append(checks.Args, "--s3", s3.Listen, "--catalog", catalog.Listen)
	return runChecks(dir, checks)
}

func runChecks(dir string, checks *exec.Cmd) error {
	free, err := ports.Addresses(27) // three setups of up to three brokers, each with a client, a peer and an HTTP address
	if err != nil {
		return err
	}
	checks.Args = append(checks.Args, "--dir", dir, "--addresses", strings.Join(free, ","))
	checks.Args = append(checks.Args, flag.Args()...)
	checks.Stdout, checks.Stderr = os.Stdout, os.Stderr
	// An interrupt lets the checks stop their brokers.
	checks.Cancel, checks.WaitDelay = func() error { return checks.Process.Signal(os.Interrupt) }, time.Minute
	return checks.Run()
}
