package main

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/cmd/internal/buildflags"
	"millrace/internal/base/release"
)

// platform is a system that binaries are made for.
type platform struct{ system, processor string }

var platforms = []platform{{"linux", "amd64"}, {"linux", "arm64"}, {"darwin", "arm64"}, {"windows", "amd64"}}

// dist is one run.
type dist struct {
	out    string // where the results go
	work   string // what they are made of, below out until the end
	nfpm   string // the tool that makes packages
	unit   string // the systemd unit of the packages, or empty
	system string // the only operating system to build for, or empty
	// onlyFixtures and onlyImage select what is made of a given binary.
	onlyFixtures, onlyImage bool
	version                 string
	date                    time.Time // of the commit: every file bears it
}

func main() {
	d := &dist{}
	binary := flag.String("binary", "", "make only a deb for this system, of that binary")
	licencesTo := flag.String("licences", "", "only write the licences of the binary's modules into this file")
	flag.StringVar(&d.out, "o", filepath.Join("build", "dist"), "directory for the results; its contents are replaced")
	flag.StringVar(&d.nfpm, "nfpm", filepath.Join("build", "nfpm"), "the packager")
	flag.StringVar(&d.unit, "unit", "", "the systemd unit of the deb and the rpm, instead of this release's")
	flag.StringVar(&d.version, "version", release.Version, "number of the release")
	flag.StringVar(&d.system, "system", "", "build only for linux, darwin or windows")
	flag.BoolVar(&d.onlyFixtures, "fixtures", false, "with -binary: make the wheel, the npm package and the jar instead of the deb")
	flag.BoolVar(&d.onlyImage, "image", false, "with -binary: make the container image instead of the deb")
	flag.Parse()
	var err error
	if *licencesTo != "" {
		err = writeLicences(*licencesTo)
	} else {
		err = d.run(*binary)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

func (d *dist) run(binary string) error {
	chosen := slices.DeleteFunc(slices.Clone(platforms), func(p platform) bool { return d.system != "" && p.system != d.system })
	if len(chosen) == 0 {
		return fmt.Errorf("unknown system %q: want linux, darwin or windows", d.system)
	}
	if (d.onlyFixtures || d.onlyImage) && binary == "" {
		return errors.New("-fixtures and -image require -binary")
	}
	seconds, err := output("git", "log", "-1", "--format=%ct")
	if err != nil {
		return err
	}
	unix, err := strconv.ParseInt(strings.TrimSpace(seconds), 10, 64)
	if err != nil {
		return err
	}
	d.date = time.Unix(unix, 0).UTC()
	os.Setenv("SOURCE_DATE_EPOCH", strconv.FormatInt(unix, 10))
	d.work = filepath.Join(d.out, "work")
	if err := errors.Join(os.RemoveAll(d.out), os.MkdirAll(d.work, 0o755)); err != nil {
		return err
	}
	if d.onlyFixtures {
		return d.fixturesOf(binary)
	}
	if d.onlyImage {
		return d.imageOf(binary)
	}
	if err := d.manual(); err != nil {
		return fmt.Errorf("manual pages: %w", err)
	}
	if binary != "" {
		here := platform{"linux", runtime.GOARCH}
		if err := copyFile(binary, d.binary(here)); err != nil {
			return err
		}
		return errors.Join(d.packages(here, "deb"), os.RemoveAll(d.work))
	}
	if err := d.compileJava(); err != nil {
		return err
	}
	for _, p := range chosen {
		if err := d.make(p); err != nil {
			return fmt.Errorf("%s/%s: %w", p.system, p.processor, err)
		}
	}
	return errors.Join(os.RemoveAll(d.work), d.sums())
}

// fixturesOf packages the fixtures with a binary for this machine.
func (d *dist) fixturesOf(binary string) error {
	here := platform{runtime.GOOS, runtime.GOARCH}
	if err := copyFile(binary, d.binary(here)); err != nil {
		return err
	}
	if err := d.compileJava(); err != nil {
		return err
	}
	return errors.Join(d.fixtures(here), os.RemoveAll(d.work))
}

// imageOf packages a binary for this machine as a container image.
func (d *dist) imageOf(binary string) error {
	here := platform{"linux", runtime.GOARCH}
	if err := copyFile(binary, d.binary(here)); err != nil {
		return err
	}
	return errors.Join(d.image(here), os.RemoveAll(d.work))
}

// make builds the binary for a platform, and everything that holds it.
func (d *dist) make(p platform) error {
	build := exec.Command("go", "build", "-buildvcs=auto", "-o", d.binary(p), "./cmd/millrace")
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+p.system, "GOARCH="+p.processor,
		"GOFLAGS="+os.Getenv("GOFLAGS")+" "+buildflags.Release())
	if err := run(build); err != nil {
		return err
	}
	if err := d.fixtures(p); err != nil {
		return err
	}
	if err := d.archive(p); err != nil || p.system != "linux" {
		return err
	}
	return errors.Join(d.packages(p, "deb", "rpm"), d.image(p))
}

// binary is where the binary for a platform lies.
func (d *dist) binary(p platform) string {
	name := filepath.Join(d.work, p.system+"-"+p.processor, "millrace")
	if p.system == "windows" {
		name += ".exe"
	}
	return name
}

// result is the name of a file that holds the binary for a platform.
func (d *dist) result(p platform, ending string) string {
	return filepath.Join(d.out, fmt.Sprintf("millrace-%s-%s-%s%s", d.version, p.system, p.processor, ending))
}

// manual generates the man pages and shell completions.
func (d *dist) manual() error {
	writer := filepath.Join(d.work, "manual")
	if err := run(exec.Command("go", "build", "-tags", "manual", "-o", writer, "./cmd/millrace")); err != nil {
		return err
	}
	return run(exec.Command(writer, d.work))
}

// stagePackage lays out the files that nfpm.yaml refers to, with the date of the commit.
func (d *dist) stagePackage(p platform) error {
	files := []source{
		{d.binary(p), "millrace"},
		{"cmd/dev/dist/files", "files"},
		{cmp.Or(d.unit, "docs/deploy/millrace.service"), "millrace.service"},
	}
	for _, doc := range documents {
		files = append(files, source{doc.from, filepath.Join("doc", doc.to)})
	}
	for _, f := range files {
		if err := d.stage(f.from, filepath.Join(d.work, "package", f.to)); err != nil {
			return err
		}
	}
	return d.dated(d.work)
}

// packages builds Linux packages in the given formats with nfpm.
func (d *dist) packages(p platform, formats ...string) error {
	if err := d.stagePackage(p); err != nil {
		return err
	}
	nfpm, err := filepath.Abs(d.nfpm)
	if err != nil {
		return err
	}
	description, err := filepath.Abs(filepath.Join("cmd", "dev", "dist", "nfpm.yaml"))
	if err != nil {
		return err
	}
	target, err := filepath.Abs(d.out)
	if err != nil {
		return err
	}
	for _, format := range formats {
		c := exec.Command(nfpm, "package", "--config", description, "--packager", format, "--target", target)
		c.Dir = d.work
		c.Env = append(os.Environ(), "VERSION="+d.version, "PROCESSOR="+p.processor)
		if err := run(c); err != nil {
			return err
		}
	}
	return nil
}

// stage copies a file, or the files of a directory.
func (d *dist) stage(from, to string) error {
	return filepath.WalkDir(from, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		below, err := filepath.Rel(from, name)
		if err != nil {
			return err
		}
		return copyFile(name, filepath.Join(to, below))
	})
}

