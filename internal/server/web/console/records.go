package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/browse"
	"millrace/internal/client/filter"
	"millrace/node/access"
)

func recordRoutes() []route {
	return slices.Concat(
		[]route{
			{pattern: "GET topics/{topic}/records", handler: orDeleted(listRecords)},
			{pattern: "GET topics/{topic}/records/stream", handler: withAdmin(streamRecords), stream: true},
			{pattern: "GET topics/{topic}/records/export", handler: withAdmin(exportRecords), stream: true},
			{pattern: "GET topics/{topic}/records/{partition}/{offset}", handler: withAdmin(showRecord)},
			{pattern: "GET topics/{topic}/records/{partition}/{offset}/{part}", handler: withAdmin(downloadRecord)},
			{pattern: "GET topics/{topic}/explain", handler: withAdmin(explainOffset)},
		},
		formRoutes("topics/{topic}/produce", withAdmin(produceRecord)),
		formRoutes("topics/{topic}/upload", withAdmin(produceFile)),
	)
}

// recordAssets are the Assets of the pages about records.
func recordAssets() []string { return []string{"records.css", "records.js"} }

const (
	// firstLook is how long a page searches before it is sent. Its script then continues the search.
	firstLook = 200 * time.Millisecond
	// pageSearch is the time for a search that no script will continue. It is below pageTimeout.
	pageSearch = 10 * time.Second
)

// readQuery is fromQuery for values whose spaces matter, such as keys. It also checks the options.
func (q *request) readQuery(f *form) {
	for _, in := range f.Fields {
		if q.query.Has(in.Name) {
			in.Value = q.query.Get(in.Name)
		}
		if in.Options != nil && !slices.ContainsFunc(in.Options, func(o option) bool { return o.Value == in.Value }) {
			in.Error = "Choose one of the options."
		}
	}
}

func searchForm() *form {
	formats := formatFields()
	return &form{Fields: []*field{
		{Name: "from", Label: "Show", Type: "select", Value: string(browse.Newest), Options: []option{
			{string(browse.Newest), "Newest first"}, {string(browse.Oldest), "Oldest first"}, {string(browse.AtOffset), "From an offset"},
			{string(browse.AtTime), "From a time"}, {string(browse.End), "Live"},
		}},
		{Name: "offset", Label: "Offset", Placeholder: "0"},
		{Name: "time", Label: "Time (UTC) or age", Placeholder: "2026-01-31 14:00 or 15m"},
		{Name: "partition", Label: "Partition", Type: "number", Placeholder: "All"},
		{Name: "key", Label: "Key", Placeholder: "Any"},
		{Name: "filter", Label: "Filter", Placeholder: `value.total > 100 && key.startsWith("eu-")`},
		formats[0],
		{Name: "hexkey", Label: "The key is given in hex", Type: "checkbox"},
		{Name: "committed", Label: "Hide aborted and open transactions", Type: "checkbox"},
		{Name: "contains", Label: "Contains", Placeholder: "A word or phrase"},
		formats[1], formats[2],
	}}
}

// recordSearch is a search as the address describes it.
type recordSearch struct {
	browse.Query
	form *form
	// wordInFilter means that the filter is no expression, and is searched for as text.
	wordInFilter bool
}

// parseSearch reads the address. The result is usable if its form is valid.
func (q *request) parseSearch(t *admin.Topic) recordSearch {
	f := searchForm()
	q.readQuery(f)
	s := recordSearch{form: f,
		Topic: t.Name, Start: browse.Start(f.value("from")), Formats: q.readFormats(f, t.Name), Committed: f.value("committed") != ""}
	var err error
	check := func(name string) {
		if err != nil {
			f.Field(name).Error = err.Error()
		}
	}
	switch s.Start {
	case browse.AtOffset:
		s.Offset = f.integer("offset", 0, math.MaxInt64, 0)
	case browse.AtTime:
		s.Time, err = human.ParseTime(strings.TrimSpace(f.value("time")), time.Now())
		check("time")
	}
	s.ExactKey = f.value("hexkey") != ""
	s.Key, err = parseKey(f.value("key"), s.ExactKey, s.Formats.Key)
	check("key")
	if p := f.integer("partition", 0, int64(len(t.Partitions)-1), -1); p >= 0 {
		s.Partitions = []int32{int32(p)}
	}
	s.parseConditions()
	s.Highlights = highlights(s.Phrase, f.value("filter"))
	if q.query.Has("cursor") {
		s.Cursor, err = browse.ParseCursor(q.query.Get("cursor"))
		f.succeeded(err)
	}
	return s
}

