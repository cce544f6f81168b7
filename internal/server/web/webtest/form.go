package webtest

import (
	"bytes"
	"cmp"
	"html"
	"io"
	"maps"
	"mime/multipart"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// Form is a form of the console, as a browser without script sends it.
type Form struct {
	// Values has the page's defaults. That of a file field is the file's content.
	Values url.Values
	// Client sends the form. It is the one that has got the page.
	Client Client

	path      string
	multipart bool
	files     []string
	buttons   []button
}

type button struct{ label, name, value string }

var (
	formElement = regexp.MustCompile(`(?s)<main.*?<form([^>]* method="post"[^>]*)>(.*?)</form>`)
	control     = regexp.MustCompile(`(?s)<input([^>]*)>|` +
		`<(textarea|select|button)([^>]*)>\n?(.*?)</(?:textarea|select|button)>`)
	optionTag = regexp.MustCompile(`<option([^>]*)>`)
	attribute = regexp.MustCompile(`([\w-]+)(?:="([^"]*)")?`)
)

func attributes(tag string) url.Values {
	all := url.Values{}
	for _, m := range attribute.FindAllStringSubmatch(tag, -1) {
		all.Set(m[1], html.UnescapeString(m[2]))
	}
	return all
}

// Form gets a page, and returns its form.
func (k Client) Form(path string) Form {
	k.cluster.t.Helper()
	return k.Get(path).Want(http.StatusOK).Form()
}

// Form returns the page's first form that is posted.
func (r Response) Form() Form {
	r.t.Helper()
	m := formElement.FindStringSubmatch(r.Body)
	if m == nil {
		r.t.Fatalf("%s: got %d %.2000s\nwant a form", r.request, r.Status, r.Body)
	}
	_, path, _ := strings.Cut(r.request, " ")
	own := attributes(m[1])
	f := Form{Values: url.Values{}, Client: r.client, path: cmp.Or(own.Get("action"), path),
		multipart: own.Has("enctype")}
	for _, c := range control.FindAllStringSubmatch(m[2], -1) {
		f.add(c[2], attributes(c[1]+c[3]), c[4])
	}
	return f
}

func (f *Form) add(element string, a url.Values, content string) {
	name, kind := a.Get("name"), a.Get("type")
	switch {
	case element == "button":
		f.buttons = append(f.buttons, button{html.UnescapeString(content), name, a.Get("value")})
	case element == "textarea":
		f.Values.Set(name, html.UnescapeString(content))
	case element == "select":
		for i, tag := range optionTag.FindAllStringSubmatch(content, -1) {
			if o := attributes(tag[1]); i == 0 || o.Has("selected") {
				f.Values.Set(name, o.Get("value"))
			}
		}
	case kind == "file":
		f.files = append(f.files, name)
	case kind != "checkbox" && kind != "radio":
		f.Values.Set(name, a.Get("value"))
	case a.Has("checked") && kind == "checkbox":
		f.Values.Set(name, "on")
	case a.Has("checked"):
		f.Values.Set(name, a.Get("value"))
	}
}

// With returns the form with other values, given as pairs of a name and a value.
func (f Form) With(pairs ...string) Form {
	f.Values = maps.Clone(f.Values)
	for pair := range slices.Chunk(pairs, 2) {
		f.Values.Set(pair[0], pair[1])
	}
	return f
}

// Submit fills in values as With does, and presses the last button, which in a preview is the one that applies it.
func (f Form) Submit(pairs ...string) Response {
	f.Client.cluster.t.Helper()
	return f.With(pairs...).Press(f.buttons[len(f.buttons)-1].label)
}

// Press sends the form by the button with a label.
func (f Form) Press(label string) Response {
	t := f.Client.cluster.t
	t.Helper()
	i := slices.IndexFunc(f.buttons, func(b button) bool { return b.label == label })
	if i < 0 {
		t.Fatalf("%s: got the buttons %v, want %q", f.path, f.buttons, label)
	}
	if b := f.buttons[i]; b.name != "" {
		f = f.With(b.name, b.value)
	}
	body, contentType := f.Encode()
	return f.Client.Do(http.MethodPost, f.path, body, "Content-Type", contentType)
}

// Encode returns the body of a submission. Like a browser's, a multipart one has another boundary each time.
func (f Form) Encode() (body, contentType string) {
	if !f.multipart {
		return f.Values.Encode(), "application/x-www-form-urlencoded"
	}
	var b bytes.Buffer
	w := multipart.NewWriter(&b)
	for name, values := range f.Values {
		create := w.CreateFormField
		if slices.Contains(f.files, name) {
			create = func(name string) (io.Writer, error) { return w.CreateFormFile(name, "upload") }
		}
		part, err := create(name)
		f.Client.cluster.check("encode a form", err)
		io.WriteString(part, values[0])
	}
	f.Client.cluster.check("encode a form", w.Close())
	return b.String(), w.FormDataContentType()
}
