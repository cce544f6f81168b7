package mirror

import (
	"slices"
	"testing"
	"time"

	"millrace/node/access"
	"millrace/node/host"
	"millrace/partition/batch"
)

func TestCompareWriters(t *testing.T) {
	write := func(principal string, allow bool) access.Entry {
		return access.Entry{
			Resource: access.Topic, Pattern: access.Literal, Name: "orders",
			Principal: principal, Host: access.Anything, Operation: access.Write, Allow: allow,
		}
	}
	everybody, shop, notShop := write(access.Everybody, true), write("User:shop", true), write("User:shop", false)
	type entries = []access.Entry
	for name, c := range map[string]struct {
		ours, theirs entries
		want         []string
	}{
		"allowed on both sides": {entries{shop}, entries{everybody}, nil},
		"allowed only here":     {entries{shop}, nil, []string{"User:shop"}},
		"denied only there":     {entries{everybody}, entries{everybody, notShop}, []string{"User:shop"}},
		"denied on both sides":  {entries{everybody, notShop}, entries{everybody, notShop}, nil},
	} {
		if got, _ := compareWriters(c.ours, c.theirs, []string{"orders"}); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v gaining access, want %v", name, got, c.want)
		}
	}
}

func TestSlowCommitsProlongTheSilence(t *testing.T) {
	at := func(seconds int) host.Instant { return host.Instant(0).Add(time.Duration(seconds) * time.Second) }
	for _, c := range []struct {
		previous, last, now int
		want                bool
	}{{99, 100, 105, true}, {99, 100, 107, false}, {85, 100, 120, true}, {85, 100, 125, false}, {1, 100, 107, false}} {
		g := activity{commits: []host.Instant{at(c.last), at(c.previous)}}
		if got := g.committing(at(c.now), true); got != c.want {
			t.Errorf("%+v: got committing %t, want %t", c, got, c.want)
		}
	}
}

func TestSameWrite(t *testing.T) {
	encode := func(codec batch.Codec, producer int64, value string) *batch.Info {
		h := batch.Header{Attributes: int16(codec), ProducerID: producer}
		b, err := batch.Encode(nil, h, []batch.Record{{Timestamp: 1, Value: []byte(value)}}, batch.NewCoders())
		if err == nil {
			h, err = batch.Parse(b)
		}
		if err != nil {
			t.Fatal(err)
		}
		return &batch.Info{Header: h, Bytes: b}
	}
	sent := encode(batch.None, batch.NoProducer, "a")
	for name, c := range map[string]struct {
		stored *batch.Info
		want   bool
	}{
		"compressed by the source":           {encode(batch.Gzip, batch.NoProducer, "a"), true},
		"another record of that millisecond": {encode(batch.None, batch.NoProducer, "b"), false},
		"another producer":                   {encode(batch.None, 7, "a"), false},
	} {
		if got := sameWrite(sent, &c.stored.Header, c.stored.Bytes); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
