// Package release holds the version and build information of the binary, the packages and the container image.
package release
