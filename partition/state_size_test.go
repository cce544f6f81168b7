package partition

import "testing"

func TestProducersCountWithTheirEncodedSize(t *testing.T) {
	const producers, wall = 1000, 1_800_000_000_000
	l := &Log{producers: NewProducers()}
	for sequence := range int32(rememberedBatches) {
		for id := range int64(producers) {
			l.producers.Update(Sequence{ProducerID: 1<<50 + id, First: sequence}, id, wall, wall)
		}
		l.producers.EncodeAll()
		got, want := l.StateSize().Producers, int64(len(l.producers.Encode(nil)))
		if got > want || got < want-20 {
			t.Errorf("with %d batches each: got %d bytes, want the encoded %d without the header", sequence+1, got, want)
		}
		if got := l.producers.Decoded(); got != 0 {
			t.Errorf("got %d decoded producers after EncodeAll, want none", got)
		}
	}
}
