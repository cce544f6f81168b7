package console

import (
	"cmp"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/node/access"
)

func showRemote(q *request, k admin.Client) (*page, error) {
	status, err := k.RemoteStatus(q.ctx, "")
	if err != nil {
		return nil, err
	}
	type usage = adminapi.Usage
	q.hideTopicsInEach(status.Warnings)
	q.hideTopicsIn(&status.Hold)
	var l *listing
	status.Topics, l = paginate(q, "topics", status.Topics, func(u usage) string { return u.Topic }, orders[usage]{
		"name":    func(a, b usage) int { return cmp.Compare(a.Topic, b.Topic) },
		"remote":  func(a, b usage) int { return cmp.Compare(a.RemoteBytes, b.RemoteBytes) },
		"pending": func(a, b usage) int { return cmp.Compare(a.PendingBytes, b.PendingBytes) },
	})
	l.Partial = !q.seesAll(access.Topic)
	p := &page{Template: "remote", Section: "Remote storage", Title: "Remote storage", Refresh: refreshSeconds, Data: struct {
		*admin.RemoteStatus
		List *listing `json:"list"`
	}{status, l}}
	if len(status.Problems) > 0 {
		p.Badges = []badge{{"Unavailable", "bad"}}
	} else if status.URL != "" {
		p.Badges = []badge{{"Available", "good"}}
	}
	return p, nil
}