// parseConditions reads the phrase and the filter. Plain words in the filter's field are a phrase, and the page says so.
func (s *recordSearch) parseConditions() {
	phrase, expression := s.form.Field("contains"), s.form.Field("filter")
	var err error
	if strings.TrimSpace(expression.Value) != "" {
		s.Filter, err = filter.Compile(expression.Value)
	}
	switch {
	case err == nil:
	case browse.LooksLikeFilter(expression.Value):
		expression.Error = err.Error() + ". To find this as text, use “Contains”."
	case strings.TrimSpace(phrase.Value) != "":
		expression.Error = "This is not an expression. Words belong under “Contains”, which takes one phrase."
	default:
		phrase, s.wordInFilter = expression, true
	}
	if words := strings.TrimSpace(phrase.Value); words != "" {
		s.Phrase, err = browse.ParsePhrase(words)
		if err != nil {
			phrase.Error = err.Error()
		}
	}
}

// soughtString matches a string that a filter looks for, unless it has escapes.
var soughtString = regexp.MustCompile(`(?:contains\(|==)\s*"([^"\\]+)"`)

// highlights returns the words to show in each match: the phrase, or else the first strings of the filter.
func highlights(phrase *browse.Phrase, expression string) (all []*browse.Phrase) {
	if phrase != nil {
		return []*browse.Phrase{phrase}
	}
	const maxStrings = 4
	for _, found := range soughtString.FindAllStringSubmatch(expression, maxStrings) {
		if p, err := browse.ParsePhrase(found[1]); err == nil {
			all = append(all, p)
		}
	}
	return all
}

// address returns the query string of the search, with one more parameter.
func (s *recordSearch) address(name, value string) string {
	v := url.Values{name: {value}}
	for _, in := range s.form.Fields {
		if in.Value != "" && in.Name != name {
			v.Set(in.Name, in.Value)
		}
	}
	if s.Start == browse.AtTime { // an age would mean a later time when the search continues
		v.Set("time", s.Time.UTC().Format("2006-01-02T15:04:05.000Z"))
	}
	return "?" + v.Encode()
}

// budget ends a search at the next full page, so that the script completes the page that the server has begun.
func (s *recordSearch) budget() browse.Budget {
	b := browse.DefaultBudget()
	if s.Cursor != nil && s.Start != browse.End {
		b.Matches -= int(s.Cursor.Matched % int64(b.Matches))
	}
	return b
}

// openSearch starts a search with a client of its own, since large responses would delay the user's other pages.
func (q *request) openSearch(
	ctx context.Context, s recordSearch, slots browse.Slots,
) (_ *browse.Search, end func(), _ error) {
	if err := q.checkQuota(); err != nil {
		return nil, nil, err
	}
	client, err := q.user.NewKafka()
	if err != nil {
		return nil, nil, err
	}
	search, err := browse.Open(ctx, client, q.schemas.Decoder(q.user), slots, s.Query)
	if err != nil {
		client.Close()
		return nil, nil, err
	}
	return search, client.Close, nil
}

func (q *request) checkQuota() error {
	seconds := q.user.Throttled()
	if seconds == 0 {
		return nil
	}
	q.w.Header().Set("Retry-After", fmt.Sprint(seconds))
	return &problem{http.StatusTooManyRequests, "your quota is exceeded", "try again in " + count(int64(seconds), "second")}
}

func searchProblem(err error) *problem {
	if errors.Is(err, browse.ErrBusy) {
		return &problem{http.StatusTooManyRequests, err.Error(), "continue in a moment"}
	}
	return explain(err)
}

// recordList is the data of records.html.
type recordList struct {
	Topic   string         `json:"topic"`
	Records []browse.Match `json:"records"`
	searchProgress
	Form *form `json:"form"`
	// Formats is the query string of the links to single records.
	Formats string `json:"-"`
	// Export is the query string of the download.
	Export string `json:"-"`
	// ExportNotice says where open transactions end the download.
	ExportNotice string `json:"exportNotice,omitempty"`

	// Merged means that the rows are from several partitions.
	Merged bool `json:"-"`

	Live, Selective, MayProduce bool `json:"-"`
	// Continue makes the script go on with the search.
	Continue bool `json:"-"`
}

