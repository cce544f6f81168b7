package console

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
	"millrace/node/access"
	"millrace/node/config"
)

type configRow struct {
	admin.Config
	Shown, Readable string `json:"-"`
	Origin          badge  `json:"-"`
	// Edit is the address of the form, if the user may change the config.
	Edit string `json:"-"`
}

func newConfigRow(c admin.Config) configRow {
	row := configRow{Config: c, Shown: c.DisplayValue(), Origin: badge{Label: admin.DescribeSource(&c)}}
	row.Origin.Label, _, _ = strings.Cut(row.Origin.Label, ",")
	if c.Source != config.DefaultSource.String() {
		row.Origin.Tone = "info"
	}
	switch n, err := strconv.ParseInt(row.Shown, 10, 64); {
	case err != nil || n < 1000:
	case n > 1<<62:
		row.Readable = "no limit"
	case strings.HasSuffix(c.Name, ".ms"):
		row.Readable = duration(float64(n) / 1000)
	case strings.HasSuffix(c.Name, ".bytes"):
		row.Readable = byteSize(float64(n))
	}
	return row
}

// showConfigs lists a resource's configs, those that are not at their default first. edit is the path below which they have forms.
func showConfigs(q *request, k admin.Client, p *page, kind, name, edit string) (*page, error) {
	r, err := admin.ParseConfigResource([]string{kind, name})
	if err != nil {
		return nil, err
	}
	configs, err := k.DescribeConfigs(q.ctx, r, nil)
	if err != nil {
		return nil, err
	}
	rows := make([]configRow, len(configs))
	for i, c := range configs {
		rows[i] = newConfigRow(c)
		if edit != "" && !c.ReadOnly {
			rows[i].Edit = edit + "/" + c.Name
		}
	}
	slices.SortStableFunc(rows, func(a, b configRow) int { return cmp.Compare(b.Origin.Tone, a.Origin.Tone) })
	rows, l := paginate(q, "configs", rows, func(c configRow) string { return c.Name + " " + c.Documentation }, nil)
	p.Template, p.Data = "configs", struct {
		Configs []configRow `json:"configs"`
		List    *listing    `json:"list"`
	}{rows, l}
	return p, nil
}

func showTopicConfigs(q *request, k admin.Client) (*page, error) {
	p, t, err := topicPage(q, k, "Configs")
	if err != nil {
		return nil, err
	}
	edit := ""
	if q.may(access.AlterConfigs, access.Topic, t.Name) {
		edit = link("topics", t.Name, "configs")
	}
	return showConfigs(q, k, p, "topic", t.Name, edit)
}

// editTopicConfig takes two steps: the broker validates the value, and the user confirms the preview of that value.
func editTopicConfig(q *request, k admin.Client) (*page, error) {
	name := q.name("config")
	p, t, err := topicForm(q, k, access.AlterConfigs, name)
	if err != nil {
		return nil, err
	}
	r, _ := admin.ParseConfigResource([]string{"topic", t.Name})
	configs, err := k.DescribeConfigs(q.ctx, r, []string{name})
	if err != nil {
		return nil, err
	}
	if len(configs) != 1 {
		return nil, &problem{Status: http.StatusNotFound, Message: "topics have no config " + name}
	}
	now := newConfigRow(configs[0])
	f := &form{Submit: "Preview", Cancel: link("topics", t.Name, "configs"),
		Text: []string{now.Documentation, "It is now " + now.words() + " (" + admin.DescribeSource(&now.Config) + ")."},
		Fields: []*field{
			{Name: "value", Label: "New value", Focus: true, Hint: "Times and sizes may have a unit, such as `7d` or `10GB`. Leave it empty to use the cluster's default."},
			{Name: "previewed", Type: "hidden"},
		}}
	if !q.submitted(f) {
		return f.show(p)
	}
	value, err := human.ConfigValue(name, strings.TrimSpace(f.value("value")))
	if err != nil {
		f.Field("value").Error = err.Error()
		return f.show(p)
	}
	change, then := admin.ConfigChange{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete}, "the cluster's default"
	if value != "" {
		change.Op, change.Value = kmsg.IncrementalAlterConfigOpSet, &value
		then = newConfigRow(admin.Config{Name: name, Value: &value}).words()
	}
	apply := f.value("previewed") == "="+value
	changes := []admin.ConfigChange{change}
	if q.approved(k, f, changecheck.ConfigChanges(r, changes)...) &&
		f.succeeded(k.AlterConfigs(q.ctx, r, changes, !apply)) {
		if apply {
			return q.done(f.Cancel, "Changed %s.", name)
		}
		f.Submit, f.Field("previewed").Value = "Apply", "="+value
		f.Text = append(f.Text, "It will be "+then+". The change takes effect at once.")
		for _, warning := range q.warnings {
			f.Danger, f.Text = true, append(f.Text, "Warning: "+warning+".")
		}
	}
	return f.show(p)
}

func (c configRow) words() string {
	if c.Readable != "" {
		return "`" + c.Shown + "`, which is " + c.Readable
	}
	return "`" + c.Shown + "`"
}
