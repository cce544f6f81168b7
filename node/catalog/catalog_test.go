package catalog

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"millrace/internal/base/level"
	"millrace/node/access"
	"millrace/node/quota"
)

func drawCommand(t *rapid.T, n int) Command {
	name := rapid.SampledFrom([]string{"a", "b", "c.d", "c_d", "e"}).Draw(t, "name")
	node := rapid.Int32Range(1, 3).Draw(t, "node")
	nodes := rapid.SliceOfN(rapid.SliceOfNDistinct(rapid.Int32Range(1, 4), 1, 3, rapid.ID), 0, 3)
	switch rapid.IntRange(0, 19).Draw(t, "command") {
	case 0:
		return RegisterBroker{Node: node, Directory: ID{byte(node)}, Lanes: node, Rack: name}
	case 1, 2, 3:
		return CreateTopic{
			ID: ID{1, byte(n)}, Name: name, Partitions: rapid.Int32Range(0, 5).Draw(t, "partitions"),
			Replication: rapid.Int16Range(0, 3).Draw(t, "replication"), Assignments: nodes.Draw(t, "assignments"),
			Configs: Configs{{"x", name}},
		}
	case 4:
		return DeleteTopic{Name: name}
	case 5:
		return CreatePartitions{Name: name, Count: rapid.Int32Range(0, 9).Draw(t, "count"), Assignments: nodes.Draw(t, "assignments")}
	case 6:
		return SetConfigs{
			Type: rapid.SampledFrom([]ResourceType{ResourceTopic, ResourceBroker, ResourceGroup}).Draw(t, "type"), Name: name,
			Full: rapid.Bool().Draw(t, "full"),
			Changes: []ConfigChange{{
				Name:  rapid.SampledFrom([]string{"x", "y"}).Draw(t, "config"),
				Op:    ConfigOp(rapid.Int8Range(0, 6).Draw(t, "op")),
				Value: rapid.SampledFrom([]string{"", "1", "1,2"}).Draw(t, "value"),
			}},
		}
	case 7:
		return AllocateProducerIDs{Node: node}
	case 8:
		return SetFeature{Name: name, Level: rapid.Int16Range(-1, 2).Draw(t, "level")}
	case 10:
		token := Token{ID: name, Owner: "User:a", Renewers: []string{name}, Expires: int64(n) * forgetTokens / 4, Credentials: []Credential{credential(1, 1)}}
		return SetToken{Token: token, New: rapid.Bool().Draw(t, "new"), Remove: rapid.Bool().Draw(t, "remove"), Now: int64(n) * forgetTokens / 3}
	case 9:
		mechanism := Mechanism(rapid.Int8Range(1, 2).Draw(t, "mechanism"))
		if rapid.Bool().Draw(t, "remove") {
			return SetUser{Name: name, Remove: []Mechanism{mechanism}}
		}
		return SetUser{Name: name, Set: []Credential{credential(mechanism, int32(n))}}
	}
	if rapid.Bool().Draw(t, "move") {
		return drawMove(t, n)
	}
	if rapid.Bool().Draw(t, "quota") {
		whom := rapid.SampledFrom([]quota.Whom{quota.Everybody, quota.Name("a"), quota.Name("b")})
		e := quota.Entity{User: whom.Draw(t, "user"), ClientID: rapid.SampledFrom([]quota.Whom{{}, quota.Everybody, quota.Name("a")}).Draw(t, "client")}
		if rapid.Bool().Draw(t, "ip") {
			e = quota.Entity{Address: e.User}
		}
		return SetQuotas{[]QuotaChange{{
			Entity: e, Key: rapid.SampledFrom([]string{"x", "y"}).Draw(t, "key"), Remove: rapid.Bool().Draw(t, "remove"),
			Rate: rapid.SampledFrom([]float64{0, 0.5, 1e300, -1}).Draw(t, "rate"),
		}}}
	}
	switch rapid.IntRange(0, 5).Draw(t, "access") {
	case 0, 1:
		entry := access.Entry{Resource: access.Topic, Pattern: access.Literal, Name: name, Principal: "User:a", Host: "*", Operation: access.Read}
		return SetACLs{Add: []ACL{{ID{byte(n)}, entry}}, Remove: []ID{{byte(rapid.IntRange(0, 60).Draw(t, "remove"))}}}
	case 2:
		return Checked{Access: uint64(rapid.IntRange(0, n+1).Draw(t, "access")), Command: DeleteTopic{Name: name}}
	}
	at := level.Level(rapid.IntRange(1, int(level.Newest)).Draw(t, "level"))
	if rapid.Bool().Draw(t, "raise") {
		return Raise{Level: at, FirstProducerID: DrawProducerIDs(uint64(n))}
	}
	c := Format{ClusterID: name, Level: at}
	if at >= level.Two {
		c.FirstProducerID = DrawProducerIDs(uint64(n))
	}
	if at >= level.Three && rapid.Bool().Draw(t, "users") {
		c.Users = []User{{name, []Credential{credential(SCRAMSHA256, 1)}}}
	}
	return c
}