// recordsPage is topicPage for a user who may read the topic.
func recordsPage(q *request, k admin.Client) (*page, *admin.Topic, error) {
	p, t, err := topicPage(q, k, "Records")
	if err != nil {
		return nil, nil, err
	}
	return p, t, q.require(access.Read, access.Topic, t.Name)
}

func listRecords(q *request, k admin.Client) (*page, error) {
	p, t, err := recordsPage(q, k)
	if err != nil {
		return nil, err
	}
	s := q.parseSearch(t)
	list := &recordList{Topic: t.Name, Records: []browse.Match{}, Form: s.form, Live: s.Start == browse.End, Selective: s.Selective(), MayProduce: q.mayProduce(t)}
	list.Merged = s.Partitions == nil && len(t.Partitions) > 1
	list.Formats, list.Export = formatQuery(s.Formats), s.address("from", string(s.Start))
	if s.form.valid() {
		if err := q.fillList(list, s); err != nil {
			s.form.fail(searchProblem(err))
			list.NoExport = true
		}
		q.letterStates(k, t.Name)(q.ctx, list.Records)
	}
	p.Template, p.Data, p.Status, p.Assets = "records", list, s.form.status(), recordAssets()
	return p, nil
}

func (q *request) fillList(list *recordList, s recordSearch) error {
	search, end, err := q.openSearch(q.ctx, s, q.searches)
	if err != nil {
		return err
	}
	defer end()
	b := s.budget()
	b.Time = pageSearch
	if s.Selective() && s.Cursor == nil && !q.wantsJSON() {
		b.Time, list.Continue = firstLook, true
	}
	list.searchProgress = s.progress(search.Progress())
	add := func(u browse.Update) error {
		list.Records, list.searchProgress = append(list.Records, u.Matches...), s.progress(u)
		return nil
	}
	if list.Live {
		enough := errors.New("a page has one update")
		if err = search.Follow(q.ctx, b, func(u browse.Update) error {
			add(u)
			return enough
		}); err == enough {
			err = nil
		}
	} else {
		list.ExportNotice = exportNotice(q.ctx, search)
		err = search.Run(q.ctx, b, add)
	}
	if list.State == browse.Running && err != nil {
		list.State = browse.Spent // which offers to continue
	}
	list.Continue = err == nil && (list.Live || (list.Continue && list.State == browse.Spent))
	return err
}

// beginSearchStream authorizes and parses the search of a long response, and counts that against the limits for
// streams.
func (q *request) beginSearchStream(k admin.Client) (s recordSearch, end func(), _ error) {
	_, t, err := recordsPage(q, k)
	if err != nil {
		return s, nil, err
	}
	s = q.parseSearch(t)
	if !s.form.valid() {
		return s, nil, &problem{http.StatusBadRequest, "the search is not valid", "start it again"}
	}
	if end, err = q.server.BeginStream(q.user); err != nil {
		return s, nil, &problem{Status: http.StatusTooManyRequests, Message: err.Error()}
	}
	return s, end, nil
}

// streamRecords continues a search for the script, as lines of JSON with rendered rows.
func streamRecords(q *request, k admin.Client) (*page, error) {
	stream := q.ctx
	opening, cancel := context.WithTimeout(stream, pageTimeout)
	defer cancel()
	q.ctx = opening
	s, endStream, err := q.beginSearchStream(k)
	if err != nil {
		return nil, err
	}
	defer endStream()
	search, end, err := q.openSearch(opening, s, q.searches)
	if err != nil {
		return nil, err
	}
	defer end()
	q.w.Header().Set("Content-Type", "application/x-ndjson")
	q.w.Header().Set("X-Accel-Buffering", "no")
	out, run := json.NewEncoder(q.w), search.Run
	if s.Start == browse.End {
		run = search.Follow
	}
	addStates := q.letterStates(k, s.Topic)
	err = run(stream, s.budget(), func(u browse.Update) error {
		addStates(stream, u.Matches)
		var rows strings.Builder
		if err := execute(&rows, "records", "record-rows", recordList{Topic: s.Topic, Records: u.Matches, Formats: formatQuery(s.Formats)}); err != nil {
			return err
		}
		if err := out.Encode(struct {
			searchProgress
			Rows string `json:"rows"`
		}{s.progress(u), q.publicLinks(rows.String())}); err != nil {
			return err
		}
		return http.NewResponseController(q.w).Flush()
	})
	if err != nil && stream.Err() == nil {
		out.Encode(searchProblem(err)) // if this fails too, the client has gone
	}
	return nil, nil
}
