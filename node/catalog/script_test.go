package catalog

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"millrace/internal/base/level"
	"millrace/node/access"
	"millrace/node/quota"
)

var update = flag.Bool("update", false, "write what the scripts print as what they should print")

// TestScripts runs the scripts in testdata. A line is a command, what follows it (with "  " in front) is what it printed:
//
//	format CLUSTER [level=N] [USER ...]
//	raise LEVEL                                    finish an upgrade
//	broker NODE [rack=R] [machine=M] [lanes=N] [directory=D]   register a node
//	create NAME [partitions=N] [replication=N] [assign=1,2/2,3] [NAME=VALUE ...]
//	delete NAME
//	grow NAME COUNT [assign=1,2/2,3]
//	configs TYPE/NAME [full] NAME=VALUE | -NAME | NAME+=LIST | NAME-=LIST ...
//	producer-ids NODE
//	feature NAME LEVEL
//	quota ENTITY KEY=RATE | -KEY ...               ENTITY is user=NAME,client-id=NAME or ip=NAME; * is the default
//	acl ID allow|deny PRINCIPAL OPERATION NAME[...] [remove=ID] [checked=INDEX]
//	acl remove=ID
//	user NAME MECHANISM=ITERATIONS | -MECHANISM ...
//	move NAME/PARTITION=1,2 ... [token=N]          to other replicas
//	cancel | decide | finish NAME/PARTITION ...    what the catalog says of the moves under way
//	bear SHARD BASE NAME/PARTITION ...             the leader epochs of new partitions
//	remove-shards SHARD ...
//	show            the whole image
//	checkpoint      the records since the last checkpoint; then the image is restored from all of them
func TestScripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no scripts", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			got := runScript(t, string(want))
			if *update {
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			} else if got != string(want) {
				t.Errorf("%s prints\n%s", file, got)
			}
		})
	}
}

type script struct {
	t                *testing.T
	image, captured  *Image
	records          map[string][]byte
	index, nextTopic uint64
}

func runScript(t *testing.T, text string) string {
	s := &script{t: t, image: Empty(), captured: Empty(), records: map[string][]byte{}}
	var out strings.Builder
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		if strings.HasPrefix(line, "  ") {
			continue
		}
		fmt.Fprintln(&out, line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		for printed := range strings.Lines(s.run(strings.Fields(line))) {
			fmt.Fprint(&out, "  ", printed)
		}
	}
	return out.String()
}

func (s *script) run(words []string) string {
	options, flags := map[string]string{}, []string{}
	for _, w := range words[1:] {
		if name, value, ok := strings.Cut(w, "="); ok && words[0] != "configs" && words[0] != "quota" && words[0] != "user" && words[0] != "move" {
			options[name] = value
		} else {
			flags = append(flags, w)
		}
	}
	switch words[0] {
	case "show":
		return show(s.image)
	case "checkpoint":
		return s.checkpoint()
	}
	next, result := s.apply(s.command(words[0], flags, options))
	s.image = next
	return printResult(result)
}

// apply goes through the encoding, as a replica does.
func (s *script) apply(c Command) (*Image, Result) {
	decoded, err := DecodeCommand(Encode(c, s.image.Level()), level.Newest)
	if err != nil {
		s.t.Fatalf("decode %#v: %v", c, err)
	}
	s.index++
	return Apply(s.image, s.index, decoded)
}

