package main

import (
	"bufio"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

// destroyingLines has a command line for every command that can destroy, and for each of its ways to ask. Words in capitals
// stand for what newVictims has set up. Lines with a target really destroy it after a yes, in this order. The others need a
// disaster or a second cluster, and would end with an error if they sent their request before the question.
var destroyingLines = []struct {
	line      string
	hasTarget bool
}{
	{"acl remove bob --all GUARDED", true},
	{"acl import NO-ACLS --replace GUARDED", true},
	{"apply YAML PLAIN", true},
	{"backup delete 1 --force PLAIN", true},
	{"broker remove 7 PLAIN", false},
	{"broker replace 7 PLAIN", false},
	{"cluster upgrade --finish PLAIN", false},
	{"config alter topic orders --set retention.ms=1d PLAIN", true},
	{"group reset-offsets billing --topic orders --to-earliest --execute PLAIN", true},
	{"group delete-offsets billing --topic orders PLAIN", true},
	{"group delete audit PLAIN", true},
	{"mirror alter m --retention source PLAIN", false},
	{"mirror copy-back m PLAIN", false},
	{"mirror create m --failback --source SELF PLAIN", false},
	{"mirror delete m --force PLAIN", false},
	{"mirror failover m PLAIN", false},
	{"mirror restore m PLAIN", false},
	{"mirror resume m PLAIN", false},
	{"mirror settle m billing --use source PLAIN", false},
	{"mirror unfence m PLAIN", false},
	{"namespace delete shop. PLAIN", true},
	{"queue unlock billing PLAIN", false},
	{"quota remove --user alice PLAIN", true},
	{"quota import NO-QUOTAS --replace PLAIN", true},
	{"recover bucket PLAIN", false},
	{"recover bucket BUCKET --data NEW-DIR", false},
	{"recover controllers --data STOPPED", false},
	{"recover copies discard 3fa81c09d2e4 PLAIN", false},
	{"recover copies discard --topic orders --data STOPPED", false},
	{"recover copies restore --topic orders --accept 5d41402abc4b PLAIN", false},
	{"recover diverged --data STOPPED", false},
	{"recover partitions --lost 7 PLAIN", false},
	{"recover retention PLAIN", true},
	{"remote check --repair PLAIN", false},
	{"remote claim PLAIN", false},
	{"remote free PLAIN", false},
	{"remote orphans --delete 5d41402abc4b PLAIN", false},
	{"schema import REGISTRY --reuse-deleted-ids PLAIN", false},
	{"schema delete orders-value PLAIN", true},
	{"secure client bob --dir SECURE --client-config NO-PROPERTIES GUARDED", false},
	{"secure rotate-ca finish --dir SECURE", true},
	{"table drop orders PLAIN", false},
	{"table rebuild orders PLAIN", false},
	{"table take-over orders PLAIN", false},
	{"topic delete-records orders --before 1 PLAIN", true},
	{"topic elect-leaders orders --unclean PLAIN", false},
	{"topic delete orders PLAIN", true},
	{"topic purge gone PLAIN", true},
	{"transaction abort billing PLAIN", false},
	{"user password bob GUARDED", false},
	{"user delete bob GUARDED", true},
}

// harmlessLines are other uses of those commands, which must not ask.
var harmlessLines = []string{
	"acl import NO-ACLS GUARDED",
	"acl import NO-ACLS --replace --dry-run GUARDED",
	"acl import NO-ACLS --replace=false GUARDED",
	"apply YAML --dry-run PLAIN",
	"backup delete 1 --dry-run PLAIN",
	"broker replace 1 --dry-run PLAIN",
	"cluster upgrade PLAIN",
	"group reset-offsets billing --topic orders --to-earliest PLAIN",
	"mirror alter m --retention forever PLAIN",
	"mirror delete m PLAIN",
	"mirror failover m --planned PLAIN",
	"mirror resume m --dry-run PLAIN",
	"quota import NO-QUOTAS PLAIN",
	"recover bucket --dry-run PLAIN",
	"recover controllers --data STOPPED --dry-run",
	"recover copies discard --topic orders --dry-run PLAIN",
	"recover copies list --data STOPPED",
	"recover copies restore --topic orders PLAIN",
	"recover diverged --data STOPPED --dry-run",
	"recover partitions --dry-run PLAIN",
	"recover retention --dry-run PLAIN",
	"remote check PLAIN",
	"remote orphans PLAIN",
	"secure client carol --dir SECURE --client-config NO-PROPERTIES GUARDED",
	"topic elect-leaders PLAIN",
	"topic elect-leaders orders --unclean --dry-run PLAIN",
	"transaction abort billing --yes PLAIN",
}

// victims is what the destroying commands are aimed at.
type victims struct {
	plain, guarded *ownBroker
	dirs           []string
	names          *strings.Replacer
}

func newVictims(t *testing.T) *victims {
	bucket, stopped, empty, secure := t.TempDir(), filepath.Join(t.TempDir(), "data"), t.TempDir(), madeSecure(t)
	v := &victims{plain: startTiered(t, bucket), guarded: startGuarded(t), dirs: []string{stopped, empty, secure}}
	gone := startBroker(t, "--data", stopped)
	gone.must(t, "topic create orders")
	gone.destroy()
	v.plain.must(t, "topic create orders -c millrace.retention.paused=true", "produce orders first second", "backup",
		"topic create gone -c millrace.undelete.window.ms=1d", "topic delete gone",
		"group reset-offsets billing --topic orders --to-offset 1 --execute", "group reset-offsets audit --topic orders --to-offset 1 --execute",
		"quota set --user alice --produce 1MB", "quota set --user bob --produce 1MB",
		"namespace set shop. --owner shop",
		"schema register orders-value --type avro "+writeProperties(t, `"string"`))
	v.guarded.must(t, "user add bob", "acl allow bob consume orders --group billing", "acl allow carol produce orders")
	for _, step := range []string{"start", "switch"} {
		millrace("", "secure", "rotate-ca", step, "--dir", secure).wantError(t, cli.ExitOK)
	}
	v.names = strings.NewReplacer("PLAIN", "-b "+v.plain.Listen, "GUARDED", "-b "+v.guarded.Listen, "SELF", v.plain.Listen,
		"REGISTRY", "http://"+v.plain.HTTP, "BUCKET", "file://"+bucket, "STOPPED", stopped, "NEW-DIR", filepath.Join(empty, "data"), "SECURE", secure,
		"NO-ACLS", writeProperties(t, `{"entries": []}`), "NO-QUOTAS", writeProperties(t, `{"quotas": []}`),
		"NO-PROPERTIES", writeProperties(t, "client.id=test\n"), "YAML", writeProperties(t, "owner: test\ntopics:\n  applied: {partitions: 1}\n"))
	return v
}

// state returns all that the commands could destroy.
func (v *victims) state(t *testing.T) (all []string) {
	for _, line := range []string{
		"config list PLAIN", "consume orders --from-beginning --until-end PLAIN", "topic list-deleted --json PLAIN", "topic describe applied PLAIN",
		"group reset-offsets billing --all-topics --to-current --export PLAIN", "group reset-offsets audit --all-topics --to-current --export PLAIN",
		"namespace list PLAIN",
		"quota export PLAIN", "schema list PLAIN", "backup list --json PLAIN", "acl export GUARDED", "user list GUARDED",
	} {
		r := millrace("", strings.Fields(v.names.Replace(line))...)
		if strings.HasPrefix(line, "topic describe") {
			r.out = "" // sizes and readers change by themselves; the exit code says whether the topic exists
		}
		all = append(all, fmt.Sprint(line, ": ", r.code, " ", r.out))
	}
	for _, dir := range v.dirs {
		all = append(all, fmt.Sprint(dir, ": ", checksumOf(t, dir)))
	}
	return all
}

// onTerminal runs a command line, and gives an answer if it asks. It returns the question, or "", and what follows on the terminal.
func onTerminal(t *testing.T, line, answer string) (question string, r result) {
	t.Helper()
	const prompt, ended = "? [y/N] ", "\x00"
	user, end := terminal(t)
	code := make(chan int, 1)
	go func() {
		code <- run(t.Context(), strings.Fields(line), cli.Streams{In: end, Out: io.Discard, Err: end})
		io.WriteString(end, ended)
	}()
	for screen := bufio.NewReader(user); !strings.HasSuffix(r.err, ended); {
		next, _, err := screen.ReadRune()
		noError(t, err)
		r.err += string(next)
		if strings.HasSuffix(r.err, prompt) {
			question, r.err = r.err, ""
			io.WriteString(user, answer+"\n")
		}
	}
	r.code = <-code
	return question, r
}

func TestEveryDestroyingCommandHasALine(t *testing.T) {
	root := rootCommand(cli.NewSession(cli.Streams{}))
	var tested []string
	for _, d := range destroyingLines {
		c, _, err := root.Find(strings.Fields(d.line))
		noError(t, err)
		tested = append(tested, c.CommandPath())
	}
	for _, c := range allCommands(root) {
		if got := slices.Contains(tested, c.CommandPath()); got != cli.CanDestroy(c) {
			t.Errorf("%s: got a line in destroyingLines: %t, want %t", c.CommandPath(), got, !got)
		}
	}
}

func TestDestroyingCommandsAsk(t *testing.T) {
	t.Parallel()
	v := newVictims(t)
	for _, line := range harmlessLines {
		if question, r := onTerminal(t, v.names.Replace(line), "n"); question != "" || r.code == cli.ExitUsage {
			t.Errorf("%s: got the question %q and %+v, want it to run without one", line, question, r)
		}
	}
	before := v.state(t)
	for _, d := range destroyingLines {
		question, r := onTerminal(t, v.names.Replace(d.line), "n")
		if question == "" || r.code != cli.ExitFailed || !strings.Contains(r.err, "not confirmed") {
			t.Errorf("%s: got the question %q and %+v, want a question and a refusal", d.line, question, r)
		}
	}
	if after := v.state(t); !slices.Equal(after, before) {
		t.Fatalf("got this state after answering no:\n%s\nwant it unchanged:\n%s", strings.Join(after, "\n"), strings.Join(before, "\n"))
	}
	// This part shows that the state would have revealed a change.
	for _, d := range destroyingLines {
		if !d.hasTarget {
			continue
		}
		if _, r := onTerminal(t, v.names.Replace(d.line), "y"); r.code != cli.ExitOK {
			t.Fatalf("%s: got %+v after a yes, want success", d.line, r)
		}
		eventually(t, d.line+" changes the state", func() bool { return !slices.Equal(v.state(t), before) })
		before = v.state(t)
	}
}

func TestConfigAlterAsksIfItCanRemoveRecords(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	b.must(t, "topic create t -c retention.ms=1000000 -c cleanup.policy=compact -c table.retention.ms=5000",
		"config alter group g --set millrace.share.retention.hold.bytes=100")
	b.must(t, "topic create clicks"+withTable, "topic create long -c retention.ms=30d",
		"topic create short -c retention.ms=1d")
	for change, want := range map[string]string{
		"topic clicks --set table.enable=false":                "table.enable from true to false",
		"topic long --set retention.ms=1s":                     "retention.ms from 2592000000 to 1000 for topic long",
		"topic long --set retention.bytes=1KB":                 "retention.bytes from -1 to 1000",
		"topic long --delete retention.ms":                     "retention.ms from 2592000000 to 604800000",
		"topic t --append cleanup.policy=delete":               "cleanup.policy from compact to compact,delete",
		"topic t --set table.snapshot.retention.ms=0":          "table.snapshot.retention.ms from 86400000 to 0",
		"group g --delete millrace.share.retention.hold.bytes": "from 100 to 0 for group g",
		"brokers --set log.retention.ms=1h":                    "log.retention.ms from 604800000 to 3600000",
		"broker 1 --set log.retention.ms=1h":                   "to 3600000 for broker 1",

		"topic long --set retention.ms=1s --dry-run":   "",
		"topic t --set retention.ms=1s":                "",
		"topic short --delete retention.ms":            "",
		"topic t --set table.enable=false":             "",
		"topic t --set max.message.bytes=1000":         "",
		"topic t --set delete.retention.ms=30d":        "",
		"topic t --delete min.compaction.lag.ms":       "",
		"topic t --delete table.retention.ms":          "",
		"topic t --subtract cleanup.policy=delete":     "",
		"topic t --set millrace.undelete.window.ms=1h": "",
		"brokers --set log.retention.bytes=-1":         "",
	} {
		question, r := onTerminal(t, "config alter "+change+" -b "+b.Listen, "n")
		asked := question != ""
		if asked != (want != "") || !strings.Contains(question, want) || asked == (r.code == cli.ExitOK) {
			t.Errorf("%s: got the question %q and %+v, want %q", change, question, r, want)
		}
	}
}

// checksumOf covers the names and contents of the files in a directory.
func checksumOf(t *testing.T, dir string) uint32 {
	sum := crc32.NewIEEE()
	noError(t, filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		io.WriteString(sum, name)
		if err != nil || e.IsDir() {
			return err
		}
		file, err := os.Open(name)
		if err != nil {
			return err
		}
		defer file.Close()
		_, err = io.Copy(sum, file)
		return err
	}))
	return sum.Sum32()
}
