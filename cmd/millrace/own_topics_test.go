package main

import (
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/millrace/internal/cli"
)

// TestOwnTopicsAreProtected uses the commands as plain Kafka clients: all of these rules are the broker's.
func TestOwnTopicsAreProtected(t *testing.T) {
	t.Parallel()
	b := startBroker(t, "--override=offsets.topic.num.partitions=2",
		"--override=transaction.state.log.num.partitions=3")
	const compact = " -c cleanup.policy=compact"
	for topic, partitions := range map[string]int{
		"_schemas": 1, "_millrace_apply": 1, "__consumer_offsets": 2, "__transaction_state": 3,
	} {
		create, alter := "topic create "+topic+" -p "+strconv.Itoa(partitions), "config alter topic "+topic
		b.ask(create).wantError(t, cli.ExitRefused, "needs cleanup.policy=compact")
		b.ask(create+compact+",delete").wantError(t, cli.ExitRefused, "needs cleanup.policy=compact")
		b.ask("topic create "+topic+" -p 9"+compact).wantError(t, cli.ExitRefused, "partition count of")
		b.must(t, create+compact, alter+" --set max.message.bytes=2000000 --set cleanup.policy=compact")
		for _, change := range []string{
			" --set cleanup.policy=delete", " --append cleanup.policy=delete --dry-run", " --delete cleanup.policy",
			" --subtract cleanup.policy=compact",
		} {
			b.ask(alter+change).wantError(t, cli.ExitRefused, "must keep cleanup.policy=compact")
		}
		b.ask("topic alter "+topic+" --partitions 9").wantError(t, cli.ExitRefused, "cannot change")
		b.ask("topic delete --yes "+topic).wantError(t, cli.ExitRefused, "millrace.deletion.protection=false")
		b.must(t, alter+" --set millrace.deletion.protection=false", "topic delete --yes "+topic)
	}
	b.ask("topic create __consumer.offsets").wantError(t, cli.ExitRefused, "collides")
	b.must(t, "topic create wide -p 2 -c millrace.undelete.window.ms=1d", "topic delete --yes wide")
	b.ask("topic undelete wide --as _schemas").wantError(t, cli.ExitRefused, "partition count of 1")
}

func TestAutoCreationOfOwnTopics(t *testing.T) {
	t.Parallel()
	b := startBroker(t, "--override=num.partitions=3")
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Listen))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	q := kmsg.NewPtrMetadataRequest()
	q.AllowAutoTopicCreation = true
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: new("_schemas")}, {Topic: new("_millrace_apply")}}
	a, err := q.RequestWith(t.Context(), client)
	if err != nil || len(a.Topics[0].Partitions) != 1 || len(a.Topics[1].Partitions) != 0 {
		t.Fatalf("got %+v and %v, want one partition of _schemas, and no _millrace_apply", a, err)
	}
	b.ask("config describe topic _schemas").wantOutput(t, "compact")
}
