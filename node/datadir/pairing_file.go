package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"millrace/internal/base/crc"
	"millrace/node/host"
)

// DataPairingName and WALPairingName are the two files that tie a data directory to its WAL.
const (
	DataPairingName = "pairing"
	WALPairingName  = host.WALName + "/pairing"
	pairingFormat   = 1
	// A pairing file has two slots, which are overwritten in turn: that needs no free space, and a torn write leaves the
	// previous contents. A slot is a checksum in hex, a space, and a line of JSON, padded with spaces.
	slotBytes     = host.Align
	slotSumDigits = 8
)

// pairing is the content of a pairing file.
type pairing struct {
	Format int `json:"format"`
	// Version counts the writes. Its parity is the slot.
	Version   uint64 `json:"version"`
	Directory string `json:"directory.id"`
	Node      int32  `json:"node.id"`
	// Token is drawn at each start, so that both files have the same one only if they were last used together. Starts
	// counts the tokens, and tells which side is older.
	Token  string `json:"token"`
	Starts uint64 `json:"starts"`
	// Syncs counts the checkpoints' syncs of the data directory. The data directory records each first.
	Syncs uint64 `json:"syncs"`
	// DataDir is the path of the data directory, and WALDir that of the WAL unless it is the data directory's entry.
	DataDir string `json:"data.dir"`
	WALDir  string `json:"wal.dir,omitempty"`

	// Only the data directory's file has the remaining fields.
	// Previous is the WAL's token, "" for none, while Token may not have reached it.
	Previous *string `json:"previous,omitempty"`
	// Sequence is that of a group that was durable in the WAL.
	Sequence uint64 `json:"sequence,omitempty"`
	// Subdirectory is set if the WAL has always been an ordinary subdirectory. Only the token is then kept up.
	Subdirectory bool `json:"subdirectory,omitempty"`
	// MovedFrom is the WALDir before a move, until the old copy is deleted.
	MovedFrom *string `json:"moved.from,omitempty"`
}

// pairingFile is a pairing file and its content, which is the zero value if the file does not exist.
type pairingFile struct {
	pairing
	disk host.Disk
	name string
	// file is open from the first write in place on.
	file host.File
}

func (f *pairingFile) exists() bool { return f.Version > 0 }

func readPairing(disk host.Disk, name string) (*pairingFile, error) {
	f := &pairingFile{disk: disk, name: name}
	b, err := ReadSmallFile(disk, name, 2*slotBytes)
	if errors.Is(err, host.ErrNotExist) {
		return f, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read %q: %w", name, err)
	}
	for ; len(b) >= slotBytes; b = b[slotBytes:] {
		p, ok := decodeSlot(b[:slotBytes])
		if ok && p.Version > f.Version {
			f.pairing = p
		}
	}
	switch {
	case !f.exists():
		return nil, fmt.Errorf("file %q is corrupt, so it is unknown whether the WAL and the data directory belong together: "+
			"see docs/wal-volume.md", name)
	case f.Format > pairingFormat:
		return nil, fmt.Errorf("file %q has format %d, but this release supports formats up to %d only: "+
			"use the release that wrote it, or a newer one", name, f.Format, pairingFormat)
	}
	return f, nil
}

// ReadSmallFile returns up to limit bytes of a file.
func ReadSmallFile(disk host.Disk, name string, limit int) ([]byte, error) {
	f, err := disk.Open(name, host.Mode{ReadOnly: true})
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b := make([]byte, limit)
	n, err := f.ReadAt(b, 0)
	if err != nil && err != io.EOF {
		return nil, err
	}
	return b[:n], nil
}

func decodeSlot(slot []byte) (p pairing, ok bool) {
	text := bytes.TrimSpace(slot[slotSumDigits:])
	if string(slot[:slotSumDigits]) != fmt.Sprintf("%08x", crc.Checksum(text)) {
		return p, false
	}
	err := json.Unmarshal(text, &p)
	return p, err == nil
}

func encodeSlot(p pairing) ([]byte, error) {
	text, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	slot := fmt.Appendf(nil, "%08x %-*s\n", crc.Checksum(text), slotBytes-slotSumDigits-2, "")
	if copy(slot[slotSumDigits+1:slotBytes-1], text) < len(text) {
		return nil, errors.New("the paths of the directories are too long")
	}
	return slot, nil
}

// write replaces the content durably.
func (f *pairingFile) write(p pairing) error {
	p.Format, p.Version = pairingFormat, f.Version+1
	if err := f.store(p); err != nil {
		return fmt.Errorf("write %q: %w", f.name, err)
	}
	f.pairing = p
	return nil
}

func (f *pairingFile) store(p pairing) error {
	if !f.exists() {
		slot, err := encodeSlot(p)
		if err != nil {
			return err
		}
		return ReplaceFile(f.disk, f.name, append(slot, slot...))
	}
	if f.file == nil {
		if err := f.open(); err != nil {
			return err
		}
	}
	return f.writeSlot(p)
}

// open makes what was read durable before the other slot is overwritten. A killed process may have left it in the page
// cache only.
func (f *pairingFile) open() error {
	f.close()
	file, err := f.disk.Open(f.name, host.Mode{})
	if err != nil {
		return err
	}
	f.file = file
	if err := f.writeSlot(f.pairing); err != nil {
		return err
	}
	return f.disk.SyncDir(ParentOf(f.name))
}

func (f *pairingFile) writeSlot(p pairing) error {
	slot, err := encodeSlot(p)
	if err != nil {
		return err
	}
	if err := f.file.WriteAt(int64(p.Version%2)*slotBytes, slot); err != nil {
		return err
	}
	return f.file.Sync()
}

func (f *pairingFile) close() {
	if f.file != nil {
		_ = f.file.Close() // every write was synced
		f.file = nil
	}
}
