package remote

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path"

	"millrace/internal/base/crc"
	"millrace/internal/base/tasks"
	"millrace/internal/storage/bucketio"
	"millrace/internal/storage/retrying"
	"millrace/node/host"
)

// Options configure a Client.
type Options struct {
	// BlockBytes is the size of a block; 1 MiB when 0. A part has eight of them.
	BlockBytes int
	// UploadParts limits the parts in memory; 8 when 0. Half as many more are being read back.
	UploadParts int
	// UploadRate and DownloadRate return the current limits in bytes per second.
	UploadRate, DownloadRate func() int64
	// SharesLimits, if not nil, is the client of another bucket, whose memory, rates and counters this one uses too.
	SharesLimits *Client
	// ReadOnly fails every PUT and DELETE with ErrReadOnly, before it is sent.
	ReadOnly bool
}

// ErrReadOnly is the error of a write by a client with Options.ReadOnly.
var ErrReadOnly = retrying.ErrReadOnly

// Client sends a broker's requests to its bucket. Any task may call it.
type Client struct {
	// Tasks are all tasks that use the bucket.
	Tasks *tasks.Group
	Stats []retrying.Stats

	host             host.Host
	bucket           *retrying.Bucket
	blockBytes       int
	parts            *tasks.Semaphore
	upload, download *tasks.Rate
	// readBacks limits the buffers into which parts are read back.
	readBacks *tasks.Semaphore
	// streams limits the long calls of Stream, and streamWindow the requests that each has in flight.
	streams      *tasks.Semaphore
	streamWindow int
}

// NewClient returns a client that owns a bucket.
func NewClient(h host.Host, b host.Bucket, o Options) *Client {
	parts := cmp.Or(o.UploadParts, 8)
	c := &Client{host: h, blockBytes: cmp.Or(o.BlockBytes, 1<<20), streamWindow: min(parts, 8)}
	other := o.SharesLimits
	if other != nil {
		c.parts, c.readBacks, c.streams = other.parts, other.readBacks, other.streams
		c.upload, c.download, c.Stats = other.upload, other.download, other.Stats
	} else {
		c.parts = tasks.NewSemaphore(h.Tasks, parts)
		c.readBacks = tasks.NewSemaphore(h.Tasks, max(parts/2, 1))
		c.streams = tasks.NewSemaphore(h.Tasks, 4)
	}
	c.bucket = retrying.New(h, b, retrying.Options{ReadOnly: o.ReadOnly, Stats: c.Stats, ReadBacks: c.readBacks, LargeBytes: c.blockBytes})
	c.Tasks, c.Stats = c.bucket.Tasks, c.bucket.Stats
	if other == nil {
		c.upload, c.download = tasks.NewRate(c.Tasks, o.UploadRate), tasks.NewRate(c.Tasks, o.DownloadRate)
	}
	return c
}

// Close stops the tasks, and fails their requests.
func (c *Client) Close() { c.bucket.Close() }

// PartBytes returns the size limit of an object.
func (c *Client) PartBytes() int { return 8 * c.blockBytes }

// Unreadable reports whether an error means that an object is missing, corrupt or archived.
func Unreadable(err error) bool { return retrying.Unreadable(err) }

// Put stores an object, and reads it back to prove that the store has it. That overwrites data.
func (c *Client) Put(name string, data []byte, ifAbsent bool) error {
	sum := crc.Checksum(data)
	if err := c.bucket.Put(name, data, ifAbsent); err != nil {
		return err
	}
	if err := c.getVerified(name, 0, data, sum); err != nil {
		return fmt.Errorf("verify the upload: %w", err)
	}
	return nil
}

// Read downloads from a position until into is full or the object ends, within the download rate. It repeats the
// request if valid rejects the bytes; the error is ErrCorrupt if that does not help.
func (c *Client) Read(name string, position int64, into []byte, valid func([]byte) bool) error {
	if !c.download.Take(len(into)) {
		return tasks.ErrStopped
	}
	return c.get(name, position, into, valid)
}

