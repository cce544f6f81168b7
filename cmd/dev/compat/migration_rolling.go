//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/internal/broker"
)

const rolledTopic = "orders"

var rolledLibraries = []string{"java", "librdkafka", "franz-go"}

// rollingMigration follows the guide's rolling deploy, with TLS, SCRAM and ACLs on both sides.
type rollingMigration struct {
	migration
	python func(context.Context, ...string) *exec.Cmd
	// running has two instances of each library, and lives every instance that has run.
	running [2][]*instance
	lives   []*instance
}

func installRollingMigration(ctx context.Context) (runner, error) {
	python, err := pythonClient(ctx, "instance.py")
	if err != nil {
		return nil, err
	}
	return installProcedure(ctx, mirrorArea, *kafkaVersion, func(p *procedure) []stage {
		x := &rollingMigration{procedure: p, python: python}
		return []stage{
			{"both clusters run with TLS, SCRAM and ACLs", x.startSecured},
			{"Java, librdkafka and franz-go write and read on Kafka", x.startServices},
			{"mirror check names transactions and super users, and the mirror starts", x.createRolling},
			{"half of the instances move, go back and move again, and their groups wait", x.moveFirstHalf},
			{"writes continue after a broker on each side is killed", x.killOnBothSides},
			{"the other instances move, and their groups continue here", x.moveSecondHalf},
			{"forwarding resumes after the controller is killed during the cutover", x.interruptCutover},
			{"the cutover restarts no client", x.cutOver},
			{"no record is lost, stored twice, reordered or read on both sides", x.judge},
		}
	})
}

// protocols returns the group protocols that Kafka has.
func (x *rollingMigration) protocols() []string {
	if kafkaMajor() == "3" {
		return []string{"classic"}
	}
	return []string{"classic", "consumer"}
}

func (x *rollingMigration) groups() []string {
	all := []string{"librdkafka", "franz-go"}
	for _, protocol := range x.protocols() {
		all = append(all, "java-"+protocol)
	}
	return all
}

func (x *rollingMigration) startSecured(ctx context.Context) (err error) {
	if x.kafka, err = x.startKafka(ctx, 3); err != nil {
		return err
	}
	config, login := filepath.Join(x.dir, "server.properties"), &access{dir: x.dir}
	if err := os.WriteFile(config, []byte(strings.Join(secureSettings(x.dir), "\n")), 0o600); err != nil {
		return err
	}
	line := secureLine(broker.MillraceClusterLine(x.binary), login) + " --config " + config
	c, err := broker.ChooseCluster(ctx, line, filepath.Join(x.dir, "millrace"), 3, nil)
	if c, err = securePorts(c, login, err); err != nil {
		return err
	}
	if x.millrace, err = x.start(ctx, c); err != nil {
		return err
	}
	if err := x.readGuide(); err != nil {
		return err
	}
	return x.shell(ctx, x.kafka, `echo change-me > password; sed 's/"mirror"/"shop"/' kafka.properties > shop.properties
for user in mirror shop; do millrace user add $user --password-file password; done
for operation in read write describe-configs; do millrace acl allow mirror $operation '*'; done
millrace acl allow mirror describe 'group:*'; millrace acl allow mirror alter cluster
millrace acl allow shop read orders; millrace acl allow shop write orders; millrace acl allow shop read 'group:*'
millrace topic create payments -p 3; millrace topic create orders -p 6 -c message.timestamp.type=LogAppendTime`)
}

// deploy replaces one instance of each library, one after another.
func (x *rollingMigration) deploy(ctx context.Context, half int, to *place) error {
	old := x.running[half]
	x.running[half] = nil
	for n, library := range rolledLibraries {
		if old != nil {
			if err := old[n].stop(); err != nil {
				return fmt.Errorf("%s: %w", old[n].name, err)
			}
		}
		i, err := x.startInstance(library, to)
		if err != nil {
			return err
		}
		x.running[half] = append(x.running[half], i)
	}
	return x.awaitWrites(ctx)
}

func (x *rollingMigration) awaitWrites(ctx context.Context) error {
	for _, i := range slices.Concat(x.running[:]...) {
		if err := i.awaitWrites(ctx); err != nil {
			return err
		}
	}
	return nil
}

