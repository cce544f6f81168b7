// Command dist makes what is released, into build/dist: archives for Linux, macOS and Windows, packages for Debian's and Red
// Hat's families, container images, and SHA256SUMS. The same commit gives the same bytes.
//
// main.go says what is made. Binaries are those of `make build`; manual pages and completions are written by the commands
// themselves (cmd/millrace/manual.go). archive.go writes tar.gz and zip, image.go an OCI image without any daemon;
// nfpm.yaml, read by the tool in .ci/packages, describes deb and rpm, whose scripts lie in files. licences.go collects the licences
// that the binary carries.
//
// With --binary and --version only a deb of that binary is made: the test of upgrades needs one of an older release.
package main
