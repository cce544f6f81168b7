package remote

import (
	"errors"
	"time"

	"millrace/internal/base/crc"
	"millrace/node/host"
	"millrace/partition/batch"
	"millrace/partition/history"
)

// abandonWait is how long a failed upload waits for its requests in flight, so that they rarely create objects after
// the caller has cleaned up.
const abandonWait = time.Second

var errAbandoned = errors.New("the upload was abandoned")

// Writer uploads one extent, several parts at a time. It retries each part for up to maxStall, and keeps the
// finished ones. It belongs to one task, which must call Finish or Abandon.
type Writer struct {
	// Check, if not nil, is called before each part and each retry, from any task. Its error fails the upload.
	// Set it before the first Write.
	Check func() error

	client *Client
	dir    string
	extent Extent
	index  Index
	// part is being filled, and holds a turn of Client.parts.
	part     *host.Buffer
	transfer *transfer
	// sending counts the parts in flight, and the owner until Finish or Abandon. idle is set when it reaches zero.
	sending *host.Ref
	idle    *host.Future[struct{}]
}

// NewWriter begins an extent at an offset.
func (c *Client) NewWriter(dir string, start int64, epoch int32) *Writer {
	u := Upload{Start: start, Epoch: epoch, Nonce: c.host.Random.Uint64("remote.nonce")}
	w := &Writer{client: c, dir: dir, extent: Extent{Upload: u, MaxTimestamp: -1}, transfer: c.newTransfer()}
	w.idle = host.NewFuture[struct{}](c.host.Tasks)
	w.sending = host.NewRef(c.host.Tasks, func() { w.idle.Set(struct{}{}) })
	return w
}

// SetTag puts the tag of the uploader's claim into the extent's name. It must precede Upload and Write.
func (w *Writer) SetTag(tag uint32) {
	w.extent.Nonce = uint64(tag)<<tagShift | w.extent.Nonce&(1<<tagShift-1)
}

// SetHistory stores the log's history up to the extent's end in the index. It must precede Finish.
func (w *Writer) SetHistory(h history.History) { w.index.History = h }

// Upload returns the identity of the extent. No object is written before the first Write.
func (w *Writer) Upload() Upload { return w.extent.Upload }

// Write adds whole batches, which the caller has verified.
func (w *Writer) Write(batches []byte) error {
	if err, failed := w.transfer.failed.Try(); failed {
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
	w.sending.Acquire()
	store := func() {
		w.store(name, part)
		w.sending.Release()
	}
	if !w.client.Tasks.Go("remote.put", store) {
		store() // the client is closed, so this only records the error and releases the part
	}
}

func (w *Writer) store(name string, part *host.Buffer) {
	if err := w.transfer.put(name, part.Bytes(), w.Check); err != nil {
		w.transfer.failed.Set(err)
	}
	part.Release()
	w.client.parts.Release()
}

// drain waits until no part is in flight, or the upload has failed.
func (w *Writer) drain() {
	w.sending.Release()
	for {
		_, idle := w.idle.GetUntil(w.client.host.Clock.Now().Add(abandonWait))
		if _, failed := w.transfer.failed.Try(); idle || failed {
			return
		}
	}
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
	w.drain()
	w.store(e.Object(w.dir, e.Parts-1), w.part)
	err, _ := w.transfer.failed.Try()
	return *e, err
}

// Abandon ends the upload and its retries. Its parts stay in the bucket, and a request in flight may still add one.
func (w *Writer) Abandon() {
	w.transfer.failed.Set(errAbandoned)
	if w.part != nil {
		w.part.Release()
		w.client.parts.Release()
	}
	w.drain()
}
