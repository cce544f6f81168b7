package registryclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"millrace/internal/system/parallel"
	"millrace/node/schemas"
)

// Unsupported reports whether a registry lacks a path, or what the path names.
func Unsupported(err error) bool {
	statuses := []int{http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented}
	return slices.Contains(statuses, Status(err))
}

// pageSize is the most that Confluent's registry returns by default.
const pageSize = 1000

// maxOverlap is the most items that a page repeats.
const maxOverlap = pageSize / 10

// listAttempts is how often a list is begun before readPages gives up.
const listAttempts = 5

var errListChanged = errors.New("the registry's list changed too fast to be read; try again")

// readPages reads a list in every context.
func readPages[T any, K comparable](ctx context.Context, c *Client, path string, key func(T) K) (map[K]T, error) {
	var contexts []string
	if err := c.Get(ctx, "/contexts", &contexts); err != nil && !Unsupported(err) {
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
		listed, err := readList(ctx, c, path, key)
		for attempt := 1; attempt < listAttempts && errors.Is(err, errListChanged); attempt++ {
			listed, err = readList(ctx, c, path, key)
		}
		if err != nil {
			return nil, err
		}
		maps.Copy(all, listed)
	}
	return all, nil
}

// readList reads the pages of one list. A deletion moves the later items forward, so pages overlap, and one that
// shares no item with the earlier ones may follow a gap: errListChanged. Registries cap a page, or ignore the paging,
// so the list ends when two pages end with the same item.
func readList[T any, K comparable](ctx context.Context, c *Client, path string, key func(T) K) (map[K]T, error) {
	listed := map[K]T{}
	isListed := func(item T) bool {
		_, ok := listed[key(item)]
		return ok
	}
	var last K
	for offset, overlap := 0, 0; ; {
		var page []T
		if err := c.Get(ctx, fmt.Sprintf("%s&offset=%d&limit=%d", path, offset, pageSize), &page); err != nil {
			return nil, err
		}
		if overlap > 0 && !slices.ContainsFunc(page, isListed) {
			return nil, errListChanged
		}
		for _, item := range page {
			listed[key(item)] = item
		}
		if len(page) == 0 || (offset > 0 && key(page[len(page)-1]) == last) {
			return listed, nil
		}
		last = key(page[len(page)-1])
		overlap = min(len(page)/2, maxOverlap)
		offset += len(page) - overlap
	}
}

// CompareVersions orders versions by subject and number.
func CompareVersions(a, b Schema) int {
	return cmp.Or(cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Version, b.Version))
}

// AllVersions reads the versions of all subjects in the order of CompareVersions, including the soft-deleted ones if
// deleted is set. It asks for each subject only if the list of schemas lacks it.
func (c *Client) AllVersions(ctx context.Context, deleted bool) ([]Schema, error) {
	all, err := c.listVersions(ctx, deleted)
	if err != nil && !Unsupported(err) {
		return nil, err
	}
	itself := func(subject string) string { return subject }
	missing, err := readPages(ctx, c, fmt.Sprintf("/subjects?deleted=%t", deleted), itself)
	if err != nil {
		return nil, err
	}
	for _, v := range all {
		delete(missing, v.Subject)
	}
	others, err := parallel.Map(slices.Sorted(maps.Keys(missing)), func(subject string) ([]Schema, error) {
		return c.SubjectVersions(ctx, subject, deleted)
	})
	if err != nil {
		return nil, err
	}
	all = append(all, slices.Concat(others...)...)
	slices.SortFunc(all, CompareVersions)
	return all, nil
}

// listVersions reads the list of schemas, which not every registry has.
func (c *Client) listVersions(ctx context.Context, deleted bool) (all []Schema, _ error) {
	type key struct {
		subject string
		version int32
	}
	keyOf := func(v Schema) key { return key{v.Subject, v.Version} }
	listed, err := readPages(ctx, c, fmt.Sprintf("/schemas?deleted=%t", deleted), keyOf)
	live := listed
	if err == nil && deleted { // not every registry marks the deleted versions
		live, err = readPages(ctx, c, "/schemas?deleted=false", keyOf)
	}
	if err != nil {
		return nil, err
	}
	for k, v := range listed {
		if deleted {
			_, isLive := live[k]
			v.Deleted = !isLive
		}
		all = append(all, v)
	}
	return all, nil
}

// Numbers returns the numbers of a subject's versions, in ascending order.
func (c *Client) Numbers(ctx context.Context, subject string, deleted bool) (numbers []int32, err error) {
	err = c.Get(ctx, fmt.Sprintf("/subjects/%s/versions?deleted=%t", Segment(subject), deleted), &numbers)
	slices.Sort(numbers)
	return numbers, err
}

// SubjectVersions returns the versions of a subject, in ascending order.
func (c *Client) SubjectVersions(ctx context.Context, subject string, deleted bool) (versions []Schema, _ error) {
	live, err := c.Numbers(ctx, subject, false)
	numbers := live
	if deleted && (err == nil || NotFound(err)) {
		numbers, err = c.Numbers(ctx, subject, true)
	}
	if err != nil {
		return nil, err
	}
	for _, n := range numbers {
		v, err := c.Version(ctx, subject, n)
		if err != nil {
			return nil, err
		}
		v.Deleted = !slices.Contains(live, n)
		versions = append(versions, v)
	}
	return versions, nil
}
