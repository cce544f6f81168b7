package hosted

import (
	"testing"

	"millrace/node/host/machine"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
)

func TestLeaderBoundsExpiredProducers(t *testing.T) {
	const walBytes = 16 << 20
	h, _, err := machine.New(machine.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		kind  uint8
		bytes int64
		want  uint16
	}{
		{entry.KindLogStart, 0, 0},
		{entry.KindExpire, walBytes / 16, 4096},
		{entry.KindEvictFuture, 0, 4096},
		{entry.KindEvict, walBytes/16 + 1, 64},
	} {
		a := Admitter{host: h, o: &Options{State: NewStateBudget(h.Tasks, walBytes, nil)}}
		a.o.State.charge(&hostedPartition{}, chargeFor(partition.StateSize{Expired: c.bytes}, 0))
		data := (&entry.Record{Kind: c.kind, KeepExpired: a.keepExpired(c.kind)}).AppendTo(entry.Begin(nil, 0))
		entry.End(data, 1)
		got := -1
		for rec := range entry.Data(data).Records {
			got = int(rec.KeepExpired)
		}
		if got != int(c.want) {
			t.Errorf("%+v: got a record that keeps %d, want %d", c, got, c.want)
		}
	}
}
