package console

import (
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// pageRows limits the rows of a page: rendering takes about 15 µs a row.
const pageRows = 100

// listing is the state of a table, from the parameters q, sort and page. A sort key with a leading "-" is descending.
type listing struct {
	// Noun names the rows, in the plural.
	Noun   string `json:"-"`
	Search string `json:"search,omitempty"`
	Sort   string `json:"sort,omitempty"`
	Page   int    `json:"page"`
	Pages  int    `json:"pages"`
	// Total counts all rows, Matches those that match the search.
	Total   int `json:"total"`
	Matches int `json:"matches"`
	// Partial is set if the user's ACLs may hide further rows.
	Partial bool `json:"partial,omitempty"`
	// Unknown is why rows may be missing because of a failure, or empty.
	Unknown string `json:"unknown,omitempty"`

	path  string
	query url.Values
}

// orders are the ways to sort a table, by key.
type orders[T any] map[string]func(a, b T) int

// paginate returns the rows to show. The search looks for each of its words in searched(row), ignoring case. Rows keep their order
// unless the request selects one of by. It may reorder and overwrite rows.
func paginate[T any](q *request, noun string, rows []T, searched func(T) string, by orders[T]) ([]T, *listing) {
	l := &listing{Noun: noun, Search: strings.TrimSpace(q.query.Get("q")), Total: len(rows), path: q.r.URL.EscapedPath(), query: q.query}
	if words := strings.Fields(strings.ToLower(l.Search)); len(words) > 0 && searched != nil {
		words = slices.Compact(slices.Sorted(slices.Values(words)))
		rows = slices.DeleteFunc(rows, func(row T) bool {
			s := strings.ToLower(searched(row))
			return slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(s, word) })
		})
	}
	key, descending := strings.CutPrefix(q.query.Get("sort"), "-")
	if compare := by[key]; compare != nil {
		l.Sort = q.query.Get("sort")
		slices.SortStableFunc(rows, func(a, b T) int {
			if descending {
				return compare(b, a)
			}
			return compare(a, b)
		})
	}
	l.Matches, l.Pages = len(rows), max((len(rows)+pageRows-1)/pageRows, 1)
	asked, _ := strconv.Atoi(q.query.Get("page"))
	l.Page = min(max(asked, 1), l.Pages)
	return append([]T{}, rows[l.First()-1:l.Last()]...), l
}

// sortKey returns the key of the order that the request selects.
func (q *request) sortKey() string { return strings.TrimPrefix(q.query.Get("sort"), "-") }

// First is the number of the page's first row, from 1.
func (l *listing) First() int { return (l.Page-1)*pageRows + 1 }

// Last is the number of the page's last row.
func (l *listing) Last() int { return min(l.Page*pageRows, l.Matches) }

// Range says which rows the page has, as in "1–100 of 250 topics".
func (l *listing) Range() string {
	rows, matching := count(int64(l.Matches), strings.TrimSuffix(l.Noun, "s")), " that match"
	rows = number(int64(l.First())) + "–" + number(int64(l.Last())) + " of " + rows
	switch l.Matches {
	case l.Total:
		return rows
	case 1:
		matching = " that matches"
	}
	return rows + matching
}

// With returns the address of the first page with one parameter changed. An empty value removes it.
func (l *listing) With(name, value string) string {
	query := maps.Clone(l.query)
	query.Del("page")
	query.Del(name)
	if value != "" {
		query.Set(name, value)
	}
	if len(query) == 0 {
		return l.path
	}
	return l.path + "?" + query.Encode()
}

// Step returns the address of the page that is so many pages away.
func (l *listing) Step(pages int) string { return l.With("page", strconv.Itoa(l.Page+pages)) }

// Kept returns the parameters that a new search keeps.
func (l *listing) Kept() url.Values {
	query := maps.Clone(l.query)
	query.Del("page")
	query.Del("q")
	return query
}

// column is the header of a sortable column.
type column struct {
	Label, URL, Class string
	// Order is the value of aria-sort, or empty.
	Order string
}

// Column returns a header for the template "th". A column with the class "num" sorts the largest first.
func (l *listing) Column(key, label, class string) column {
	c, next := column{Label: label, Class: class}, key
	switch {
	case l.Sort == key:
		c.Order, next = "ascending", "-"+key
	case l.Sort == "-"+key:
		c.Order = "descending"
	case strings.Contains(class, "num"):
		next = "-" + key
	}
	c.URL = l.With("sort", next)
	return c
}
