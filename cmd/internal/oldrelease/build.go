package oldrelease

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Last is the commit of the last release, 0.8.0.
const Last = "a925233a6"

// Build builds a commit of the repository that the working directory belongs to.
func Build(ctx context.Context, commit, dir string) (string, error) {
	source, err := sourceOf(ctx, commit)
	if err != nil {
		return "", err
	}
	binary := filepath.Join(dir, "millrace-"+commit)
	return binary, run(ctx, source, "go", "build", "-buildvcs=false", "-o", binary, "./cmd/millrace")
}

// sourceOf returns a directory with the files of a commit. It is kept, because Go's build cache depends on the path.
func sourceOf(ctx context.Context, commit string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	cache = filepath.Join(cache, "millrace", "releases")
	source := filepath.Join(cache, commit)
	if _, err := os.Stat(source); err == nil {
		return source, nil
	}
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return "", err
	}
	// The final name appears only with all files, also if this run is interrupted.
	partial, err := os.MkdirTemp(cache, "partial-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(partial)
	if err := extract(ctx, commit, partial); err != nil {
		return "", err
	}
	if err := os.Rename(partial, source); err != nil && !errors.Is(err, os.ErrExist) {
		return "", err
	}
	return source, nil
}

func extract(ctx context.Context, commit, dir string) error {
	out, err := exec.CommandContext(ctx, "git", "rev-parse", "--show-toplevel").Output()
	root := strings.TrimSpace(string(out))
	if err != nil {
		return fmt.Errorf("the old release is built from the repository's history: %w", err)
	}
	if err := run(ctx, root, "git", "cat-file", "-e", commit+"^{commit}"); err != nil {
		return fmt.Errorf("commit %s is not in this shallow clone: run `git fetch --unshallow`", commit)
	}
	archive := filepath.Join(dir, "source.tar")
	if err := run(ctx, root, "git", "archive", "-o", archive, commit); err != nil {
		return err
	}
	if err := run(ctx, dir, "tar", "xf", archive); err != nil {
		return err
	}
	return os.Remove(archive)
}

func run(ctx context.Context, dir string, command ...string) error {
	c := exec.CommandContext(ctx, command[0], command[1:]...)
	c.Dir = dir
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", c, err, out)
	}
	return nil
}
