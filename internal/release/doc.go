// Package release holds the version number of the binary, the packages and the container image.
package release
