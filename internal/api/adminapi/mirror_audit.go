package adminapi

import (
	"encoding/json"
	"fmt"
	"strings"
)

// MirrorAuditText describes a change of a mirror for the audit log. A request that a MirrorQuery can express has that
// form, without its token.
func MirrorAuditText[Q any](name Call[Q, MirrorReport], request *Q) string {
	text, _ := json.Marshal(request)
	var q struct {
		MirrorQuery
		Name *string `json:"name"`
	}
	if Decode(text, &q) == nil {
		if q.Name != nil {
			q.Link.Name = *q.Name
		}
		q.Token = ""
		text, _ = json.Marshal(q.MirrorQuery)
	}
	return fmt.Sprintf("%s %.1000s", strings.Replace(string(name), ".", " ", 1), text)
}
