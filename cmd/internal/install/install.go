// Package install keeps the third-party clients and jars that the developer tools need in the user's cache directory.
package install

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
)

// Spec describes an installation. It is repeated whenever a source file or a version changes.
type Spec struct {
	// Name begins the name of the directory.
	Name string
	// Sources are files and directories of Files. Their files are copied into the installation's top directory.
	Files   fs.FS
	Sources []string
	// Versions are further inputs that the result depends on.
	Versions []string
}

// Dir returns the directory of the installation. Unless an earlier call has completed it, Dir copies the sources there
// and calls build.
func (s Spec) Dir(build func(dir string) error) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("finding the cache directory for %s: %w", s.Name, err)
	}
	sum := sha256.New()
	fmt.Fprintln(sum, s.Versions)
	err = s.eachFile(func(name string, data []byte) error {
		fmt.Fprintf(sum, "%s %d\n%s", name, len(data), data)
		return nil
	})
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "millrace", fmt.Sprintf("%s-%x", s.Name, sum.Sum(nil)[:6]))
	complete := filepath.Join(dir, "complete")
	if _, err := os.Stat(complete); err == nil {
		return dir, nil
	}
	fmt.Fprintf(os.Stderr, "installing %s into %s\n", s.Name, dir)
	if err := s.unpack(dir); err != nil {
		return "", err
	}
	if err := build(dir); err != nil {
		return "", fmt.Errorf("installing %s: %w", s.Name, err)
	}
	return dir, os.WriteFile(complete, nil, 0o644)
}

// unpack replaces dir, which a failed installation may have left, by a copy of the sources.
func (s Spec) unpack(dir string) error {
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return s.eachFile(func(name string, data []byte) error {
		return os.WriteFile(filepath.Join(dir, path.Base(name)), data, 0o644)
	})
}

func (s Spec) eachFile(visit func(name string, data []byte) error) error {
	for _, source := range s.Sources {
		err := fs.WalkDir(s.Files, source, func(name string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			data, err := fs.ReadFile(s.Files, name)
			if err != nil {
				return err
			}
			return visit(name, data)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Run runs a program in a directory. Its error includes the end of the output.
func Run(ctx context.Context, dir string, args ...string) error {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, out[max(0, len(out)-2000):])
	}
	return nil
}

// Venv makes a directory a Python virtual environment with the packages of its requirements.txt. If the directory has a
// .python-version, that Python must be in PATH under its full name, such as python3.14.
func Venv(ctx context.Context, dir string) error {
	python := "python3"
	version, err := os.ReadFile(filepath.Join(dir, ".python-version"))
	if err == nil {
		python = "python" + strings.TrimSpace(string(version))
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := Run(ctx, dir, python, "-m", "venv", "."); err != nil {
		return err
	}
	return Run(ctx, dir, filepath.Join("bin", "pip"), "install", "--quiet", "-r", "requirements.txt")
}
