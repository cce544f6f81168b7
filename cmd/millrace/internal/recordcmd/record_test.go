package recordcmd

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestRecordsOnATerminal(t *testing.T) {
	record := &kgo.Record{Key: []byte("\a"), Value: []byte("a\x1b\nb"), Headers: []kgo.RecordHeader{{Key: "\r", Value: []byte("\b")}}}
	for format, want := range map[string]string{"text": `a\u001b` + "\nb\n", "%k %h": `\u0007 \u000d=\u0008` + "\n", "raw": "a\x1b\nb"} {
		o := &printOptions{format: format, terminal: true}
		if got := o.appendRecord(nil, record, undecoded, undecoded); string(got) != want {
			t.Errorf("--format %s prints %q, want %q", format, got, want)
		}
	}
}

// TestTimeoutCountsFromOldestRecord: acknowledgements of other partitions do not extend a record's time.
func TestTimeoutCountsFromOldestRecord(t *testing.T) {
	run := &tally{partitions: map[int32]*producedPartition{}}
	run.waiting.began = time.Now().Add(-3 * time.Hour)
	for _, age := range []time.Duration{3 * time.Hour, time.Hour, 0} {
		run.begin(time.Now().Add(-age))
	}
	run.acknowledge(3, &kgo.Record{}, nil)
	run.acknowledge(1, &kgo.Record{}, nil)
	if _, ended := run.expire(2 * time.Hour); ended {
		t.Error("ended for a record that was acknowledged")
	}
	if _, ended := run.expire(time.Hour); !ended || run.begin(time.Now()) {
		t.Error("goes on although the second record has waited for the timeout")
	}
}