func (s *script) command(name string, args []string, options map[string]string) Command {
	number := func(text string) int32 {
		n, err := strconv.Atoi(text)
		if err != nil {
			s.t.Fatal(err)
		}
		return int32(n)
	}
	option := func(name string, otherwise int32) int32 {
		if v, ok := options[name]; ok {
			delete(options, name)
			return number(v)
		}
		return otherwise
	}
	switch name {
	case "format":
		c := Format{ClusterID: args[0], Level: level.Level(option("level", 1)), FirstProducerID: DrawProducerIDs(7)}
		for _, user := range args[1:] {
			c.Users = append(c.Users, User{user, []Credential{credential(SCRAMSHA512, 4096)}})
		}
		return c
	case "raise":
		return Raise{Level: level.Level(number(args[0])), FirstProducerID: DrawProducerIDs(1<<17 + 41)}
	case "broker":
		return RegisterBroker{
			Node: number(args[0]), Directory: ID{byte(option("directory", number(args[0])))}, Rack: options["rack"], Machine: options["machine"],
			Lanes: option("lanes", 1), Listeners: []Listener{{Name: "PLAINTEXT", Host: "host" + args[0], Port: 9092}},
		}
	case "create":
		s.nextTopic++
		c := CreateTopic{
			ID: ID{15: byte(s.nextTopic)}, Name: args[0], Partitions: option("partitions", 1),
			Replication: int16(option("replication", 1)), Assignments: assignments(options["assign"], number),
		}
		delete(options, "assign")
		for name, value := range options {
			c.Configs = c.Configs.with(name, value)
		}
		return c
	case "delete":
		return DeleteTopic{Name: args[0]}
	case "grow":
		return CreatePartitions{Name: args[0], Count: number(args[1]), Assignments: assignments(options["assign"], number)}
	case "configs":
		return setConfigs(args, number)
	case "quota":
		return setQuotas(s.t, args)
	case "producer-ids":
		return AllocateProducerIDs{Node: number(args[0])}
	case "acl":
		return setACLs(args, options, number)
	case "feature":
		return SetFeature{Name: args[0], Level: int16(number(args[1]))}
	case "user":
		return setUser(args, number)
	}
	if c := s.move(name, args, number); c != nil {
		return c
	}
	s.t.Fatalf("unknown command %q", name)
	return nil
}

// move reads the commands about partitions that move; nil when it is none of them.
func (s *script) move(name string, args []string, number func(string) int32) Command {
	partition := func(text string) PartitionID {
		topic, index, _ := strings.Cut(text, "/")
		t, _ := s.image.Topic(topic)
		return PartitionID{t.ID, number(index)}
	}
	var ids []PartitionID
	if name == "cancel" || name == "decide" || name == "finish" {
		for _, a := range args {
			ids = append(ids, partition(a))
		}
	}
	switch name {
	case "move":
		c := MovePartitions{Reason: "a test"}
		for _, a := range args {
			if id, replicas, _ := strings.Cut(a, "="); id == "token" {
				c.Token = ID{byte(number(replicas))}
			} else {
				c.Moves = append(c.Moves, Reassignment{partition(id), assignments(replicas, number)[0]})
			}
		}
		return c
	case "cancel":
		return CancelMoves{ids}
	case "decide", "finish":
		var decisions DecideMoves
		var done FinishMoves
		for _, id := range ids {
			n := Numbered{ID: id}
			if m, ok := s.image.Moves.Get(id); ok {
				n.Number = m.Number
			}
			decisions.Decisions, done.Done = append(decisions.Decisions, Decision{n, 7}), append(done.Done, n)
		}
		if name == "decide" {
			return decisions
		}
		return done
	case "bear":
		b := Birth{Shard: uint64(number(args[0])), Base: number(args[1])}
		for _, a := range args[2:] {
			b.Partitions = append(b.Partitions, partition(a))
		}
		return BearPartitions{[]Birth{b}}
	case "remove-shards":
		var c RemoveShards
		for _, a := range args {
			c.Shards = append(c.Shards, uint64(number(a)))
		}
		return c
	}
	return nil
}

func setACLs(args []string, options map[string]string, number func(string) int32) Command {
	var c SetACLs
	if id, ok := options["remove"]; ok {
		c.Remove = []ID{{byte(number(id))}}
	}
	if len(args) > 0 {
		e := access.Entry{Resource: access.Topic, Pattern: access.Literal, Principal: args[2], Operation: access.Operation(number(args[3])), Host: "*", Allow: args[1] == "allow"}
		prefixed := false
		if e.Name, prefixed = strings.CutSuffix(args[4], "..."); prefixed {
			e.Pattern = access.Prefixed
		}
		c.Add = []ACL{{ID{byte(number(args[0]))}, e}}
	}
	if at, ok := options["checked"]; ok {
		return Checked{Access: uint64(number(at)), Command: c}
	}
	return c
}

