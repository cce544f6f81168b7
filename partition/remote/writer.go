package remote

import (
	"millrace/node/crc"
	"millrace/node/host"
	"millrace/node/tasks"
	"millrace/partition/batch"
)

// Writer uploads one extent, several parts at a time. It belongs to one task, which must call Finish or Abandon.
type Writer struct {
	client *Client
	dir    string
	extent Extent
	index  Index
	// part is being filled, and holds a turn of Client.parts.
	part    *host.Buffer
	sending *tasks.Group
	failed  *host.Future[error]
}

// NewWriter begins an extent at an offset.
func (c *Client) NewWriter(dir string, start int64, epoch int32) *Writer {
	u := Upload{Start: start, Epoch: epoch, Nonce: c.host.Random.Uint64("remote.nonce")}
	return &Writer{client: c, dir: dir, extent: Extent{Upload: u, MaxTimestamp: -1}, sending: tasks.NewGroup(c.host), failed: host.NewFuture[error](c.host.Tasks)}
}

// Write adds whole batches, which the caller has verified.
func (w *Writer) Write(batches []byte) error {
	if err, failed := w.failed.Try(); failed {
		return err
	}
	return batch.Batches(batches, func(h *batch.Header, one []byte) error {
		position, x := w.put(one), &w.index
		if position == 0 || x.Blocks[len(x.Blocks)-1].Bytes+len(one) > w.client.blockBytes {
			x.Blocks = append(x.Blocks, Block{Part: w.extent.Parts, Position: position, MaxTimestamp: -1})
		}
		k := &x.Blocks[len(x.Blocks)-1]
		k.End, k.Bytes, k.Sum = h.LastOffset()+1, k.Bytes+len(one), crc.Update(k.Sum, one)
		if h.Count > 0 {
			k.MaxTimestamp = max(k.MaxTimestamp, h.MaxTimestamp)
		}
		if n := len(x.Epochs); n == 0 || x.Epochs[n-1].Epoch < h.LeaderEpoch {
			x.Epochs = append(x.Epochs, Epoch{h.LeaderEpoch, h.BaseOffset})
		}
		w.extent.Bytes, w.extent.MaxTimestamp = w.extent.Bytes+int64(len(one)), max(w.extent.MaxTimestamp, k.MaxTimestamp)
		return nil
	})
}

// reserve makes sure that the current part has space for n bytes, and returns their position.
func (w *Writer) reserve(n int) int {
	if w.part != nil && len(w.part.Bytes())+n > w.client.PartBytes() {
		w.send()
	}
	if w.part == nil {
		w.client.parts.Acquire()
		w.part = w.client.host.Buffers.Get(max(n, w.client.PartBytes()))
		w.part.Resize(0)
	}
	return len(w.part.Bytes())
}

func (w *Writer) put(b []byte) (position int64) {
	at := w.reserve(len(b))
	w.append(b)
	return int64(at)
}

func (w *Writer) append(b []byte) {
	at := len(w.part.Bytes())
	w.part.Resize(at + len(b))
	copy(w.part.Bytes()[at:], b)
}

func (w *Writer) send() {
	part, name := w.part, w.extent.Object(w.dir, w.extent.Parts)
	w.part = nil
	w.extent.Parts++
	w.sending.Go("remote.put", func() { w.store(name, part) })
}

func (w *Writer) store(name string, part *host.Buffer) {
	c := w.client
	if _, failed := w.failed.Try(); failed || !c.upload.Take(len(part.Bytes())) {
		w.failed.Set(tasks.ErrStopped)
	} else if err := c.Put(name, part.Bytes(), false); err != nil {
		w.failed.Set(err)
	}
	part.Release()
	c.parts.Release()
}

// Finish ends the extent at an offset. wall is Extent.Wall. The last part is written after the others were verified, so that a
// footer in the bucket stands for a whole extent.
func (w *Writer) Finish(end, wall int64, aborted []Aborted) (Extent, error) {
	w.index.Aborted = aborted
	index, e := w.index.encode(), &w.extent
	e.IndexAt = int64(w.reserve(len(index) + footerBytes))
	e.End, e.Wall, e.IndexBytes, e.IndexSum = end, wall, len(index), crc.Checksum(index)
	e.Parts++
	w.append(index)
	w.append(e.footer())
	w.sending.Stop()
	w.sending.Wait()
	w.store(e.Object(w.dir, e.Parts-1), w.part)
	err, _ := w.failed.Try()
	return *e, err
}

// Abandon gives the extent up. Its parts stay in the bucket until a sweep finds them.
func (w *Writer) Abandon() {
	if w.part != nil {
		w.part.Release()
		w.client.parts.Release()
	}
	w.sending.Stop()
	w.sending.Wait()
}
