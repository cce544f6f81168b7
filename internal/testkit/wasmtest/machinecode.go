package wasmtest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

// On amd64, wazero writes each bounds check as a jump over the code that reports its failure. A guest has a million
// of these jumps, far more than a processor can remember, and it predicts an unknown jump as not taken. This file
// reverses the checks in wazero's cache: a failure jumps to a shared report, and the usual path runs on through no-ops.
// A guest computes the same either way, so a file of another form just stays as it is.

// temporarySuffix ends the names of incomplete files, also those of wazero.
const temporarySuffix = ".tmp"

// straightenChecks edits the machine code in a directory of wazero's cache, and reports whether it has changed any.
// A failure only leaves the slower code.
func straightenChecks(cacheDir string) (changed bool) {
	if runtime.GOARCH != "amd64" {
		return false
	}
	names, _ := fs.Glob(os.DirFS(cacheDir), "wazero-*/*")
	for _, name := range names {
		if strings.HasSuffix(name, temporarySuffix) { // another process is writing it
			continue
		}
		file := filepath.Join(cacheDir, name)
		data, _ := os.ReadFile(file)
		code, checksum := codeOf(data)
		if code == nil || straighten(code) == 0 {
			continue
		}
		binary.LittleEndian.PutUint32(checksum, checksumOf(code))
		if replaceFile(file, data) == nil {
			changed = true
		}
	}
	return changed
}

func checksumOf(code []byte) uint32 { return crc32.Checksum(code, crc32.MakeTable(crc32.Castagnoli)) }

// codeOf returns the machine code and its checksum within a file of wazero's cache, or nil if they do not match.
func codeOf(file []byte) (code, checksum []byte) {
	rest := bytes.NewBuffer(file)
	number := func(size int) int {
		var b [8]byte
		copy(b[:], rest.Next(size))
		return int(min(binary.LittleEndian.Uint64(b[:]), uint64(len(file))))
	}
	if string(rest.Next(len("WAZEVO"))) != "WAZEVO" {
		return nil, nil
	}
	rest.Next(number(1))     // the version
	rest.Next(8 * number(4)) // the offsets of the functions
	code = rest.Next(number(8))
	checksum = rest.Next(4)
	if len(checksum) < 4 || binary.LittleEndian.Uint32(checksum) != checksumOf(code) {
		return nil, nil
	}
	return code, checksum
}

// replaceFile is atomic, because another process may be reading the file.
func replaceFile(name string, data []byte) error {
	f, err := os.CreateTemp(filepath.Dir(name), "*"+temporarySuffix)
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	_, err = f.Write(data)
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), name)
}

const (
	// jumpBytes is the size of a conditional jump: two for the opcode, and four for the distance.
	jumpBytes = 6
	// The second bytes of the opcodes.
	jumpIfBelow, jumpUnlessBelow = 0x82, 0x83
	// The sizes of a report differ by the register that has wazero's context.
	minReportBytes, maxReportBytes = 38, 46
)

var (
	// setsOutOfBounds is `mov ebp, 4`, the exit code of an access out of bounds.
	setsOutOfBounds = []byte{0xbd, 4, 0, 0, 0}
	// savesPlace is `lea rbp, [rip-7]`, the only instruction of a report that depends on its place.
	savesPlace = []byte{0x48, 0x8d, 0x2d, 0xf9, 0xff, 0xff, 0xff}
	// noOp is the longest no-op that all processors decode quickly. It stays one without its first three bytes.
	noOp = []byte{0x66, 0x66, 0x2e, 0x0f, 0x1f, 0x84, 0, 0, 0, 0, 0}
)

// straighten reverses the bounds checks, except the first with each report, and returns their number.
func straighten(code []byte) (reversed int) {
	shared := map[string]int{}
	for at := 0; ; {
		i := bytes.Index(code[at:], []byte{0x0f, jumpUnlessBelow})
		if i < 0 {
			return reversed
		}
		jump := code[at+i:]
		at += i + 2
		report := reportAfter(jump)
		if report == nil {
			continue
		}
		start := len(code) - len(jump) + jumpBytes
		first, ok := shared[string(report)]
		if !ok {
			shared[string(report)] = start
			continue
		}
		jump[1] = jumpIfBelow
		binary.LittleEndian.PutUint32(jump[2:], uint32(first-start))
		fillWithNoOps(report)
		reversed++
	}
}

// reportAfter returns the code that a jump skips, if that reports an access out of bounds.
func reportAfter(jump []byte) []byte {
	const ret = 0xc3
	if len(jump) < jumpBytes+maxReportBytes {
		return nil
	}
	size := binary.LittleEndian.Uint32(jump[2:])
	if size < minReportBytes || size > maxReportBytes {
		return nil
	}
	report := jump[jumpBytes:][:size]
	if report[size-1] != ret || !bytes.Contains(report, setsOutOfBounds) || !bytes.Contains(report, savesPlace) {
		return nil
	}
	return report
}

// fillWithNoOps fills at least minReportBytes with instructions of 8 to 11 bytes.
func fillWithNoOps(code []byte) {
	for left := (len(code) + len(noOp) - 1) / len(noOp); left > 0; left-- {
		code = code[copy(code, noOp[len(noOp)-len(code)/left:]):]
	}
}