// drawMove draws a command about partitions that move.
func drawMove(t *rapid.T, n int) Command {
	id := PartitionID{ID{1, byte(rapid.IntRange(0, n).Draw(t, "topic"))}, rapid.Int32Range(0, 3).Draw(t, "partition")}
	number := Numbered{id, uint64(rapid.IntRange(1, n+1).Draw(t, "number"))}
	shard := rapid.Uint64Range(1, 9).Draw(t, "shard")
	switch rapid.IntRange(0, 8).Draw(t, "step") {
	case 5:
		c := FenceShard{Shard: shard, Reason: "test", Allows: Loss(rapid.IntRange(0, 2).Draw(t, "allows"))}
		if c.Allows == LoseWhereAllowed && rapid.Bool().Draw(t, "elected") {
			c.Elected = []PartitionID{{Topic: ID{1}, Index: rapid.Int32Range(0, 3).Draw(t, "index")}}
		}
		return c
	case 6:
		return DecideFence{Shard: shard, Number: number.Number, Source: shard + 1, Clean: rapid.Bool().Draw(t, "clean")}
	case 0:
		return CancelMoves{[]PartitionID{id}}
	case 1:
		return DecideMoves{[]Decision{{number, int32(n)}}}
	case 2:
		return FinishMoves{[]Numbered{number}}
	case 3:
		return BearPartitions{[]Birth{{shard, -int32(n), []PartitionID{id, {id.Topic, id.Index + 1}}}}}
	case 4:
		return RemoveShards{[]uint64{shard}}
	}
	replicas := rapid.SliceOfNDistinct(rapid.Int32Range(1, 3), 1, 3, rapid.ID).Draw(t, "replicas")
	return MovePartitions{Token: ID{byte(n / 2)}, Reason: "test", Moves: []Reassignment{{id, replicas}, {PartitionID{id.Topic, id.Index + 1}, replicas}}}
}

// TestReplicasAgree replays commands from their bytes, through checkpoints at random places, and compares.
func TestReplicasAgree(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		live, replica, captured := Empty(), Empty(), Empty()
		records := map[string][]byte{}
		seen := map[uint64]bool{} // replica numbers
		for n := range rapid.IntRange(0, 60).Draw(t, "commands") {
			c := drawCommand(t, n)
			if LevelOf(c) > live.Level() {
				continue
			}
			before := dump(live)
			decoded, err := DecodeCommand(Encode(c, level.Newest), level.Newest)
			if err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(Encode(decoded, level.Newest), Encode(c, level.Newest)) {
				t.Fatalf("%#v is decoded as %#v", c, decoded)
			}
			next, result := Apply(live, uint64(n+1), c)
			if got := dump(live); got != before {
				t.Fatalf("%#v changed a published image", c)
			}
			again, other := Apply(replica, uint64(n+1), decoded)
			if fmt.Sprint(result.Error, result.Message, result.ProducerID) != fmt.Sprint(other.Error, other.Message, other.ProducerID) {
				t.Fatalf("%#v: results %v and %v", c, result, other)
			}
			live, replica = next, again
			checkImage(t, live, seen)
			if rapid.IntRange(0, 9).Draw(t, "checkpoint") == 0 {
				replica, captured = checkpoint(t, replica, captured, records), replica
				captured = replica
			}
		}
		if dump(live) != dump(replica) {
			t.Fatalf("live\n%s\nreplica\n%s", dump(live), dump(replica))
		}
	})
}

func checkpoint(t *rapid.T, image, captured *Image, records map[string][]byte) *Image {
	for _, r := range Records(captured, image) {
		if r.Value == nil {
			delete(records, r.Key)
		} else {
			records[r.Key] = r.Value
		}
	}
	var all []Record
	for key, value := range records {
		all = append(all, Record{key, value})
	}
	restored, err := Restore(all, level.Newest)
	if err != nil {
		t.Fatal(err)
	}
	return restored
}

// dump is everything in an image, as its checkpoint would say it.
func dump(i *Image) string {
	var b bytes.Buffer
	for _, r := range Records(Empty(), i) {
		fmt.Fprintf(&b, "%s %x\n", r.Key, r.Value)
	}
	return b.String()
}