// dated gives all files below a directory the date of the commit.
func (d *dist) dated(dir string) error {
	return filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Chtimes(name, d.date, d.date)
	})
}

// sums writes SHA256SUMS.
func (d *dist) sums() error {
	files, err := os.ReadDir(d.out)
	if err != nil {
		return err
	}
	var list strings.Builder
	for _, f := range files {
		b, err := os.ReadFile(filepath.Join(d.out, f.Name()))
		if err != nil {
			return err
		}
		fmt.Fprintf(&list, "%x  %s\n", sha256.Sum256(b), f.Name())
	}
	return os.WriteFile(filepath.Join(d.out, "SHA256SUMS"), []byte(list.String()), 0o644)
}

func run(c *exec.Cmd) error {
	c.Stdout, c.Stderr = os.Stdout, os.Stderr
	if err := c.Run(); err != nil {
		return fmt.Errorf("%s: %w", strings.Join(c.Args, " "), err)
	}
	return nil
}

func output(name string, args ...string) (string, error) {
	out, err := exec.Command(name, args...).Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w", name, strings.Join(args, " "), err)
	}
	return string(out), nil
}

func copyFile(from, to string) error {
	b, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	info, err := os.Stat(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	mode := os.FileMode(0o644)
	if info.Mode()&0o100 != 0 {
		mode = 0o755
	}
	return errors.Join(os.WriteFile(to, b, mode), os.Chmod(to, mode))
}
