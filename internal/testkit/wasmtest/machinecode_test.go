package wasmtest

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/tetratelabs/wazero"
)

func TestStraighten(t *testing.T) {
	// A check as wazero writes it, with its context in r8.
	check, _ := hex.DecodeString("0f8327000000" + "49896038" + "4989a880040000" + "bd04000000" + "418928" +
		"488d2df9ffffff" + "49896830" + "498b6810" + "498b6018" + "c3")
	otherExit := bytes.Replace(check, setsOutOfBounds, []byte{0xbd, 3, 0, 0, 0}, 1)
	end := make([]byte, maxReportBytes)
	code := slices.Concat(check, otherExit, check, end)
	// The jump leads 90 bytes back, to the first report.
	reversed, _ := hex.DecodeString("0f82a6ffffff" + "2e0f1f840000000000" + strings.Repeat("662e0f1f840000000000", 3))
	want := slices.Concat(check, otherExit, reversed, end)
	if n := straighten(code); n != 1 || !bytes.Equal(code, want) {
		t.Errorf("got %d changes and\n%x\nwant 1 and\n%x", n, code, want)
	}
}

// This test fails when a release of wazero changes its cache or its checks, which would make guests slower unnoticed.
func TestWazerosCodeIsStraightened(t *testing.T) {
	if runtime.GOARCH != "amd64" {
		t.Skip("only amd64's code is edited")
	}
	// A module with one page, and a function f(address) that loads from 24 rising offsets.
	var loads []byte
	for i := range byte(24) {
		loads = append(loads, 0x20, 0, 0x28, 2, 4*i, 0x1a)
	}
	head, _ := hex.DecodeString("0061736d01000000" + "01050160017f00" + "03020100" + "0503010001" + "07050101660000")
	body := slices.Concat([]byte{0}, loads, []byte{0x0b})
	section := slices.Concat(binary.AppendUvarint([]byte{1}, uint64(len(body))), body)
	wasm := slices.Concat(head, binary.AppendUvarint([]byte{0x0a}, uint64(len(section))), section)
	dir, g := t.TempDir(), &Guest{}
	if err := g.compile(t.Context(), wasm, dir); err != nil {
		t.Fatal(err)
	}
	g.Close()
	if !straightenChecks(dir) {
		t.Fatal("got no change of the machine code, want some")
	}
	if err := g.compile(t.Context(), wasm, dir); err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	module, err := g.runtime.InstantiateModule(t.Context(), g.module, wazero.NewModuleConfig())
	if err != nil {
		t.Fatal(err)
	}
	const lastValid = pageBytes - 24*4
	for address, wantTrap := range map[uint64]bool{0: false, lastValid: false, lastValid + 1: true} {
		if _, err := module.ExportedFunction("f").Call(t.Context(), address); (err != nil) != wantTrap {
			t.Errorf("address %d: got %v, want a trap: %t", address, err, wantTrap)
		}
	}
}
