package wal

import (
	"bytes"
	crand "crypto/rand"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/node/host/machine"
)

// secure saves the real crypto/rand.Reader, which the simulator replaces for the whole process.
var secure = crand.Reader

// hostWithDisk returns a real host whose disk is replaced by m.
func hostWithDisk(t testing.TB, m *memDisk) host.Host {
	h, _, err := machine.New(machine.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	h.Disk, h.Secure = m, secure
	return h
}

var tinyOptions = Options{FileSize: 32 << 10, FirstFileSize: 16 << 10, MaxBytes: 128 << 10, MarkAfter: time.Hour}

// writeSmallLog appends every smallStep, waiting for each, and records the acknowledgements among m's operations. The
// steps cause files to be rotated, relocated and reused.
func writeSmallLog(t testing.TB, h host.Host, m *memDisk) {
	log, _, err := Open(h, tinyOptions)
	if err != nil {
		t.Fatal(err)
	}
	for i := range smallSteps {
		done := host.NewFuture[error](h.Tasks)
		a := smallStep(i)
		a.Done = func(err error) { done.Set(err) }
		log.Submit(a)
		if err := done.Get(); err != nil {
			t.Fatal(err)
		}
		m.record(diskOp{kind: "ack", ack: i + 1})
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
}

const smallSteps = 40

// smallStep returns append i of a fixed workload. Each cycle of six has a hard state for shard 2, then four entries and
// a checkpoint for shard 1.
func smallStep(i int) Append {
	n := uint64(i)
	switch {
	case i%6 == 5:
		return Append{Shard: 1, Compact: smallIndex(i) - 1, State: []State{
			{"a", bytes.Repeat([]byte{byte(i)}, 300)}, {fmt.Sprint("b", i), []byte{byte(i)}}, {fmt.Sprint("b", i-6), nil},
		}}
	case i%6 == 0:
		return Append{Shard: 2, HardState: &HardState{Term: n, Vote: n, Commit: n}}
	}
	return Append{Shard: 1, HardState: &HardState{Term: n, Vote: 1, Commit: n}, Entries: []Entry{
		// Not every step adds an entry, so the index differs from i.
		{
			Index: smallIndex(i), Term: n, Data: []byte{byte(i)},
			Payload: Payload{Parts: [][]byte{bytes.Repeat([]byte{byte(i)}, 5000)}},
		},
	}}
}

// smallIndex returns the last index of shard 1 after step i. A step with i%6 == 3 supersedes the previous entry.
func smallIndex(i int) uint64 {
	index := uint64(0)
	for j := range i + 1 {
		if j%6 != 5 && j%6 != 0 && j%6 != 3 {
			index++
		}
	}
	return index
}

// TestEveryCrash simulates a power failure at every disk operation of a small workload. It tries every subset of the
// blocks of the interrupted write, random subsets of its sectors, and every subset of the unsynced directory changes.
// Recovery must return everything acknowledged and nothing that was not submitted.
func TestEveryCrash(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	m := newMemDisk()
	h := hostWithDisk(t, m)
	writeSmallLog(t, h, m)
	r := rand.New(rand.NewPCG(1, 2))
	acked, images := 0, 0
	for n := range len(m.ops) + 1 {
		if n > 0 && m.ops[n-1].kind == "ack" {
			acked = m.ops[n-1].ack
		}
		for _, sectors := range sectorSets(m, n, r) {
			for names := range 1 << m.pendingNames(n) {
				image := m.image(n, func(i int) bool { return names>>i&1 == 1 }, sectors)
				h.Disk = image
				if err := checkSmall(h, acked); err != nil {
					t.Fatalf("after %d of %d operations, %d acknowledged, names %b: %v",
						n, len(m.ops), acked, names, err)
				}
				images++
			}
		}
	}
	t.Logf("%d operations, %d images", len(m.ops), images)
}

// sectorSets returns the ways to tear operation n, each as a function that reports whether a sector reached the disk.
func sectorSets(m *memDisk, n int, r *rand.Rand) []func(int) bool {
	sets := []func(int) bool{func(int) bool { return false }}
	if n == len(m.ops) || m.ops[n].kind != "write" || !m.ops[n].durable {
		return sets
	}
	blocks := len(m.ops[n].data) / host.Align
	for set := range 1 << min(blocks, 4) {
		sets = append(sets, func(s int) bool { return set>>(s/8%4)&1 == 1 })
	}
	for range 8 {
		set := make([]uint64, blocks*8/64+1)
		for i := range set {
			set[i] = r.Uint64() | r.Uint64()
		}
		sets = append(sets, func(s int) bool { return bits.TrailingZeros64(set[s/64]>>(s%64)) == 0 })
	}
	return sets
}

// checkSmall recovers a crash image of writeSmallLog and verifies it, then appends, reopens and verifies it again.
func checkSmall(h host.Host, acked int) error {
	log, shards, err := Open(h, tinyOptions)
	if err != nil {
		return err
	}
	steps, err := matchSmall(log, shards, acked)
	if err != nil {
		return err
	}
	done := host.NewFuture[error](h.Tasks)
	log.Submit(Append{Shard: 3, HardState: &HardState{Term: 9}, Done: func(err error) { done.Set(err) }})
	if err := done.Get(); err != nil {
		return err
	}
	if err := log.Close(); err != nil {
		return err
	}
	log, shards, err = Open(h, tinyOptions)
	if err != nil {
		return fmt.Errorf("second recovery: %w", err)
	}
	if last := shards[len(shards)-1]; last.ID != 3 || last.HardState.Term != 9 {
		return fmt.Errorf("second recovery: got %v, want shard 3 with term 9 last", shards)
	}
	if _, err := matchSmall(log, shards[:len(shards)-1], steps); err != nil {
		return fmt.Errorf("second recovery: %w", err)
	}
	return log.Close()
}

// matchSmall returns the number of steps that the recovered shards reflect, which must be acked or acked+1.
func matchSmall(log *Log, shards []RecoveredShard, acked int) (int, error) {
	got := describe(log, shards)
	for steps := acked; steps <= min(acked+1, smallSteps); steps++ {
		if got == describeSmall(steps) {
			return steps, nil
		}
	}
	return 0, fmt.Errorf("recovered\n%s\nacknowledged\n%s", got, describeSmall(acked))
}

func describe(log *Log, shards []RecoveredShard) string {
	var b bytes.Buffer
	for _, s := range shards {
		fmt.Fprintf(&b, "shard %d %v compact %d", s.ID, s.HardState, s.Compact)
		for _, e := range s.Entries {
			p, err := log.ReadPayload(e.At)
			if err != nil {
				return err.Error()
			}
			fmt.Fprintf(&b, " %d.%d=%d+%d×%d", e.Index, e.Term, e.Data[0], p.Bytes()[0], len(p.Bytes()))
			p.Release()
		}
		for _, st := range s.State {
			fmt.Fprintf(&b, " %s=%d×%d", st.Key, st.Value[0], len(st.Value))
		}
		b.WriteByte('\n')
	}
	return b.String()
}

func describeSmall(steps int) string {
	var b bytes.Buffer
	var hard [3]HardState
	var compact uint64
	var entries []string
	first := uint64(1)
	state := map[string]string{}
	for i := range steps {
		a := smallStep(i)
		if a.HardState != nil {
			hard[a.Shard] = *a.HardState
		}
		for _, e := range a.Entries {
			entries = append(entries[:e.Index-first], fmt.Sprintf(" %d.%d=%d+%d×%d", e.Index, e.Term, i, i, 5000))
		}
		if a.Compact > compact {
			drop := min(int(a.Compact-first+1), len(entries))
			entries, first, compact = entries[drop:], first+uint64(drop), a.Compact
		}
		for _, s := range a.State {
			if s.Value == nil {
				delete(state, s.Key)
			} else {
				state[s.Key] = fmt.Sprintf(" %s=%d×%d", s.Key, i, len(s.Value))
			}
		}
	}
	if steps > 1 {
		fmt.Fprintf(&b, "shard 1 %v compact %d", hard[1], compact)
		for _, e := range entries {
			b.WriteString(e)
		}
		var keys []string
		for k := range state {
			keys = append(keys, k)
		}
		slices.Sort(keys)
		for _, k := range keys {
			b.WriteString(state[k])
		}
		b.WriteByte('\n')
	}
	if steps > 0 {
		fmt.Fprintf(&b, "shard 2 %v compact 0\n", hard[2])
	}
	return b.String()
}
