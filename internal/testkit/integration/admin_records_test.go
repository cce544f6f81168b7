package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
)

// TestEndsAreNotAppliedToALaterTopic replaces a topic between the reading of its ends and the deletion, as may happen while a
// user reads the question.
func TestEndsAreNotAppliedToALaterTopic(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	k := admin.NewClient(c.Kafka(), time.Minute)
	createAndWrite := func() {
		t.Helper()
		if _, err := c.Kadm().CreateTopic(t.Context(), 1, 1, nil, "orders"); err != nil {
			t.Fatal(err)
		}
		if err := c.Kafka().ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	createAndWrite()
	var ends admin.LogEnds
	webtest.Eventually(t, "the end offset 1", func() bool {
		ends = k.ReadLogEnds(t.Context(), time.Now(), "orders")
		return ends.Of(admin.TopicPartition{Topic: "orders"}).Offset == 1
	})
	if _, err := c.Kadm().DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	createAndWrite()
	done, err := k.DeleteRecords(t.Context(), []string{"orders"}, admin.Cutoff{End: true, Ends: ends})
	if len(done) > 0 || err == nil || !strings.Contains(err.Error(), "deleted after the command began") {
		t.Errorf("got %+v and %v, want no deletion and an error about the replaced topic", done, err)
	}
}
