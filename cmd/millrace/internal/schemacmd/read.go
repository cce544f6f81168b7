package schemacmd

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"millrace/cmd/millrace/internal/registryclient"
)

// versionKey names a version of a subject.
type versionKey struct {
	subject string
	version int32
}

func keyOf(v registryclient.Schema) versionKey { return versionKey{v.Subject, v.Version} }

func (k versionKey) String() string {
	return fmt.Sprintf("version %d of subject %s", k.version, k.subject)
}

// contents are the versions of a registry.
type contents map[versionKey]registryclient.Schema

// Version implements registryclient.Versions for numbered versions.
func (c contents) Version(_ context.Context, subject string, version int32) (registryclient.Schema, error) {
	v, ok := c[versionKey{subject, version}]
	if !ok {
		return v, fmt.Errorf("%v does not exist", versionKey{subject, version})
	}
	return v, nil
}

func (c contents) sorted() []registryclient.Schema {
	return slices.SortedFunc(maps.Values(c), registryclient.CompareVersions)
}

// readContents reads all versions, including the soft-deleted ones if deleted is set.
func readContents(ctx context.Context, r *registryclient.Client, deleted bool) (contents, error) {
	versions, err := r.AllVersions(ctx, deleted)
	all := contents{}
	for _, v := range versions {
		all[keyOf(v)] = v
	}
	return all, err
}

// readLatest returns the latest version of each subject. It is soft-deleted only if all are.
func readLatest(ctx context.Context, r *registryclient.Client, deleted bool) (latest []registryclient.Schema, _ error) {
	all, err := r.AllVersions(ctx, deleted)
	for _, v := range all {
		if last := len(latest) - 1; last < 0 || latest[last].Subject != v.Subject {
			latest = append(latest, v)
		} else if !v.Deleted || latest[last].Deleted {
			latest[last] = v
		}
	}
	return latest, err
}
