package main

import (
	"crypto/rand"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/server/web/webtest"
)

func TestATopicShowsItsReassignment(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Brokers: 3, Properties: map[string]string{"balance.enable": "false"}})
	do := func(line string) result {
		return millrace("", append(strings.Fields(line), "-b", c.Brokers[0].Addr(), "--timeout", "1m")...)
	}
	do("topic create archive -p 1 -r 1").wantOutput(t, "created")
	producer := c.Kafka(kgo.DefaultProduceTopic("archive"))
	for range 16 { // more than the throttled copy finishes during the test
		value := make([]byte, 500_000)
		rand.Read(value)
		if err := producer.ProduceSync(t.Context(), kgo.SliceRecord(value)).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	if got := do("topic describe archive"); strings.Contains(got.out+got.err, "reassign") {
		t.Errorf("before the reassignment: got %+v, want no mention of one", got)
	}
	if got := do("move start archive -r 3 --throttle 10KB"); got.code != 0 {
		t.Fatalf("starting the reassignment: got %+v, want success", got)
	}
	do("topic describe archive").wantOutput(t, "reassigning from broker ")
	do("topic describe archive --json").wantOutput(t, `"reassignment"`)
	webtest.Eventually(t, "the reassignment on the topic's page", func() bool {
		return strings.Contains(c.Admin().Get("/ui/topics/archive").Body, "Reassigning from broker ")
	})
}