// checkImage checks what must hold between the parts of an image.
func checkImage(t *rapid.T, i *Image, seen map[uint64]bool) {
	load := map[uint64]int32{}
	for name, topic := range i.Topics.All {
		if other, ok := i.TopicByID(topic.ID); !ok || other != topic || string(name) != topic.Name {
			t.Fatalf("topic %s is not found by its id", name)
		}
		if len(topic.Partitions) == 0 {
			t.Fatalf("topic %s has no partitions", name)
		}
		for n, p := range topic.Partitions {
			load[p.Shard]++
			s, ok := i.Shard(p.Shard)
			if !ok || s.Preferred != p.Replicas[0] || !slices.Equal(s.nodes(), slices.Sorted(slices.Values(p.Replicas))) {
				t.Fatalf("partition %s-%d on %v is in shard %d %v", name, n, p.Replicas, p.Shard, s)
			}
		}
		if !slices.IsSortedFunc(topic.Configs, func(a, b Config) int { return bytes.Compare([]byte(a.Name), []byte(b.Name)) }) {
			t.Fatalf("configs of %s are not sorted", name)
		}
	}
	for id, m := range i.Moves.All {
		_, p, ok := i.Partition(id)
		if !ok || m.ID != id || m.Decided != (p.Shard == m.To) || (!m.Decided && p.Shard != m.From) || m.From == m.To || p.Unborn {
			t.Fatalf("partition %v is on the move %+v and in %+v", id, m, p)
		}
		other := m.To
		if m.Decided {
			other = m.From
		}
		load[other]++
	}
	if i.ACLs.Len() != i.Entries.Len() || i.Access > i.Index {
		t.Fatalf("%d entries by id, %d by what they are about, changed at %d of %d", i.ACLs.Len(), i.Entries.Len(), i.Access, i.Index)
	}
	if i.Topics.Len() != i.byID.Len() || i.Topics.Len() != i.byMetric.Len() {
		t.Fatal("the maps of topics differ")
	}
	replicas := map[uint64]bool{}
	for id, s := range i.Shards.All {
		if s.Partitions != load[uint64(id)] || s.ID != uint64(id) || s.ID >= i.NextShard {
			t.Fatalf("shard %d says %d partitions, has %d", id, s.Partitions, load[uint64(id)])
		}
		for _, m := range s.Members {
			if replicas[m.Replica] || m.Replica >= i.NextReplica {
				t.Fatalf("replica number %d is issued twice", m.Replica)
			}
			replicas[m.Replica] = true
			seen[m.Replica] = true
		}
	}
}

func TestHostileCommands(t *testing.T) {
	whole := Encode(CreateTopic{ID: ID{1}, Name: "t", Assignments: [][]int32{{1}}, Configs: Configs{{"a", "b"}}}, level.Newest)
	for n := range whole {
		if _, err := DecodeCommand(whole[:n], level.Newest); err == nil {
			t.Errorf("the first %d of %d bytes are taken for a command", n, len(whole))
		}
	}
	for _, b := range [][]byte{
		append(slices.Clone(whole), 0),
		{kindCreateTopic, 1},
		{kindRegisterBroker, 2},
		{99, 0},
		{kindCreatePartitions, 0, 0, 0, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f}, // a hostile count
	} {
		if c, err := DecodeCommand(b, level.Newest); err == nil {
			t.Errorf("%x is taken for %#v", b, c)
		}
	}
}

func FuzzDecodeCommand(f *testing.F) {
	f.Add(Encode(CreateTopic{ID: ID{1}, Name: "t", Partitions: 3, Replication: 1}, level.Newest))
	f.Add(Encode(SetConfigs{Type: ResourceTopic, Name: "t", Changes: []ConfigChange{{Name: "a"}}}, level.Newest))
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := DecodeCommand(b, level.Newest)
		if err != nil {
			return
		}
		again, err := DecodeCommand(Encode(c, level.Newest), level.Newest)
		if err != nil || !bytes.Equal(Encode(again, level.Newest), Encode(c, level.Newest)) {
			t.Fatalf("%#v is decoded as %#v, %v", c, again, err)
		}
	})
}

func TestIDs(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var id ID
		copy(id[:], rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "id"))
		got, err := ParseID(id.String())
		if err != nil || got != id || len(id.String()) != 22 {
			t.Fatalf("%v is read as %v, %v", id, got, err)
		}
	})
	if _, err := ParseID("short"); err == nil {
		t.Fatal("a short id is taken")
	}
}

func BenchmarkCreateTopic(b *testing.B) {
	image, _ := Apply(Empty(), 1, RegisterBroker{Node: 1, Lanes: 2})
	for n := uint64(2); b.Loop(); n++ {
		next, result := Apply(image, n, CreateTopic{ID: ID{byte(n), byte(n >> 8), byte(n >> 16)}, Name: fmt.Sprint("t", n), Partitions: 1, Replication: 1})
		if result.Error == 0 {
			image = next
		}
	}
}