// readAt returns the positions that each group has read at a cluster.
func (x *rollingMigration) readAt(p *place) map[string]map[string]bool {
	read := map[string]map[string]bool{}
	for _, i := range x.lives {
		if i.at != p {
			continue
		}
		for _, line := range i.lines("read") {
			group, position, _ := strings.Cut(line, " ")
			if read[group] == nil {
				read[group] = map[string]bool{}
			}
			read[group][position] = true
		}
	}
	return read
}

func (x *rollingMigration) awaitGroups(ctx context.Context, p *place) error {
	return until(ctx, "all groups read at "+p.name, func() (bool, error) {
		got := slices.Sorted(maps.Keys(x.readAt(p)))
		return len(got) == len(x.groups()), fmt.Errorf("got %v, want %v", got, x.groups())
	})
}

func (x *rollingMigration) startServices(ctx context.Context) error {
	if err := commitAndAbort(ctx, x.kafka, 1, 3, 10, "payments"); err != nil {
		return err
	}
	for half := range x.running {
		if err := x.deploy(ctx, half, x.kafka); err != nil {
			return err
		}
	}
	return x.awaitGroups(ctx, x.kafka)
}

func (x *rollingMigration) createRolling(ctx context.Context) error {
	script := x.guide.check + "millrace user add shop --password-file password\n" + x.guide.create + x.guide.verify
	return x.shell(ctx, x.millrace, script,
		`transactions write these topics.*\s+payments\s`, `super users.*\s+User:ANONYMOUS`, "orders mirroring", "same")
}

func (x *rollingMigration) moveFirstHalf(ctx context.Context) error {
	for _, to := range []*place{x.millrace, x.kafka, x.millrace} {
		if err := x.deploy(ctx, 0, to); err != nil {
			return err
		}
	}
	want := []string{"orders is still written directly"}
	for _, group := range x.groups() {
		want = append(want, "group "+group+` is waiting: it has members at the source.*\s+member at`)
	}
	return x.await(ctx, x.millrace, x.guide.status, want...)
}

// nodeWhere returns the broker whose id a function finds in a cluster's metadata.
func nodeWhere(ctx context.Context, p *place, id func(kadm.Metadata) int32) (*broker.Broker, error) {
	m, err := onClusterValue(p, func(c *cluster) (kadm.Metadata, error) { return kadm.NewClient(c).Metadata(ctx) })
	for _, b := range m.Brokers {
		if i := slices.Index(p.at, fmt.Sprint(b.Host, ":", b.Port)); i >= 0 && b.NodeID == id(m) {
			return p.cluster.Nodes[i], nil
		}
	}
	return nil, cmp.Or(err, fmt.Errorf("%s does not list broker %d", p.name, id(m)))
}

func (x *rollingMigration) killOnBothSides(ctx context.Context) error {
	for _, p := range []*place{x.kafka, x.millrace} {
		leader, err := nodeWhere(ctx, p, func(m kadm.Metadata) int32 {
			return m.Topics[rolledTopic].Partitions[0].Leader
		})
		if err != nil {
			return err
		}
		if err := crash(ctx, leader); err != nil {
			return err
		}
		if err := awaitInSync(ctx, p); err != nil {
			return err
		}
	}
	return x.awaitWrites(ctx)
}

func (x *rollingMigration) moveSecondHalf(ctx context.Context) error {
	if early := x.readAt(x.millrace); len(early) > 0 {
		return fmt.Errorf("the groups %v have read here, want them held", slices.Sorted(maps.Keys(early)))
	}
	if err := x.deploy(ctx, 1, x.millrace); err != nil {
		return err
	}
	if err := x.awaitGroups(ctx, x.millrace); err != nil {
		return err
	}
	return x.await(ctx, x.millrace, x.guide.status, "nothing is left to move")
}

// awaitFence waits until Kafka has or lacks a fence.
func (x *rollingMigration) awaitFence(ctx context.Context, want bool) error {
	denials := kadm.NewACLs().Topics(rolledTopic).ResourcePatternType(kadm.ACLPatternLiteral).
		Deny().DenyHosts().Operations(kadm.OpWrite)
	return onCluster(x.kafka, func(c *cluster) error {
		return until(ctx, fmt.Sprint("Kafka is fenced: ", want), func() (bool, error) {
			found, err := kadm.NewClient(c).DescribeACLs(ctx, denials)
			return err == nil && (len(found[0].Described) > 0) == want, err
		})
	})
}

