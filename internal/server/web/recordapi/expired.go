package recordapi

import (
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/internal/client/recopy"
)

// checkAge refuses a line's timestamp if the topic's retention would delete the record at once.
func (w *writer) checkAge(timestamp time.Time) error {
	if w.acceptExpired || timestamp.IsZero() {
		return nil
	}
	if w.expiry == nil {
		topic := kadm.ResourceConfig{Name: w.topic}
		// Producing needs no permission to read the configs. Without them, the default retention is assumed.
		if described, err := w.admin.Admin.DescribeTopicConfigs(w.Context(), w.topic); err == nil && len(described) > 0 {
			topic.Configs = described[0].Configs
		}
		w.expiry = new(recopy.ExpiryOf(topic, time.Now()))
	}
	if w.expiry.Affects(timestamp) {
		return refuse(http.StatusUnprocessableEntity, "%s, or add the parameter accept_expired", w.expiry.Risk())
	}
	return nil
}
