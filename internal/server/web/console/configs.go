package console

import (
	"cmp"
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

// configList is the data of configs.html.
type configList struct {
	Configs []configRow `json:"configs"`
	List    *listing    `json:"list"`
	// Warning says why the list is incomplete.
	Warning string `json:"warning,omitempty"`
	// Scopes lead to the configs of related resources.
	Scopes []scope `json:"-"`
	// edit is the path below which the configs have forms, if the user may change them.
	edit string
}

type scope struct {
	Label, URL string
	Current    bool
}

// show lists a resource's configs, those that are not at their default first.
func (l *configList) show(q *request, p *page, configs []admin.Config) (*page, error) {
	rows := make([]configRow, len(configs))
	for i, c := range configs {
		rows[i] = newConfigRow(c)
		if l.edit != "" && !c.ReadOnly {
			rows[i].Edit = l.edit + "/" + c.Name
		}
	}
	slices.SortStableFunc(rows, func(a, b configRow) int { return cmp.Compare(b.Origin.Tone, a.Origin.Tone) })
	searched := func(c configRow) string { return c.Name + " " + c.Documentation }
	l.Configs, l.List = paginate(q, "configs", rows, searched, nil)
	p.Template, p.Data = "configs", l
	return p, nil
}

func showTopicConfigs(q *request, k admin.Client) (*page, error) {
	p, t, err := topicPage(q, k, "Configs")
	if err != nil {
		return nil, err
	}
	list := &configList{}
	if q.may(access.AlterConfigs, access.Topic, t.Name) {
		list.edit = link("topics", t.Name, "configs")
	}
	r, _ := admin.ParseConfigResource([]string{"topic", t.Name}) // it has a kind and a name
	configs, err := q.allConfigs(k, r)
	if err != nil {
		return nil, err
	}
	return list.show(q, p, configs)
}

func editTopicConfig(q *request, k admin.Client) (*page, error) {
	name := q.name("config")
	p, t, err := topicForm(q, k, access.AlterConfigs, name)
	if err != nil {
		return nil, err
	}
	r, _ := admin.ParseConfigResource([]string{"topic", t.Name})
	now, err := q.findConfig(k, r)
	if err != nil {
		return nil, err
	}
	return editConfig(q, k, p, r, now, link("topics", t.Name, "configs"))
}