// interruptCutover kills the controller once it has fenced Kafka, so that another broker must lift the fence.
func (x *rollingMigration) interruptCutover(ctx context.Context) error {
	controller, err := nodeWhere(ctx, x.millrace, func(m kadm.Metadata) int32 { return m.Controller })
	if err != nil {
		return err
	}
	command, interrupt := context.WithCancel(ctx)
	defer interrupt()
	result := make(chan error, 1)
	go func() { result <- x.shell(command, x.millrace, x.guide.cutOver) }()
	err = errors.Join(x.awaitFence(ctx, true), controller.Kill())
	interrupt()
	if err != nil {
		return errors.Join(err, <-result)
	}
	if err := x.awaitWrites(ctx); err != nil {
		return err
	}
	if err := controller.Start(ctx); err != nil {
		return err
	}
	if err := awaitInSync(ctx, x.millrace); err != nil {
		return err
	}
	// On a busy machine the kill may follow the promotion, whose fence must stay.
	promoted := x.shell(ctx, x.millrace, x.guide.status, "orders failed over") == nil
	fmt.Println("the interrupted cutover had promoted:", promoted)
	return x.awaitFence(ctx, promoted)
}

func (x *rollingMigration) cutOver(ctx context.Context) error {
	if err := x.shell(ctx, x.millrace, x.guide.cutOver, "nothing is missing|no topic was left"); err != nil {
		return err
	}
	if err := x.awaitFence(ctx, true); err != nil {
		return err
	}
	x.kafka.cluster.Kill()
	if err := x.shell(ctx, x.millrace, x.guide.remove); err != nil {
		return err
	}
	return x.awaitWrites(ctx)
}

func (x *rollingMigration) judge(ctx context.Context) error {
	var acked []string
	for _, i := range x.lives {
		acked = append(acked, i.lines("acked")...)
	}
	if err := x.judgeReads(ctx, acked); err != nil {
		return err
	}
	for _, i := range slices.Concat(x.running[:]...) {
		if err := i.stop(); err != nil {
			return fmt.Errorf("%s: %w", i.name, err)
		}
	}
	records, err := readStable(ctx, x.millrace, rolledTopic, kgo.ReadUncommitted())
	if err != nil {
		return err
	}
	stored, next := map[string]bool{}, map[string]int{}
	for _, r := range records {
		stored[fmt.Sprintf("%s %d/%d", r.Value, r.Partition, r.Offset)] = true
		writer, text, _ := strings.Cut(string(r.Value), ":")
		number, _ := strconv.Atoi(text)
		lane := fmt.Sprint(writer, "/", r.Partition)
		if number < next[lane] && !strings.HasPrefix(writer, "plain-") {
			return fmt.Errorf("%d/%d has %s, want a number from %d on", r.Partition, r.Offset, r.Value, next[lane])
		}
		next[lane] = number + 1
	}
	for _, i := range x.lives {
		lost := slices.DeleteFunc(i.lines("acked"), func(line string) bool { return stored[line] })
		if len(lost) > 0 {
			return fmt.Errorf("%d acknowledged records are not at their offsets, such as %s", len(lost), lost[0])
		}
		err = errors.Join(err, i.failure())
	}
	return err
}

// judgeReads requires that each group reads every acknowledged record, and on one side only.
func (x *rollingMigration) judgeReads(ctx context.Context, acked []string) error {
	there := x.readAt(x.kafka)
	var twice error
	err := until(ctx, "the groups read all records", func() (bool, error) {
		here := x.readAt(x.millrace)
		for _, group := range x.groups() {
			for _, line := range acked {
				_, position, _ := strings.Cut(line, " ")
				switch a, b := there[group][position], here[group][position]; {
				case a && b:
					twice = fmt.Errorf("group %s has read %s on both sides", group, line)
				case !a && !b:
					return false, fmt.Errorf("group %s has not read %s", group, line)
				}
			}
		}
		return true, nil
	})
	return errors.Join(err, twice)
}
