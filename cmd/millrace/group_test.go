package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
)

// committedGroup makes a topic with five records in each of two partitions, of which the group has read two of the first.
func committedGroup(t *testing.T, at string) (topic, group string) {
	t.Helper()
	topic = testTopic(t)
	group = "group-" + topic
	millrace("", "topic", "create", topic, "--partitions", "2", at).want(t, 0, "created topic "+topic+" with 2 partitions\n")
	for _, p := range []string{"0", "1"} {
		if r := millrace("1\n2\n3\n4\n5\n", "produce", topic, "--partition", p, at); r.code != 0 {
			t.Fatal(r)
		}
	}
	file := filepath.Join(t.TempDir(), "plan")
	if err := os.WriteFile(file, []byte(topic+",0,2\nother-group,"+topic+",0,4\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if r := millrace("", "group", "reset-offsets", group, "--from-file", file, "--execute", at); r.code != 0 {
		t.Fatal(r)
	}
	return topic, group
}

// describedBy reads what group describe says of one group.
func describedBy(t *testing.T, at, group string) admin.Group {
	t.Helper()
	r := millrace("", "group", "describe", group, "--json", at)
	var d struct{ Groups []admin.Group }
	if err := json.Unmarshal([]byte(r.out), &d); r.code != 0 || err != nil || len(d.Groups) != 1 {
		t.Fatalf("%+v: %v", r, err)
	}
	return d.Groups[0]
}

func committedOffsets(d admin.Group) string {
	text := ""
	for _, p := range d.Partitions {
		text += fmt.Sprintf("%d:%d/%d ", p.Partition, p.Committed, p.End)
	}
	return strings.TrimSpace(text)
}

func TestDescribeWarnsOfMissedRecords(t *testing.T) {
	at := "--brokers=" + testBroker(t)
	topic, group := committedGroup(t, at)
	millrace("", "group", "reset-offsets", group, "--topic", topic+":1", "--to-latest", "--execute", at).
		wantOutput(t, "NEW") // so that the total is that of partition 0
	deleteBefore := func(offset string) {
		millrace("", "topic", "delete-records", topic+":0", "--before", offset, at).wantOutput(t, offset)
	}
	deleteBefore("4")
	millrace("", "group", "describe", group, at).wantOutput(t, `lag 1 record.*\n2 records were removed unread`)

	k, err := kgo.NewClient(kgo.SeedBrokers(testBroker(t)))
	if err != nil {
		t.Fatal(err)
	}
	defer k.Close()
	offsets := kadm.Offsets{}
	offsets.AddOffset(topic, 0, 50, -1)
	if err := kadm.NewClient(k).CommitAllOffsets(t.Context(), group, offsets); err != nil {
		t.Fatal(err)
	}
	warning := `\nthe group has committed offset 50, beyond the end of ` + topic + `-0 at 5, so it may skip records\n`
	millrace("", "group", "describe", group, at).wantOutput(t, `lag unknown.*`+warning+`(?s:.*) 0 +50 +5 +- `)
	deleteBefore("5")
	millrace("", "group", "describe", group, at).wantOutput(t, `lag 0 records.*`+warning+`(?s:.*) 0 +50 +5 +0 `)
}

func TestGroupReset(t *testing.T) {
	at := "--brokers=" + testBroker(t)
	topic, group := committedGroup(t, at)
	reset := func(args ...string) result {
		return millrace("", append([]string{"group", "reset-offsets", group, at}, args...)...)
	}
	is := func(want string) {
		t.Helper()
		if d := describedBy(t, at, group); committedOffsets(d) != want {
			t.Fatalf("committed is %s, want %s", committedOffsets(d), want)
		}
	}
	is("0:2/5")
	r := reset("--all-topics", "--to-earliest")
	if r.code != 0 || !strings.Contains(r.out, "NEW") || !strings.Contains(r.err, "--execute commits") {
		t.Fatal(r)
	}
	if want := "reads 2 records again, skips 0"; !strings.Contains(r.err, want) {
		t.Errorf("got the notes %q, want %q", r.err, want)
	}
	is("0:2/5")
	reset("--all-topics", "--shift-by", "2", "--execute", "--export").want(t, 0, topic+",0,4\n")
	is("0:4/5")
	reset("--topic", topic+":1", "--shift-by", "-1").wantError(t, cli.ExitRefused, "no committed offset", "--to-offset")
	reset("--topic", topic, "--to-offset", "99", "--execute", "--export").want(t, 0, topic+",0,5\n"+topic+",1,5\n")
	is("0:5/5 1:5/5")
	reset("--topic", topic+":1", "--by-duration", "PT1H", "--execute", "--export").want(t, 0, topic+",1,0\n")
	reset("--topic", topic+":1,0", "--to-datetime", "2999-01-01T00:00:00.000", "--execute", "--export").want(t, 0, topic+",0,5\n"+topic+",1,5\n")
	reset("--topic", topic+":0", "--to-current", "--execute", "--export").want(t, 0, topic+",0,5\n")
	reset("--topic", topic, "--to-earliest", "--execute", "--export").want(t, 0, topic+",0,0\n"+topic+",1,0\n")
	reset("--topic", topic, "--to-latest", "--export").want(t, 0, topic+",0,5\n"+topic+",1,5\n")
	is("0:0/5 1:0/5")
	reset("--topic", topic+":7", "--to-earliest").wantError(t, cli.ExitNotFound, "no partition 7", "it has 2 partitions")
	reset("--topic", "no-"+topic, "--to-earliest").wantError(t, cli.ExitNotFound, "does not exist", "topic list")
	reset("--to-earliest").wantError(t, cli.ExitUsage, "--all-topics")
	reset("--topic", topic).wantError(t, cli.ExitUsage, "--to-earliest")
	reset("--topic", topic, "--to-earliest", "--to-latest").wantError(t, cli.ExitUsage, "mutually exclusive")
	reset("--topic", topic, "--to-datetime", "soon").wantError(t, cli.ExitUsage, "2006-01-02T15:04:05")
	reset("--from-file", filepath.Join(t.TempDir(), "none")).wantError(t, cli.ExitFailed, "none")

	millrace("", "group", "delete-offsets", group, "--topic", topic+":1", at).want(t, 0, "deleted the offset of group "+group+" in "+topic+"-1\n")
	is("0:0/5")
	if r := millrace("", "group", "list", at); !strings.Contains(r.out, group) || !strings.Contains(r.out, "Empty") {
		t.Fatal(r)
	}
	millrace("", "group", "delete", group, at).want(t, 0, "deleted group "+group+"\n")
	millrace("", "group", "delete", group, at).wantError(t, cli.ExitNotFound, "does not exist", "group list")
	millrace("", "group", "delete", group, "--if-exists", at).want(t, 0, "")
	millrace("", "group", "describe", group, at).wantError(t, cli.ExitNotFound, "does not exist")
	millrace("", "group", "explain", group, at).wantError(t, cli.ExitNotFound, "does not exist")
	millrace("", "group", "delete-offsets", group, "--topic", topic, at).wantError(t, cli.ExitNotFound, "does not exist")
}

// TestGroupWithMembers looks at groups of both protocols while they have a member.
func TestGroupWithMembers(t *testing.T) {
	at := "--brokers=" + testBroker(t)
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			topic, group := committedGroup(t, at)
			opts := []kgo.Opt{kgo.SeedBrokers(strings.TrimPrefix(at, "--brokers=")), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic),
				kgo.DisableAutoCommit(), kgo.ClientID("reader"), kgo.Balancers(kgo.RangeBalancer())}
			if protocol == "consumer" {
				opts = append(opts, kgo.ServerSideBalancer())
			}
			client, err := kgo.NewClient(opts...)
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			ctx, cancel := context.WithTimeout(context.Background(), hang)
			defer cancel()
			var d admin.Group
			for n := 0; d.State != "Stable" || len(d.Members) != 1 || len(d.Members[0].Assigned[topic]) != 2; {
				if fetches := client.PollFetches(ctx); ctx.Err() != nil || (n == 1 && fetches.NumRecords() == 0) {
					t.Fatalf("the group is %+v: %v", d, ctx.Err())
				}
				d = describedBy(t, at, group)
			}
			if d.Type != protocol || d.Lag != 3 || committedOffsets(d) != "0:2/5 1:-1/5" || d.Partitions[1].Client != "reader" {
				t.Fatalf("%+v", d)
			}
			foreign := os.Getenv("MILLRACE_TEST_BROKERS") != "" // a broker that does not tell more than Kafka does
			if foreign {
				millrace("", "group", "explain", group, at).wantError(t, cli.ExitRefused, "does not report", "group describe")
				return
			}
			if d.Partitions[0].Behind == nil || *d.Partitions[0].Behind < 0 || *d.Partitions[0].Behind > 60 {
				t.Fatalf("%+v", d.Partitions[0])
			}
			if len(d.Rebalances) == 0 || !strings.Contains(d.Rebalances[0].Reason, "client reader") {
				t.Fatalf("%+v", d.Rebalances)
			}
			for _, args := range [][]string{{"describe", group}, {"describe", group, "--members"}, {"explain", group}} {
				r := millrace("", append(append([]string{"group"}, args...), at)...)
				if r.code != 0 || !strings.Contains(r.out, "reader") || !strings.Contains(r.out, "joined") {
					t.Errorf("%v: %+v", args, r)
				}
			}
			millrace("", "group", "delete", group, at).wantError(t, cli.ExitRefused, "has active members", "stop its consumers")
			millrace("", "group", "reset-offsets", group, "--all-topics", "--to-earliest", "--execute", at).
				wantError(t, cli.ExitRefused, "has active members", "stop its consumers")
			millrace("", "group", "reset-offsets", group, "--all-topics", "--to-earliest", at).want(t, 0,
				"TOPIC"+strings.Repeat(" ", len(topic)-3)+"PARTITION  START  END  CURRENT  NEW  \n"+
					topic+"  0          0      5    2        0    \n"+
					topic+"  1          0      5    -        0    no committed offset\n")
			millrace("", "group", "delete-offsets", group, "--topic", topic, at).wantError(t, cli.ExitRefused, "subscribe")
		})
	}
}

func TestGroupUsage(t *testing.T) {

	millrace("", "group", "describe").wantError(t, cli.ExitUsage, "--all")
	millrace("", "group", "reset-offsets").wantError(t, cli.ExitUsage)
}

func TestResetSaysThatItCreatesAGroup(t *testing.T) {
	at, topic := testBroker(t), testTopic(t)
	millrace("", "topic", "create", topic, "-b", at).wantOutput(t, "created")
	args := []string{"group", "reset-offsets", topic, "--topic", topic, "--to-earliest", "-b", at}
	reset := func(flags ...string) result {
		return millrace("", append(args, flags...)...)
	}
	reset().wantError(t, cli.ExitOK, "does not exist, and --execute creates it")
	reset("--json").wantOutput(t, `"groupExisted":false`)
	reset("--execute").wantError(t, cli.ExitOK, "created group "+topic)
	if got := reset("--execute"); got.code != cli.ExitOK || got.err != "" {
		t.Errorf("with an existing group: got %+v, want success without a note", got)
	}
}
