//go:build linux

package main

import (
	"context"
	"embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"millrace/cmd/internal/install"
)

// What other software needs is beside this file: sources of the harnesses, and versions, pinned. It is installed by the
// ordinary clients of the package registries into the user's cache directory, once for each content of those files.
//
//go:embed java python js ecosystem/requirements.txt ecosystem/.python-version registry
var files embed.FS

// installed returns the cached directory that build has made from some of the embedded files.
func installed(name string, build func(dir string) error, versions []string, sources ...string) (string, error) {
	return install.Spec{Name: "compat-" + name, Files: files, Sources: sources, Versions: versions}.Dir(build)
}

// jvm are the options of Java's programs: most of them live for seconds.
var jvm = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xshare:auto", "-Xmx512m"}

// javaHarness is the harness in java/, built for one version of the client.
func javaHarness(version string, folders ...string) func(context.Context) (runner, error) {
	return func(ctx context.Context) (runner, error) {
		dir, err := javaClient(ctx, "java-"+version, version, folders...)
		if err != nil {
			return nil, err
		}
		return harness(func(ctx context.Context, args ...string) *exec.Cmd {
			return java(ctx, dir, append([]string{"Harness"}, args...)...)
		}), nil
	}
}

// java44 are the folders for the newest client.
var java44 = []string{"common", "since28", "since43", "share"}

// java28 are the folders for the client that is also asked to log in.
var java28 = []string{"common", "since28", "login"}

// javaClient builds folders of java/ with one version of the client, and returns the directory for java.
func javaClient(ctx context.Context, name, version string, folders ...string) (string, error) {
	var parts []string
	for _, f := range folders {
		parts = append(parts, "java/"+f)
	}
	return installed(name, func(dir string) error {
		if err := os.Rename(filepath.Join(dir, "clients.xml"), filepath.Join(dir, "pom.xml")); err != nil {
			return err
		}
		if err := install.Run(ctx, dir, "mvn", "--quiet", "--batch-mode", "dependency:copy-dependencies", "-DoutputDirectory=lib", "-DincludeScope=runtime", "-Dclients.version="+version); err != nil {
			return err
		}
		if strings.HasPrefix(version, "2.") {
			return buildForJava17(ctx, dir)
		}
		return javac(ctx, dir)
	}, []string{version}, append(parts, "java/clients.xml")...)
}

// ownJava is the name of a link to the runtime, in a directory whose classes need another one than that in PATH.
const ownJava = "java"

// buildForJava17 is javac for the clients of Kafka 2. Their SASL calls Subject.getSubject, which always throws since Java 24.
func buildForJava17(ctx context.Context, dir string) error {
	const pattern = "/usr/lib/jvm/*-17-*/bin/java"
	runtimes, _ := filepath.Glob(pattern)
	if len(runtimes) == 0 {
		return fmt.Errorf("found no %s: this client needs Java 17, which .ci/install installs", pattern)
	}
	if err := os.Symlink(runtimes[0], filepath.Join(dir, ownJava)); err != nil {
		return err
	}
	return javac(ctx, dir, "--release", "17")
}

// installJars gets the jars that java/NAME.xml names, and builds java/NAME and further folders with them.
func installJars(ctx context.Context, name string, more ...string) (string, error) {
	folders := []string{"java/" + name, "java/" + name + ".xml"}
	for _, f := range more {
		folders = append(folders, "java/"+f)
	}
	return installed(name, func(dir string) error {
		if err := os.Rename(filepath.Join(dir, name+".xml"), filepath.Join(dir, "pom.xml")); err != nil {
			return err
		}
		if err := install.Run(ctx, dir, "mvn", "--quiet", "--batch-mode", "dependency:copy-dependencies", "-DoutputDirectory=lib", "-DincludeScope=runtime"); err != nil {
			return err
		}
		return javac(ctx, dir)
	}, nil, folders...)
}

// versionOf is the version of something that java/NAME.xml names.
func versionOf(name, of string) string {
	pom, _ := files.ReadFile("java/" + name + ".xml")
	return string(regexp.MustCompile("<" + of + ".version>(.*)</").FindSubmatch(pom)[1])
}

// javac builds the sources of a directory into it, with the jars in its lib.
func javac(ctx context.Context, dir string, flags ...string) error {
	sources, err := filepath.Glob(filepath.Join(dir, "*.java"))
	if err != nil {
		return err
	}
	command := []string{"javac", "-nowarn", "-Xlint:none", "-encoding", "UTF-8", "-d", dir, "-cp", filepath.Join(dir, "lib", "*")}
	return install.Run(ctx, dir, slices.Concat(command, flags, sources)...)
}

// java runs a class of a directory made by javac.
func java(ctx context.Context, dir string, args ...string) *exec.Cmd {
	all := append(slices.Clone(jvm), "-cp", dir+string(os.PathListSeparator)+filepath.Join(dir, "lib", "*"))
	program := filepath.Join(dir, ownJava)
	if _, err := os.Lstat(program); err != nil {
		program = "java"
	}
	return exec.CommandContext(ctx, program, append(all, args...)...)
}

// pythonHarness is a harness in python/.
func pythonHarness(script string) func(context.Context) (runner, error) {
	return func(ctx context.Context) (runner, error) {
		command, err := pythonClient(ctx, script)
		if err != nil {
			return nil, err
		}
		return harness(command), nil
	}
}

// pythonEnvironment returns a virtual environment with the Python clients.
func pythonEnvironment(ctx context.Context) (string, error) {
	return installed("python", func(dir string) error { return install.Venv(ctx, dir) }, nil, "python/requirements.txt")
}

// pythonClient returns a function that runs a script of python/ in that environment.
func pythonClient(ctx context.Context, script string) (func(context.Context, ...string) *exec.Cmd, error) {
	venv, err := pythonEnvironment(ctx)
	if err != nil {
		return nil, err
	}
	dir, err := installed("python-harness", func(string) error { return nil }, nil, "python")
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, args ...string) *exec.Cmd {
		return exec.CommandContext(ctx, filepath.Join(venv, "bin", "python"), append([]string{filepath.Join(dir, script)}, args...)...)
	}, nil
}

// nodeModules returns a directory with the files of js/ and their node_modules.
func nodeModules(ctx context.Context) (string, error) {
	return installed("js", func(dir string) error {
		return install.Run(ctx, dir, "npm", "ci", "--silent", "--no-audit", "--no-fund")
	}, nil, "js")
}

// nodeHarness is the harness in js/.
func nodeHarness(ctx context.Context) (runner, error) {
	dir, err := nodeModules(ctx)
	if err != nil {
		return nil, err
	}
	return harness(func(ctx context.Context, args ...string) *exec.Cmd {
		return exec.CommandContext(ctx, "node", append([]string{filepath.Join(dir, "harness.js")}, args...)...)
	}), nil
}

// goHarness is a program of the module in .ci/tools, which has the Go clients that Millrace's module does without.
func goHarness(name string) func(context.Context) (runner, error) {
	return func(ctx context.Context) (runner, error) {
		out, err := filepath.Abs(filepath.Join("build", "compat-"+name))
		if err != nil {
			return nil, err
		}
		if err := install.Run(ctx, filepath.Join(".ci", "tools"), "go", "build", "-o", out, "./compat/"+name); err != nil {
			return nil, err
		}
		return harness(func(ctx context.Context, args ...string) *exec.Cmd {
			return exec.CommandContext(ctx, out, args...)
		}), nil
	}
}
