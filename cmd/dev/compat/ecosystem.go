//go:build linux

package main

import (
	"context"
	"os/exec"
	"path/filepath"

	"millrace/cmd/internal/install"
)

// installSystems makes some of ecosystem/run.py ready: other people's systems, run against a broker that is killed halfway.
func installSystems(names ...string) func(context.Context) (runner, error) {
	return func(ctx context.Context) (runner, error) {
		venv, err := installed("ecosystem", func(dir string) error { return install.Venv(ctx, dir) }, nil,
			"ecosystem/requirements.txt", "ecosystem/.python-version")
		if err != nil {
			return nil, err
		}
		return func(ctx context.Context, p *place, r *report) {
			harness(func(ctx context.Context, _ ...string) *exec.Cmd {
				line := append([]string{filepath.Join("cmd", "dev", "compat", "ecosystem", "run.py"), "--millrace", p.binary, "--count", "2000"}, names...)
				return exec.CommandContext(ctx, filepath.Join(venv, "bin", "python"), line...)
			})(ctx, p, r)
		}, nil
	}
}
