package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"millrace/internal/client/admin"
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
	row.Readable = readable(c.Name, row.Shown)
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
	return editConfig(q, k, p, r, configs[0], link("topics", t.Name, "configs"))
}