func assignments(text string, number func(string) int32) (out [][]int32) {
	if text == "" {
		return nil
	}
	for p := range strings.SplitSeq(text, "/") {
		var nodes []int32
		for n := range strings.SplitSeq(p, ",") {
			nodes = append(nodes, number(n))
		}
		out = append(out, nodes)
	}
	return out
}

func setConfigs(args []string, number func(string) int32) Command {
	kind, name, _ := strings.Cut(args[0], "/")
	c := SetConfigs{Type: ResourceType(number(kind)), Name: name}
	for _, a := range args[1:] {
		name, value, set := strings.Cut(a, "=")
		switch {
		case a == "full":
			c.Full = true
		case !set:
			c.Changes = append(c.Changes, ConfigChange{Name: strings.TrimPrefix(a, "-"), Op: ConfigDelete})
		case strings.HasSuffix(name, "+"):
			c.Changes = append(c.Changes, ConfigChange{Name: name[:len(name)-1], Op: ConfigAppend, Value: value, Default: "delete"})
		case strings.HasSuffix(name, "-"):
			c.Changes = append(c.Changes, ConfigChange{Name: name[:len(name)-1], Op: ConfigSubtract, Value: value, Default: "delete"})
		default:
			c.Changes = append(c.Changes, ConfigChange{Name: name, Op: ConfigSet, Value: value})
		}
	}
	return c
}

func setQuotas(t *testing.T, args []string) Command {
	var e quota.Entity
	for part := range strings.SplitSeq(args[0], ",") {
		kind, name, _ := strings.Cut(part, "=")
		whom := quota.Name(name)
		if name == "*" {
			whom = quota.Everybody
		}
		switch kind {
		case "user":
			e.User = whom
		case "client-id":
			e.ClientID = whom
		case "ip":
			e.Address = whom
		}
	}
	var c SetQuotas
	for _, a := range args[1:] {
		key, value, set := strings.Cut(a, "=")
		change := QuotaChange{Entity: e, Key: strings.TrimPrefix(key, "-"), Remove: !set}
		if set {
			var err error
			if change.Rate, err = strconv.ParseFloat(value, 64); err != nil {
				t.Fatal(err)
			}
		}
		c.Changes = append(c.Changes, change)
	}
	return c
}

func credential(m Mechanism, iterations int32) Credential {
	return Credential{Mechanism: m, Iterations: iterations, Salt: []byte("salt"), StoredKey: []byte("stored"), ServerKey: []byte("server")}
}

func setUser(args []string, number func(string) int32) Command {
	c := SetUser{Name: args[0]}
	for _, a := range args[1:] {
		if m, iterations, set := strings.Cut(a, "="); set {
			c.Set = append(c.Set, credential(Mechanism(number(m)), number(iterations)))
		} else {
			c.Remove = append(c.Remove, Mechanism(-number(a)))
		}
	}
	return c
}

func printResult(r Result) string {
	if r.Error != 0 {
		return fmt.Sprintf("error %d: %s\n", r.Error, r.Message)
	}
	out := "ok"
	if r.ProducerID != 0 {
		out += fmt.Sprintf(" producer ids from %d", r.ProducerID)
	}
	if r.BrokerEpoch != 0 {
		out += fmt.Sprintf(" epoch %d", r.BrokerEpoch)
	}
	if r.Topic != nil {
		out += " " + showTopic(r.Topic)
	}
	return strings.TrimRight(out, "\n") + "\n"
}

