package partition_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"millrace/internal/base/crc"
	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

// sentCase is what happens to a log while a response with its first segment waits in a socket.
type sentCase struct {
	spareDir string
	buffered bool
	// checkpointed is how many batches of the first segment's 60 are covered by a checkpoint when they are sent.
	checkpointed int
	then         func(x *spareLog, c partition.Checkpoint) error
}

var (
	deleteSegment   = sentCase{checkpointed: 60, then: deleteAndWrite}
	recycleDirect   = sentCase{checkpointed: 60, spareDir: "spare", then: deleteAndWrite}
	recycleBuffered = sentCase{checkpointed: 60, spareDir: "spare", buffered: true, then: deleteAndWrite}
	dropPartition   = sentCase{checkpointed: 60, then: func(x *spareLog, _ partition.Checkpoint) error {
		x.Drop()
		x.Checkpointed()
		x.Clock.Sleep(time.Second)
		return x.want("after the drop", ".log", "")
	}}
	restart = sentCase{checkpointed: 10, then: func(x *spareLog, c partition.Checkpoint) error {
		x.Close()
		if _, err := partition.Open(x.shared, "p", c); err != nil {
			return err
		}
		return x.want("after the start", ".log", "p/00000000000000000000.log:10000")
	}}
)

// deleteAndWrite deletes the first segment, and writes a new one that could take its file.
func deleteAndWrite(x *spareLog, _ partition.Checkpoint) error {
	settle := func() error {
		_, err := x.settle()
		return err
	}
	return errors.Join(x.fill(60), settle(), x.SetLogStart(60), settle(), x.fill(60), settle(),
		x.want("in the end", ".log", "p/00000000000000000060.log:60000 p/00000000000000000120.log:61440"))
}

// TestSentBytesStay checks that a consumer gets the bytes that were sent, whatever happens to their file before it
// reads them.
func TestSentBytesStay(t *testing.T) {
	for name, c := range map[string]sentCase{
		"deleted": deleteSegment, "recycled": recycleDirect, "recycled without direct I/O": recycleBuffered,
		"dropped": dropPartition, "restarted": restart,
	} {
		for seed := range uint64(10) {
			if err := slowConsumer(seed, c); err != nil {
				t.Errorf("%s, seed %d: %v", name, seed, err)
			}
		}
	}
}

func slowConsumer(seed uint64, c sentCase) error {
	w := sim.New(seed, sim.Options{})
	defer w.Close()
	w.SetNet(sim.NetProfile{Window: 1 << 20})
	n := w.AddNode("n")
	n.SetBufferedDirectIO(c.buffered)
	n.Boot(func(h host.Host) {
		if err := c.run(&spareLog{Host: h, node: n}); err != nil {
			w.Fail(err)
		}
		w.Stop()
	})
	return w.Run()
}

func (c sentCase) run(x *spareLog) (err error) {
	x.shared = partition.NewShared(x.Host, partition.Options{CacheBytes: 1, SmallestChunk: 4096, LargestChunk: 4096,
		SpareDir: c.spareDir, SpareBytes: 4096, Writers: 1})
	x.shared.AllowSpares(1 << 20)
	if x.Log, err = partition.Create(x.shared, "p", partition.ID{Topic: topic}, 0); err != nil {
		return err
	}
	if err := x.fill(c.checkpointed); err != nil {
		return err
	}
	checkpoint, err := x.settle()
	if err = errors.Join(err, x.extend(60-c.checkpointed, false)); err != nil {
		return err
	}
	x.Clock.Sleep(time.Second) // the chunks are written and leave the cache
	consumer, want, err := x.send()
	if err != nil {
		return err
	}
	changed := c.then(x, checkpoint)
	got, err := io.ReadAll(consumer)
	if err == nil && !bytes.Equal(got, want) {
		err = fmt.Errorf("the response changed in the socket: got %d bytes with CRC %x, want %d with %x",
			len(got), crc.Checksum(got), len(want), crc.Checksum(want))
	}
	return errors.Join(err, changed)
}

// send sends the first segment to a connection that nobody reads, and releases it.
func (x *spareLog) send() (consumer host.Conn, sent []byte, err error) {
	l, err := x.Transport.Listen("n:1")
	if err != nil {
		return nil, nil, err
	}
	if consumer, err = x.Transport.Dial(l.Addr(), host.Never); err != nil {
		return nil, nil, err
	}
	server, err := l.Accept()
	if err != nil {
		return nil, nil, err
	}
	r, err := x.Read(0, 1<<20, true)
	if err != nil {
		return nil, nil, err
	}
	defer r.Release()
	if sent, err = partitiontest.Bytes(r); err == nil {
		_, err = server.Send(r.Parts...)
	}
	return consumer, sent, errors.Join(err, server.Close())
}
