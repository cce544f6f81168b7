// Package sections implements the extensible encoding that formats use since feature level 2.
//
// A format is a list of sections in ascending tag order:
//
//	tag u | length u | bytes
//
// A release adds a tag instead of a new format version. A reader rejects an unknown odd tag, because the rest
// would be wrong without that section, and skips an unknown even tag. Tags are never reused. Empty sections
// are omitted.
package sections
