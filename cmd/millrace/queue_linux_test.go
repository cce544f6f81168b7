package main

import (
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

func TestAddingPartitionsAsksOnlyUnderAnOrderedBacklog(t *testing.T) {
	run, name := onTopic(t), testTopic(t)
	do := func(line string) result { return run("", strings.ReplaceAll(line, "@", name)) }
	do("topic create @ -p 1").wantOutput(t, "created")
	do("config alter group @ --set millrace.share.order=key --set share.auto.offset.reset=earliest").
		wantOutput(t, "changed")
	do("produce @ --key ann open close").wantOutput(t, "wrote")
	do("consume @ --share-group @ -n 1 --timeout 1m").want(t, cli.ExitOK, "open\n")
	alter := "topic alter " + name + " --partitions 2 --brokers " + testBroker(t)
	question, r := onTerminal(t, alter, "n")
	if !strings.Contains(question, "ordered share group "+name) || r.code != cli.ExitFailed {
		t.Fatalf("got the question %q and %+v, want the group named and nothing changed", question, r)
	}
	do("consume @ --share-group @ -n 1 --timeout 1m").want(t, cli.ExitOK, "close\n")
	question, r = onTerminal(t, alter, "n")
	if question != "" || r.code != cli.ExitOK {
		t.Errorf("without a backlog: got the question %q and %+v, want success without one", question, r)
	}
}
