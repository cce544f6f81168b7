// Package dirorigin tells a directory from a file-by-file copy of it. A marker file contains its own creation time,
// which no copy can preserve. Copies of a whole volume are not detected, and neither is any copy outside Linux or on a
// file system without creation times.
package dirorigin
