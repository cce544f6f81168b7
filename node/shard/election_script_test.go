package shard

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

var rewrite = flag.Bool("rewrite", false, "write the output of the election scripts into testdata")

// TestElectionScripts runs the scripts in testdata/elections on simulated replicas. A script has comments, commands,
// and below each command, indented, what it prints. That must be the same for every seed, so it has no terms or
// indexes.
//
//	replicas N         the first command: starts the replicas n1 to nN, and makes n1 the leader
//	produce NODE VALUE appends a record with acks=all, and prints the result
//	status             prints the role and the visible records of each replica
//	wait DURATION      lets time pass, after which the replicas store their commit index, as idle ones do
//	lead NODE          waits for any leader, and transfers the leadership
//	crash NODE...      cuts the power
//	start NODE...
//	isolate NODE...    drops all their messages, until heal
//	heal
//	corrupt NODE       damages the last write to the WAL of a crashed node, which the next start drops
//	save NODE...       takes a snapshot of their disks
//	restore NODE...    returns the disks of crashed nodes to that snapshot
//	grant NODE         records the claim of the node's current process, as the catalog would
//	release            records the release of the grant
func TestElectionScripts(t *testing.T) {
	files, err := filepath.Glob("testdata/elections/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("got %d scripts and the error %v, want some scripts", len(files), err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			for seed := range uint64(3) {
				if err := checkElectionScript(file, seed, *rewrite && seed == 0); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
		})
	}
}

// checkElectionScript compares a script's file with its run, or rewrites the file.
func checkElectionScript(file string, seed uint64, rewrite bool) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	got, err := runElectionScript(string(text), seed)
	if err != nil {
		return fmt.Errorf("%w, after:\n%s", err, got)
	}
	if rewrite {
		return os.WriteFile(file, []byte(got), 0o644)
	}
	gotLines, wantLines := strings.Split(got, "\n"), strings.Split(string(text), "\n")
	for i := range min(len(gotLines), len(wantLines)) {
		if gotLines[i] != wantLines[i] {
			return fmt.Errorf("%s:%d: got %q, want %q; the whole run:\n%s", file, i+1, gotLines[i], wantLines[i], got)
		}
	}
	return nil
}

// electionScript is the state of a script's run.
type electionScript struct {
	*scripted
	out   strings.Builder
	grant catalog.Grant
	disks map[*groupNode]*sim.Image
}

// runElectionScript returns the script with the output of this run.
func runElectionScript(text string, seed uint64) (string, error) {
	_, count, _ := strings.Cut(text, "\nreplicas ")
	count, _, _ = strings.Cut(count, "\n")
	replicas, err := strconv.Atoi(count)
	if err != nil {
		return "", fmt.Errorf("the number of replicas: %w", err)
	}
	s := &electionScript{disks: map[*groupNode]*sim.Image{}}
	o := groupSimOptions()
	o.checkpointEvery, o.skipAudit = 0, true
	MarkDroppedTails(&o.wal)
	if replicas == 2 {
		o.pair = s.pairOptions
	}
	g := newGroup(seed, replicas, o, sim.Options{Limit: 10 * time.Minute})
	defer g.world.Close()
	g.world.AddNode("script").Boot(func(h host.Host) {
		s.scripted = &scripted{group: g, h: h}
		if err := s.run(text); err != nil {
			g.world.Fail(err)
		}
		g.stop()
	})
	err = g.world.Run()
	return s.out.String(), err
}

func (s *electionScript) run(text string) error {
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, " ") {
			continue
		}
		s.out.WriteString(line)
		if words := strings.Fields(line); len(words) > 0 && words[0] != "#" {
			if err := s.command(words[0], words[1:]); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *electionScript) command(name string, args []string) error {
	switch name {
	case "replicas":
		return s.startAll()
	case "wait":
		return s.wait(args[0])
	case "produce":
		return s.produce(s.node(args[0]), args[1])
	case "status":
		return s.printStatus()
	case "heal":
		s.heal()
		return nil
	case "release":
		s.setGrant(0, catalog.ID{})
		return nil
	}
	if len(args) == 0 {
		return fmt.Errorf("got the command %q without nodes, want one that TestElectionScripts lists", name)
	}
	for _, arg := range args {
		if err := s.nodeCommand(name, s.node(arg)); err != nil {
			return err
		}
	}
	return nil
}

func (s *electionScript) nodeCommand(name string, n *groupNode) error {
	switch name {
	case "lead":
		return s.handTo(n)
	case "crash":
		n.crash(sim.Power)
	case "start":
		n.boot()
	case "isolate":
		s.isolate(n, true)
	case "corrupt":
		if !n.node.FlipLastWrite([]byte("MRWG")) {
			return errors.New("got no header of a write to corrupt")
		}
	case "save":
		s.disks[n] = n.node.CopyDisk()
	case "restore":
		n.node.RestoreDisk(s.disks[n])
	case "grant":
		s.setGrant(s.members[n.index].Replica, n.incarnation())
	default:
		return fmt.Errorf("got the command %q, want one that TestElectionScripts lists", name)
	}
	return nil
}

