// Command dist builds the release artifacts in build/dist: archives for Linux, macOS and Windows,
// deb and rpm packages, container images, and SHA256SUMS. The output is reproducible: the same
// commit gives the same bytes.
//
// Binaries are built as by `make build`. Man pages and shell completions are generated from the
// command definitions. Archives and packages include the manual (docs/).
//
//	main.go      the list of platforms, and staging for the packages
//	archive.go   tar.gz and zip, and the list of shipped documents
//	image.go     an OCI image, written without a container daemon
//	licences.go  the licences of the modules in the binary
//	nfpm.yaml    the deb and the rpm, built by the nfpm in .ci/packages; their scripts are in files/
//
// With --binary and --version, dist builds only a deb of the given binary. The package upgrade test
// uses this to package an older release.
package main
