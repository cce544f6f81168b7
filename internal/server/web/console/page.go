package console

import (
	"bytes"
	"cmp"
	"encoding/json"
	"html/template"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"millrace/internal/base/human"
	"millrace/internal/base/release"
)

// page is a handler's result.
type page struct {
	// Template is the file in templates/, without its extension, and Data what it shows.
	Template string
	Data     any
	// Status is the HTTP status; 0 means 200.
	Status int

	// Section is the label of the current navigation entry.
	Section string
	Title   string
	// Summary is a sentence below the title.
	Summary string
	// Crumbs lead to the pages above this one.
	Crumbs  []anchor
	Badges  []badge
	Actions []anchor
	Tabs    []anchor
	// Tab is the label of the current tab.
	Tab string

	// Space, if not nil, is shown above the content. JSON has it as "space", unless it is empty.
	Space *spaceReport

	// Refresh is the number of seconds after which the script reloads the elements that have an id and data-live. 0 means never.
	Refresh int
	// Assets are further scripts and style sheets, by their names in assets/.
	Assets []string
}

// anchor is a link. As an action it is a button, whose Style is "", "primary" or "danger".
type anchor struct{ Label, URL, Style string }

// badge shows a state in words. Tone is "", "good", "warn", "bad" or "info".
type badge struct{ Label, Tone string }

// refreshSeconds is the usual page.Refresh.
const refreshSeconds = 5

// frame is the data of layout.html.
type frame struct {
	*page
	// Sections is empty for a visitor who has not been authenticated.
	Sections []section
	// User is empty on a cluster without authentication.
	User     string
	Broker   int32
	Version  string
	ReadOnly bool
	// Posted means that the page is the response to a form.
	Posted bool
	// Notice and Warning are about the change that has led to the page.
	Notice, Warning string
	// At is when the request arrived. The page's data is no older.
	At time.Time
}

func (q *request) render(p *page) {
	var body bytes.Buffer
	var err error
	contentType := "text/html; charset=utf-8"
	if q.wantsJSON() {
		contentType, err = "application/json", p.encodeJSON(&body)
	} else {
		err = execute(&body, p.Template, "layout", q.frame(p))
	}
	if err != nil {
		q.server.Log().Error("failed to render a console page", "page", p.Template, "error", err)
		http.Error(q.w, "The page could not be rendered. The broker's log has the cause.", http.StatusInternalServerError)
		return
	}
	q.w.Header().Set("Content-Type", contentType)
	q.w.WriteHeader(cmp.Or(p.Status, http.StatusOK))
	// Escaping the whole page covers a template that forgets to.
	io.WriteString(q.w, human.Escape(q.publicLinks(body.String()), "\t\r\n"))
}

func (p *page) encodeJSON(w io.Writer) error {
	if p.Space == nil || len(p.Space.Namespaces) == 0 {
		return json.NewEncoder(w).Encode(p.Data)
	}
	data, err := json.Marshal(p.Data)
	if err != nil {
		return err
	}
	members := map[string]json.RawMessage{}
	if err := json.Unmarshal(data, &members); err != nil {
		return err
	}
	if members["space"], err = json.Marshal(p.Space); err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(members)
}

func (q *request) frame(p *page) frame {
	f := frame{page: p, ReadOnly: q.ReadOnly, Posted: q.posted(), At: q.arrived.UTC()}
	if q.user == nil {
		return f
	}
	f.Sections, f.Broker, f.Version = sections(), q.server.Broker().NodeID(), release.Version
	f.Notice, f.Warning, _ = strings.Cut(q.takeNotice(), "\n")
	if q.server.Secured() {
		f.User = strings.TrimPrefix(q.user.Who().User(), "User:")
	}
	return f
}

// parsed caches a *template.Template for each page that has been shown.
var parsed sync.Map

// execute renders one template of templates/FILE.html. A stream uses it for fragments.
func execute(w io.Writer, file, name string, data any) error {
	t, ok := parsed.Load(file)
	if !ok {
		fresh, err := parse(file)
		if err != nil {
			return err
		}
		t, _ = parsed.LoadOrStore(file, fresh)
	}
	return t.(*template.Template).ExecuteTemplate(w, name, data)
}

func parse(file string) (*template.Template, error) {
	return template.New(file).Funcs(functions()).ParseFS(files, "templates/layout.html", "templates/components.html", "templates/"+file+".html")
}