// get fills a buffer, and repeats the request if valid rejects the bytes.
func (c *Client) get(name string, position int64, into []byte, valid func([]byte) bool) error {
	_, err := c.bucket.GetChecked(name, position, into, valid)
	return err
}

func (c *Client) getVerified(name string, position int64, into []byte, sum uint32) error {
	return c.get(name, position, into, func(b []byte) bool { return len(b) == len(into) && crc.Checksum(b) == sum })
}

// PutJSON stores a value as a line of JSON, followed by a line with its CRC32C in hexadecimal.
func (c *Client) PutJSON(name string, v any, ifAbsent bool) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return c.Put(name, fmt.Appendf(text, "\n%08x\n", crc.Checksum(text)), ifAbsent)
}

// JSONSize returns the size of the object in which PutJSON stores a value.
func JSONSize(v any) (int64, error) {
	text, err := json.Marshal(v)
	return int64(len(text) + len("\n00000000\n")), err
}

// GetJSON reads what PutJSON stored, in an object of at most size bytes.
func (c *Client) GetJSON(name string, size int64, v any) error {
	return c.get(name, 0, make([]byte, min(max(size, 1), maxRead)), func(b []byte) bool {
		text, sum, _ := bytes.Cut(b, []byte("\n"))
		return string(sum) == fmt.Sprintf("%08x\n", crc.Checksum(text)) && json.Unmarshal(text, v) == nil
	})
}

// ReadPage returns one page of a listing.
func (c *Client) ReadPage(q bucketio.Query) (bucketio.Page, error) { return c.bucket.ReadPage(q) }

// Walk visits the objects with a prefix, a page at a time and in no particular order.
func (c *Client) Walk(prefix string, visit func([]host.Object) error) error {
	return c.bucket.Walk(prefix, visit)
}

// Exists reports whether the bucket has an object, whatever its listings show.
func (c *Client) Exists(name string) (bool, error) {
	switch _, err := c.bucket.Get(name, 0, make([]byte, 1)); {
	case err == nil || errors.Is(err, host.ErrArchived):
		return true, nil
	case errors.Is(err, host.ErrNotExist):
		return false, nil
	default:
		return false, err
	}
}

// Full returns the error of a recent write for which the store had no space, or nil.
func (c *Client) Full() error { return c.bucket.Full() }

// Delete deletes objects. Only package buckets calls it, which knows when that is safe.
func (c *Client) Delete(names ...string) error {
	return c.Tasks.Each("remote.delete", len(names), 8, func(i int) error { return c.bucket.Delete(names[i]) })
}

// ReadFooter returns the extent whose last part an object is. The error is ErrCorrupt for any other part.
func (c *Client) ReadFooter(o host.Object) (e Extent, err error) {
	dir, _ := path.Split(o.Name)
	err = c.get(o.Name, max(o.Size-footerBytes, 0), make([]byte, footerBytes), func(b []byte) (ok bool) {
		e, ok = decodeFooter(b)
		return ok && e.Object(dir, e.Parts-1) == o.Name
	})
	return e, err
}

// ReadIndex downloads and verifies the index of an extent.
func (c *Client) ReadIndex(dir string, e *Extent) (*Index, error) {
	if !e.valid() {
		return nil, ErrCorrupt
	}
	b := make([]byte, e.IndexBytes)
	if err := c.getVerified(e.Object(dir, e.Parts-1), e.IndexAt, b, e.IndexSum); err != nil {
		return nil, err
	}
	return decodeIndex(b)
}

// ReadBlock downloads and verifies a block. The caller releases the buffer.
func (c *Client) ReadBlock(dir string, e *Extent, k Block) (*host.Buffer, error) {
	if !c.download.Take(k.Bytes) {
		return nil, tasks.ErrStopped
	}
	b := c.host.Buffers.GetOutside(k.Bytes)
	if err := c.getVerified(e.Object(dir, k.Part), k.Position, b.Bytes(), k.Sum); err != nil {
		b.Release()
		return nil, err
	}
	return b, nil
}
