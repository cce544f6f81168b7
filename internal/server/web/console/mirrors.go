package console

import (
	"cmp"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/node/access"
)

// mirroredTopic is a row of the page of mirrors.
type mirroredTopic struct {
	Mirror string `json:"mirror"`
	adminapi.MirrorTopic
	Badge        badge  `json:"-"`
	Copied, Left string `json:"-"`
}

var mirrorBadges = map[string]badge{
	adminapi.MirrorCopying: {"Copying", "info"}, adminapi.MirrorMirroring: {"Mirroring", "good"}, adminapi.MirrorPaused: {"Paused", "bad"}, adminapi.MirrorFailedOver: {"Failed over", ""},
}

func showMirrors(q *request, k admin.Client) (*page, error) {
	r, err := k.Mirror(q.ctx, adminapi.MirrorQuery{})
	unknown, err := q.failedList(err)
	if err != nil {
		return nil, err
	}
	r = cmp.Or(r, &adminapi.MirrorReport{})
	var paused, others []mirroredTopic
	for i, m := range r.Mirrors {
		q.hideTopicsInEach(m.Problems)
		q.hideTopicsInEach(m.Notes)
		for _, t := range m.Topics {
			row := mirroredTopic{Mirror: m.Mirror.Name, MirrorTopic: t, Badge: mirrorBadges[t.State]}
			row.Copied, row.Left = admin.MirrorProgress(&t)
			if t.State == adminapi.MirrorPaused {
				paused = append(paused, row)
			} else {
				others = append(others, row)
			}
		}
		r.Mirrors[i].Topics = nil // the rows have them, a page at a time
	}
	rows, l := paginate(q, "topics", append(paused, others...), func(t mirroredTopic) string { return t.Topic }, orders[mirroredTopic]{
		"topic": func(a, b mirroredTopic) int { return cmp.Compare(a.Topic, b.Topic) },
		"lag":   func(a, b mirroredTopic) int { return cmp.Compare(a.Lag, b.Lag) },
	})
	l.Partial, l.Unknown = !q.seesAll(access.Topic), unknown
	return &page{Template: "mirrors", Section: "Mirrors", Title: "Mirrors", Refresh: refreshSeconds, Data: struct {
		*adminapi.MirrorReport
		Topics []mirroredTopic `json:"topics"`
		List   *listing        `json:"list"`
	}{r, rows, l}}, nil
}
