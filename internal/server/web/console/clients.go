package console

import (
	"net/url"
	"slices"
	"strconv"
	"strings"

	"millrace/internal/client/admin"
	"millrace/node"
)

// clientList is the page of the busiest clients. Top has the clients of the current page of the list.
type clientList struct {
	*admin.Top
	List    *listing `json:"list,omitempty"`
	Problem *problem `json:"problem,omitempty"`

	Filter   *form `json:"-"`
	Filtered bool  `json:"-"`
	// Detailed are shown above the table, with their quota commands, and MoreDetailed counts those that did not fit.
	Detailed     []clientDetails `json:"-"`
	MoreDetailed int             `json:"-"`
}

const maxDetailedClients = 10

// clientFilter returns the form of the filters, with the values of the request.
func (q *request) clientFilter() *form {
	brokers := []option{{"", "All"}}
	for _, b := range node.Newest(q.server.Broker()).Brokers.All {
		id := strconv.Itoa(int(b.Node))
		brokers = append(brokers, option{id, "Broker " + id})
	}
	f := &form{Fields: []*field{
		{Name: "topic", Label: "Topic"}, {Name: "user", Label: "User"}, {Name: "client", Label: "Client ID"},
		{Name: "broker", Label: "Broker", Type: "select", Options: brokers}, {Name: "sort", Type: "hidden"},
	}}
	for _, in := range f.Fields {
		in.Value = q.query.Get(in.Name)
	}
	return f
}

// topClients asks the brokers for the clients that the filter selects.
func topClients(q *request, k admin.Client, f *form) (*admin.Top, error) {
	query := admin.TopQuery{Topic: strings.TrimSpace(f.value("topic")), User: f.value("user"), Sort: f.value("sort")}
	if given := f.value("broker"); given != "" {
		id, err := strconv.ParseInt(given, 10, 32)
		if err != nil {
			return nil, &admin.Error{Kind: admin.Invalid, Message: "the broker must be given by its number"}
		}
		query.Brokers = []int32{int32(id)}
	}
	top, err := k.Top(q.ctx, query)
	if err != nil {
		return nil, err
	}
	if id := f.value("client"); id != "" {
		// IDs are compared as they are shown, since a field cannot hold control characters.
		top.Clients = slices.DeleteFunc(top.Clients, func(c admin.TopClient) bool { return text(c.Name()) != text(id) })
		top.Matched = len(top.Clients)
	}
	return top, nil
}

func listClients(q *request, k admin.Client) (*page, error) {
	f := q.clientFilter()
	d := &clientList{Filter: f, Filtered: f.value("topic")+f.value("user")+f.value("client")+f.value("broker") != ""}
	p := &page{Template: "clients", Data: d, Section: "Clients", Title: "Clients"}
	var err error
	if d.Top, err = topClients(q, k, f); err != nil {
		d.Problem = explain(err)
		p.Status, p.Refresh = d.Problem.Status, q.retryAfter(d.Problem)
		return p, nil
	}
	for _, c := range d.Clients {
		switch {
		case len(c.Advice) == 0 && c.WaitSeconds == 0 && f.value("client") == "":
		case len(d.Detailed) < maxDetailedClients:
			d.Detailed = append(d.Detailed, q.detailsOf(c))
		default:
			d.MoreDetailed++
		}
	}
	d.Clients, d.List = paginate(q, "clients", d.Clients, nil, nil)
	d.List.Partial = d.OwnOnly
	p.Refresh = refreshSeconds
	return p, nil
}

// Column returns the header for one of admin.TopSorts. Each has one direction, as in `millrace top`.
func (d *clientList) Column(key, label, class string) column {
	c := column{Label: label, Class: class, URL: d.List.With("sort", key)}
	switch {
	case d.Filter.value("sort") != key:
	case key == "batch":
		c.Order = "ascending"
	default:
		c.Order = "descending"
	}
	return c
}

// clientLink returns the address of a client's details.
func clientLink(c admin.TopClient) string {
	return link("clients") + "?" + url.Values{"user": {c.User}, "client": {text(c.Name())}}.Encode()
}
