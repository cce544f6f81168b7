package schemacmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"

	"millrace/cmd/millrace/internal/registryclient"
	"millrace/node/schemas"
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
	return slices.SortedFunc(maps.Values(c), func(a, b registryclient.Schema) int {
		return cmp.Or(cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Version, b.Version))
	})
}

// each calls fn for the items, several at a time, until one fails.
func each[T any](items []T, fn func(T) error) error {
	var next atomic.Int64
	var failed atomic.Pointer[error]
	var workers sync.WaitGroup
	for range min(registryclient.Parallel, len(items)) {
		workers.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(items)) && failed.Load() == nil; i = next.Add(1) - 1 {
				if err := fn(items[i]); err != nil {
					failed.CompareAndSwap(nil, &err)
				}
			}
		})
	}
	workers.Wait()
	if err := failed.Load(); err != nil {
		return *err
	}
	return nil
}

// unsupported reports whether a registry lacks a path, or what the path names.
func unsupported(err error) bool {
	return slices.Contains([]int{http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented}, registryclient.Status(err))
}

// pageSize is the most that Confluent's registry returns by default.
const pageSize = 1000

// readPages reads a list in every context. Registries cap a page, or ignore the paging, so it ends when a page has nothing new.
func readPages[T any, K comparable](ctx context.Context, r *registryclient.Client, path string, key func(T) K) (map[K]T, error) {
	var contexts []string
	if err := r.Get(ctx, "/contexts", &contexts); err != nil && !unsupported(err) {
		return nil, err
	}
	paths := []string{path}
	for _, name := range contexts {
		if name != schemas.DefaultContext {
			paths = append(paths, path+"&subjectPrefix="+url.QueryEscape(schemas.Qualify(name, "")))
		}
	}
	all := map[K]T{}
	for _, path := range paths {
		listed := map[K]T{}
		for before := -1; before < len(listed); {
			before = len(listed)
			var page []T
			if err := r.Get(ctx, fmt.Sprintf("%s&offset=%d&limit=%d", path, before, pageSize), &page); err != nil {
				return nil, err
			}
			for _, item := range page {
				listed[key(item)] = item
			}
		}
		maps.Copy(all, listed)
	}
	return all, nil
}

// readContents reads all versions, including the soft-deleted ones if deleted is set.
func readContents(ctx context.Context, r *registryclient.Client, deleted bool) (contents, error) {
	all, err := readPages(ctx, r, fmt.Sprintf("/schemas?deleted=%t", deleted), keyOf)
	if err == nil && deleted { // not every registry marks the deleted versions
		var live contents
		live, err = readPages(ctx, r, "/schemas?deleted=false", keyOf)
		for key, v := range all {
			_, isLive := live[key]
			v.Deleted = !isLive
			all[key] = v
		}
	}
	if unsupported(err) {
		all = contents{}
	} else if err != nil {
		return nil, err
	}
	missing, err := readPages(ctx, r, fmt.Sprintf("/subjects?deleted=%t", deleted), func(subject string) string { return subject })
	if err != nil {
		return nil, err
	}
	for key := range all {
		delete(missing, key.subject)
	}
	var mu sync.Mutex
	return all, each(slices.Collect(maps.Keys(missing)), func(subject string) error {
		versions, err := readSubject(ctx, r, subject, deleted)
		mu.Lock()
		defer mu.Unlock()
		for _, v := range versions {
			all[keyOf(v)] = v
		}
		return err
	})
}

// readLatest returns the latest version of each subject. It is soft-deleted only if all are.
func readLatest(ctx context.Context, r *registryclient.Client, deleted bool) (latest []registryclient.Schema, _ error) {
	all, err := readContents(ctx, r, deleted)
	for _, v := range all.sorted() {
		if last := len(latest) - 1; last < 0 || latest[last].Subject != v.Subject {
			latest = append(latest, v)
		} else if !v.Deleted || latest[last].Deleted {
			latest[last] = v
		}
	}
	return latest, err
}

func readNumbers(ctx context.Context, r *registryclient.Client, subject string, deleted bool) (numbers []int32, err error) {
	err = r.Get(ctx, fmt.Sprintf("/subjects/%s/versions?deleted=%t", registryclient.Segment(subject), deleted), &numbers)
	slices.Sort(numbers)
	return numbers, err
}

// readSubject returns the versions of a subject, in ascending order.
func readSubject(ctx context.Context, r *registryclient.Client, subject string, deleted bool) (versions []registryclient.Schema, _ error) {
	live, err := readNumbers(ctx, r, subject, false)
	numbers := live
	if deleted && (err == nil || registryclient.NotFound(err)) {
		numbers, err = readNumbers(ctx, r, subject, true)
	}
	if err != nil {
		return nil, err
	}
	for _, n := range numbers {
		v, err := r.Version(ctx, subject, n)
		if err != nil {
			return nil, err
		}
		v.Deleted = !slices.Contains(live, n)
		versions = append(versions, v)
	}
	return versions, nil
}
