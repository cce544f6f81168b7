package diskhealth

import (
	"errors"
	"fmt"

	"millrace/internal/storage/diskwatch"
	"millrace/node/host"
	"millrace/node/store/internal/background"
)

// probe writes, syncs and reads one block on request, so that the tracker can measure a disk without other load.
type probe struct {
	host  host.Host
	tasks *background.Tasks
	// disk is not observed: the write and its sync are reported to tracker as one operation.
	disk    host.Disk
	tracker *diskwatch.Tracker
	// name is the file, and dir names its directory in messages.
	name, dir string
	// waiter is woken to request a probe.
	waiter host.Waiter
	file   host.File
}

func (p *probe) run(w host.Waiter) {
	for !p.tasks.StoppedOrFailed() {
		w.Wait()
		if p.tasks.StoppedOrFailed() {
			break
		}
		// A lack of space or of file descriptors is no fault of the disk, and is reported elsewhere.
		if err := p.probe(); errors.Is(err, host.ErrIO) {
			p.tasks.Fail(fmt.Errorf("test %s: %w", p.dir, err))
		}
	}
	if p.file != nil {
		_ = p.file.Close() // its contents do not matter
	}
}

func (p *probe) probe() error {
	block := p.host.Buffers.Get(host.Align)
	defer block.Release()
	clear(block.Bytes())
	if err := p.write(block.Bytes()); err != nil {
		return err
	}
	defer p.tracker.End(p.tracker.Begin(diskwatch.Operation{Class: diskwatch.Read, Verb: "test read", TestRead: true}))
	_, _ = p.file.ReadAt(block.Bytes(), 0) // only its duration matters: a failed read does not stop a broker
	return nil
}

func (p *probe) write(block []byte) error {
	defer p.tracker.End(p.tracker.Begin(diskwatch.Operation{Class: diskwatch.Probe, Verb: "test write"}))
	if p.file == nil {
		_ = p.disk.Remove(p.name) // a crash may have left it; if it stays, Create fails
		f, err := p.disk.Create(p.name, host.Align, host.Mode{Direct: true})
		if err != nil {
			return err
		}
		p.file = f
		_ = p.disk.Remove(p.name) // Windows keeps an open file, until the next start removes it
	}
	if err := p.file.WriteAt(0, block); err != nil {
		return err
	}
	return p.file.Sync()
}
