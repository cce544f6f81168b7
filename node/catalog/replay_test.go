package catalog

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"millrace/internal/base/level"
)

// history generates commands that place partitions, or change what placement depends on.
type history struct {
	*rand.Rand
	image                    *Image
	brokers, racks, machines int32
}

func newHistory(at level.Level, seed uint64) *history {
	h := &history{Rand: rand.New(rand.NewPCG(seed, 1))}
	h.brokers, h.racks, h.machines = 2+h.Int32N(20), h.Int32N(4), h.Int32N(4)
	h.image, _ = Apply(Empty(), 1, Format{ClusterID: "c", Level: at})
	return h
}

// step applies a random command of the image's level.
func (h *history) step() (result Result) {
	if c := h.command(); LevelOf(c) <= h.image.Level() {
		h.image, result = Apply(h.image, h.image.Index+1, c)
	}
	return result
}

func (h *history) id() ID { return ID{1, byte(h.image.Index), byte(h.image.Index >> 8)} }

func (h *history) command() Command {
	name := fmt.Sprint("t", h.IntN(30))
	t, exists := h.image.Topic(name)
	if h.IntN(3) == 0 {
		return h.brokerCommand()
	}
	if !exists {
		return CreateTopic{ID: h.id(), Name: name, Partitions: 1 + h.Int32N(20), Replication: int16(1 + h.IntN(4))}
	}
	id := PartitionID{t.ID, h.Int32N(int32(len(t.Partitions)))}
	shard := t.Partitions[id.Index].Shard
	switch h.IntN(8) {
	case 0:
		return DeleteTopic{Name: name}
	case 1:
		return CreatePartitions{Name: name, Count: int32(len(t.Partitions)) + h.Int32N(9)}
	case 2:
		return RemoveShards{[]uint64{h.Uint64N(h.image.NextShard), h.Uint64N(h.image.NextShard)}}
	case 3:
		return FenceShard{Shard: shard}
	case 4:
		return BearPartitions{[]Birth{{Shard: t.Partitions[0].Shard, Partitions: []PartitionID{{t.ID, 0}}}}}
	case 5:
		id.Index = 0
	case 6:
		for _, m := range h.image.Moves.All {
			if m.Decided {
				return FinishMoves{[]Numbered{{m.ID, m.Number}}}
			}
			if h.IntN(2) == 0 {
				return DecideMoves{[]Decision{{Numbered: Numbered{m.ID, m.Number}}}}
			}
		}
	}
	replicas := []int32{h.Int32N(h.brokers), h.Int32N(h.brokers)}
	return MovePartitions{Token: h.id(), Moves: []Reassignment{{id, replicas}, {PartitionID{t.ID, 1}, replicas}}}
}

func (h *history) brokerCommand() Command {
	node := h.Int32N(h.brokers)
	c := RegisterBroker{Node: node, Directory: h.id(), Lanes: 1 + h.Int32N(4)}
	if h.racks > 0 {
		c.Rack = fmt.Sprint("r", h.Int32N(h.racks))
	}
	if h.machines > 0 {
		c.Machine = fmt.Sprint(c.Rack, "m", h.Int32N(h.machines))
	}
	b, registered := h.image.Broker(node)
	if !registered {
		return c
	}
	if _, gone := h.image.Gone.Get(b.Directory); gone {
		return AdmitBroker{Node: node, Directory: h.id()}
	}
	switch h.IntN(7) {
	case 0, 1:
		return FenceBroker{Node: node, Epoch: b.Epoch, Fenced: !b.Fenced}
	case 2:
		return SetConfigs{Type: ResourceBroker, Name: fmt.Sprint(node), Changes: []ConfigChange{{Name: DrainConfig, Value: fmt.Sprint(h.IntN(3) == 0)}}}
	case 3:
		return LoseDirectory{Node: node, Directory: b.Directory}
	case 4:
		return UnregisterBroker{Node: node}
	}
	c.Directory = b.Directory
	return c
}

// Every replica places partitions when it applies a command, whatever its release, and again when it replays its log.
// A different digest means that replicas would disagree. Never update one: change placement at a new feature level.
func TestPlacementOfReleasedLevelsNeverChanges(t *testing.T) {
	for at, want := range map[level.Level]string{
		level.One:   "78e20a67e126fc38895604b3",
		level.Three: "ea46e8991162a4e66c8f1f99",
		level.Four:  "9aaa970f92287558cfc4fa04",
		level.Five:  "dc1e7a2a6f8be30f856b49a3",
		level.Six:   "7dd4a9902b7d2f7008f7ac6c",
	} {
		digest := sha256.New()
		for seed := range uint64(12) {
			h := newHistory(at, seed)
			for range 500 {
				before := h.image
				digest.Write(EncodeResult(h.step(), at))
				for _, r := range Records(before, h.image) {
					digest.Write(append([]byte(r.Key), r.Value...))
				}
			}
		}
		if got := fmt.Sprintf("%x", digest.Sum(nil)[:12]); got != want {
			t.Errorf("level %d: got digest %s, want %s", at, got, want)
		}
	}
}

func TestARestoredImagePlacesAlike(t *testing.T) { checkRestoredImage(t) }

// checkRestoredImage compares the indexes that commands have updated with those built from a snapshot.
func checkRestoredImage(t testing.TB) {
	for seed := range uint64(6) {
		h := newHistory(level.Newest, seed)
		for range 50 {
			for range 10 {
				h.step()
			}
			records := Records(Empty(), h.image)
			slices.Reverse(records) // a checkpoint has them in any order
			restored, err := Restore(records, level.Newest)
			if err != nil {
				t.Fatal(err)
			}
			if !reflect.DeepEqual(restored.placed, h.image.placed) {
				t.Fatalf("seed %d, command %d: got another shard index from the snapshot, want the same", seed, h.image.Index)
			}
			c := CreateTopic{ID: ID{2}, Name: "probe", Partitions: 30, Replication: 3}
			_, got := Apply(restored, 0, c)
			_, want := Apply(h.image, 0, c)
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d: got placement %x, want %x", seed, EncodeResult(got, level.Newest), EncodeResult(want, level.Newest))
			}
		}
	}
}

func TestLocalTopicsFollowAnyImage(t *testing.T) {
	h := newHistory(level.Newest, 1)
	var images []*Image
	var local LocalTopics
	for n := range 500 {
		h.step()
		if n%20 == 0 {
			h.image, _ = Apply(h.image, h.image.Index+1, SoftDeleteTopic{Name: fmt.Sprint("t", n/20)})
		}
		images = append(images, h.image)
		image := images[h.IntN(len(images))]
		local = local.At(image, 1)
		want := slices.DeleteFunc(slices.Collect(image.StoredTopics), func(t *Topic) bool {
			return !slices.ContainsFunc(t.Partitions, func(p *Partition) bool { return slices.Contains(p.Replicas, 1) })
		})
		if got := slices.Collect(local.Stored); !slices.Equal(got, want) {
			t.Fatalf("image %d: got topics %v, want %v", image.Index, got, want)
		}
	}
}