// node returns the node with a name, or nil.
func (s *electionScript) node(name string) *groupNode {
	for _, n := range s.nodes {
		if n.node.Name() == name {
			return n
		}
	}
	return nil
}

func (s *electionScript) startAll() error {
	for _, n := range s.nodes {
		n.boot()
	}
	return errors.Join(s.awaitLeader(), s.handTo(s.nodes[0]), s.wait("1s"))
}

func (s *electionScript) wait(duration string) error {
	d, err := time.ParseDuration(duration)
	s.h.Clock.Sleep(d)
	for _, n := range s.nodes {
		n.withShard("save the commit index", (*Shard).SaveCommit)
	}
	s.h.Clock.Sleep(200 * time.Millisecond)
	return err
}

// incarnation identifies the node's current process.
func (n *groupNode) incarnation() catalog.ID { return catalog.ID{byte(n.index + 1), byte(n.lives)} }

// pairOptions lets the script play the catalog for a shard of two replicas.
func (s *electionScript) pairOptions(n *groupNode) *PairOptions {
	return &PairOptions{
		Grant:       func(uint64) (catalog.Grant, bool) { return s.grant, true },
		Disks:       func(int32) PairDisks { return PairDisks{} },
		Incarnation: n.incarnation(), Silence: time.Second, SilenceAtStart: time.Second,
	}
}

func (s *electionScript) setGrant(holder uint64, incarnation catalog.ID) {
	s.grant = catalog.Grant{Epoch: s.grant.Epoch + 1, Holder: holder, Incarnation: incarnation}
	for _, n := range s.nodes {
		n.withShard("grant", (*Shard).GrantChanged)
	}
}

func (s *electionScript) produce(n *groupNode, value string) error {
	b, err := partitiontest.Batch(partitiontest.Producer{}, value)
	if err != nil {
		return err
	}
	code := s.ask(n, 2*time.Second, func(shard *Shard) *Pending { return shard.Append(groupPartition(1), b, nil, -1) })
	result, known := map[wire.ErrorCode]string{
		wire.ErrNone: "acknowledged", wire.ErrNotLeaderOrFollower: "not the leader", noAnswer: "no response",
	}[code]
	if !known {
		result = fmt.Sprint("error ", code)
	}
	fmt.Fprintf(&s.out, "  %s\n", result)
	return nil
}

func (s *electionScript) printStatus() error {
	for _, n := range s.nodes {
		if n.shard == nil {
			fmt.Fprintf(&s.out, "  %s down\n", n.node.Name())
			continue
		}
		err := s.on(n, func(shard *Shard) error {
			place, _ := shard.Held(groupPartition(1))
			values, err := valuesOf(place.Log)
			fmt.Fprintf(&s.out, "  %s %v %s\n", n.node.Name(), values, strings.Join(describeRole(shard.Status()), ", "))
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// describeRole returns the parts of a status that the election rules decide.
func describeRole(status *Status) (words []string) {
	names := func(nodes ...int32) (all []string) {
		for _, node := range slices.Sorted(slices.Values(nodes)) {
			all = append(all, fmt.Sprint("n", node))
		}
		return all
	}
	add := func(applies bool, format string, args ...any) {
		if applies {
			words = append(words, fmt.Sprintf(format, args...))
		}
	}
	switch {
	case status.Cause == LostEntries:
		return []string{"retired: lost entries"}
	case status.Cause == Diverged:
		return []string{"retired: another history"}
	case status.Serving:
		words = append(words, fmt.Sprint("leads with ISR ", names(status.InSync...)))
	case status.Leader == 0:
		words = append(words, "knows no leader")
	default:
		words = append(words, fmt.Sprint("follows n", status.LeaderNode))
	}
	add(status.Pair.Alone, "commits alone")
	add(status.Pair.PeerAbsent, "peer absent")
	add(status.Pair.Releasable, "may release")
	add(status.Pair.DroppedTail, "has a dropped tail")
	add(len(status.Doubted) > 0, "doubts the vote of %v", names(status.Doubted...))
	for _, peer := range status.DivergedPeers {
		words = append(words, fmt.Sprintf("n%d has diverged", peer.Node))
	}
	return words
}

// valuesOf returns the visible records of a small log.
func valuesOf(log *partition.Log) (values []string, err error) {
	if log.View().End == 0 {
		return nil, nil
	}
	read, err := log.Read(0, 1<<20, true)
	if err != nil {
		return nil, err
	}
	defer read.Release()
	b, err := partitiontest.Bytes(read)
	if err != nil {
		return nil, err
	}
	err = batch.Batches(b, func(_ *batch.Header, one []byte) error {
		records, err := batch.Read(one, nil, 1<<20)
		if err != nil {
			return err
		}
		for record := new(batch.Record); records.Next(record); {
			values = append(values, string(record.Value))
		}
		return records.Err()
	})
	return values, err
}
