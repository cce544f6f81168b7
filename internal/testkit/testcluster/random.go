package testcluster

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"reflect"
	"sync"

	"go.etcd.io/raft/v3"
)

// seededRandom is host.Random and host.Host.Secure for one run of a broker. Each call site has its own sequence, so that the order
// in which unrelated tasks draw does not matter.
type seededRandom struct {
	key   string
	mu    sync.Mutex
	draws map[string]uint64
}

func newSeededRandom(seed uint64, broker int32, run int) *seededRandom {
	return &seededRandom{key: fmt.Sprint(seed, broker, run), draws: map[string]uint64{}}
}

func (r *seededRandom) next(site string) [sha256.Size]byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.draws[site]++
	return sha256.Sum256(fmt.Appendln(nil, r.key, site, r.draws[site]))
}

func (r *seededRandom) Uint64(site string) uint64 {
	sum := r.next(site)
	return binary.BigEndian.Uint64(sum[:])
}

// Read has only the length to tell its call sites apart.
func (r *seededRandom) Read(p []byte) (int, error) {
	return rand.NewChaCha8(r.next(fmt.Sprint("read-", len(p)))).Read(p)
}

// SetElectionTimeout implements shard.ElectionTimeoutSetter. Like Raft's own, the timeout is uniform in [ticks, 2*ticks), and
// changes with the term.
func (r *seededRandom) SetElectionTimeout(node *raft.RawNode, shard uint64, ticks int) {
	if timeout := electionTimeoutOf(node); timeout != nil {
		sum := sha256.Sum256(fmt.Appendln(nil, r.key, "election", shard, node.BasicStatus().GetTerm()))
		*timeout = ticks + int(binary.BigEndian.Uint16(sum[:]))%ticks
	}
}

// electionTimeoutOf returns the unexported field that Raft fills from crypto/rand.Reader. Replacing that reader, as the simulator
// does, would affect the program under test. The result is nil if the user's module selects a version of Raft without the field;
// elections then stay random.
func electionTimeoutOf(node *raft.RawNode) *int {
	state := reflect.Indirect(reflect.ValueOf(node).Elem().FieldByName("raft"))
	if state.Kind() != reflect.Struct {
		return nil
	}
	field := state.FieldByName("randomizedElectionTimeout")
	if field.Kind() != reflect.Int {
		return nil
	}
	return (*int)(field.Addr().UnsafePointer())
}