func (s *script) checkpoint() string {
	var out strings.Builder
	for _, r := range Records(s.captured, s.image) {
		if r.Value == nil {
			fmt.Fprintf(&out, "%s deleted\n", r.Key)
			delete(s.records, r.Key)
			continue
		}
		fmt.Fprintf(&out, "%s %x\n", r.Key, r.Value)
		s.records[r.Key] = r.Value
	}
	var all []Record
	for key, value := range s.records {
		all = append(all, Record{key, value})
	}
	restored, err := Restore(all, level.Newest)
	if err != nil {
		s.t.Fatal(err)
	}
	if got, want := show(restored), show(s.image); got != want {
		s.t.Errorf("restored\n%s\nis not\n%s", got, want)
	}
	s.image, s.captured = restored, restored
	return out.String()
}

func show(i *Image) string {
	var out strings.Builder
	fmt.Fprintf(&out, "index %d cluster %q next producer id %d shard %d replica %d\n",
		i.Index, i.ClusterID, i.NextProducerID, i.NextShard, i.NextReplica)
	for _, b := range i.Brokers.All {
		fmt.Fprintf(&out, "broker %d epoch %d directory %x rack %q lanes %d listeners %v\n",
			b.Node, b.Epoch, b.Directory[:1], b.Rack, b.Lanes, b.Listeners)
	}
	for _, s := range i.Shards.All {
		fmt.Fprintf(&out, "shard %d prefers %d partitions %d members", s.ID, s.Preferred, s.Partitions)
		for _, m := range s.Members {
			fmt.Fprintf(&out, " %d=%d.%d", m.Node, m.Replica, m.Generation)
		}
		fmt.Fprintln(&out)
	}
	for _, t := range i.Topics.All {
		out.WriteString(showTopic(t))
	}
	for _, m := range i.Moves.All {
		fmt.Fprintf(&out, "move %d of %d/%d from shard %d to %d, %v instead of %v, decided %v: %s\n",
			m.Number, m.ID.Topic[15], m.ID.Index, m.From, m.To, m.Replicas, m.Was, m.Decided, m.Reason)
	}
	for _, r := range i.Reasons.All {
		fmt.Fprintf(&out, "reason %d for %d partitions: %s\n", r.Number, len(r.Moved), r.Text)
	}
	for _, r := range i.Resources.All {
		fmt.Fprintf(&out, "configs of %d %q: %v\n", r.Type, r.Name, r.Configs)
	}
	for _, q := range i.Quotas.All {
		fmt.Fprintf(&out, "quotas of %v: %v\n", q.Entity, q.Values)
	}
	for name, at := range i.Features.All {
		fmt.Fprintf(&out, "feature %s level %d\n", name, at)
	}
	for id, a := range i.ACLs.All {
		fmt.Fprintf(&out, "acl %d %v\n", id[0], a.Entry)
	}
	if i.Access != 0 {
		fmt.Fprintf(&out, "access %d, %d entries\n", i.Access, i.Entries.Len())
	}
	for _, u := range i.Users.All {
		fmt.Fprintf(&out, "user %s:", u.Name)
		for _, c := range u.Credentials {
			fmt.Fprintf(&out, " mechanism %d with %d iterations", c.Mechanism, c.Iterations)
		}
		fmt.Fprintln(&out)
	}
	if i.Generation != 0 {
		fmt.Fprintf(&out, "generation %d\n", i.Generation)
	}
	return out.String()
}

func showTopic(t *Topic) string {
	var partitions []string
	for _, p := range t.Partitions {
		text := fmt.Sprintf("{%d %v}", p.Shard, p.Replicas)
		if p.Base != 0 || p.Moved != 0 || p.Unborn {
			text = fmt.Sprintf("{%d %v base %d moved %d unborn %v}", p.Shard, p.Replicas, p.Base, p.Moved, p.Unborn)
		}
		partitions = append(partitions, text)
	}
	out := fmt.Sprintf("topic %s id %d partitions %v configs %v", t.Name, t.ID[15], partitions, t.Configs)
	if t.Grows {
		out += " grows"
	}
	return out + "\n"
}
