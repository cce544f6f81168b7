package main

import (
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

func TestLateWritesAreFetchedAndRestoredOnce(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders", "produce orders first", "consume orders -g app --from-beginning -n 1")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait")
	to.ask("config alter topic orders --set retention.ms=1d").wantError(t, cli.ExitRefused, "mirror m copies retention.ms")
	to.ask("mirror failover m --dry-run").wantOutput(t, `(?s)orders +mirroring.*app +consumer +stopped`)
	to.ask("mirror owners m").wantOutput(t, `(?s)topic +source.*offset +source`)
	to.ask("mirror failover m --planned").wantOutput(t, "the source is fenced")
	from.ask("produce orders refused").wantError(t, cli.ExitRefused)
	from.must(t, "mirror unfence", "produce orders late")
	to.await(t, "mirror status", "orders +failed over +1 .*fetch-late")
	to.must(t, "produce orders second", "mirror fetch-late m", "mirror restore m", "mirror fetch-late m", "mirror restore m", "mirror verify m")
	to.ask(readOrders).want(t, cli.ExitOK, "first\nsecond\nlate\n")
}

func TestCopyBackMovesRecordsAndGroups(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders", "produce orders first")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --planned",
		"produce orders second", "produce orders third", "consume orders -g app --from-beginning -n 2",
		"mirror unfence m", "mirror copy-back m", "mirror copy-back m")
	from.ask(readOrders).want(t, cli.ExitOK, "first\nsecond\nthird\n")
	from.ask("consume orders -g app -n 1").wantOutput(t, "^third")
	to.ask("produce orders refused").wantError(t, cli.ExitRefused)
}

func TestStandbyHasSettingsQueuesAndItsOwnRetention(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders", "produce orders first", "produce orders second", "quota set --user old --consume 20KB",
		"user add old --password-file "+writeProperties(t, "secret"), "config alter group workers --set share.delivery.count.limit=7",
		"group reset-offsets workers --share --topic orders --to-offset 1 --execute")
	to.must(t, "mirror create m --retention 30d --map-principal User:old=User:new --source "+from.Listen, "mirror status --wait")
	from.must(t, "topic delete-records orders --before 1 --yes")
	to.ask("mirror failover m --planned").wantOutput(t, `workers +share +stopped +1`)
	to.ask("user list").wantOutput(t, "new")
	to.ask("quota list").wantOutput(t, "new")
	to.ask("config describe group workers").wantOutput(t, `share.delivery.count.limit +7`)
	to.ask("consume orders --share-group workers -n 1").wantOutput(t, "^second")
	to.ask(readOrders).want(t, cli.ExitOK, "first\nsecond\n")
}

func TestFailbackKeepsRecordsBelowTheSourcesLogStart(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	from.must(t, "topic create orders", "produce orders both")
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait", "mirror failover m --yes",
		"produce orders a", "produce orders b", "produce orders c", "topic delete-records orders --before 3 --yes")
	from.must(t, "produce orders uncopied")
	to.ask("mirror create wrong --failback --source "+from.Listen).wantError(t, cli.ExitRefused, "wrong direction")
	from.ask("mirror create back --failback --dry-run --source "+to.Listen).wantOutput(t, "offsets 1 to 1 move")
	from.must(t, "mirror create back --failback --source "+to.Listen, "mirror failover back --planned", "mirror restore back")
	from.ask(readOrders).want(t, cli.ExitOK, "both\nc\nuncopied\n")
}

func TestFailoverSkipsSchemaIDsThatTheSourceMayHaveAssigned(t *testing.T) {
	t.Parallel()
	from, to := startBroker(t), startBroker(t)
	register := "schema register --json --type avro s " + writeProperties(t, `"int"`) + " --registry http://"
	from.must(t, register+from.HTTP)
	to.must(t, "mirror create m --source "+from.Listen, "mirror status --wait")
	from.Process.Kill()
	to.ask("mirror failover m --yes").wantOutput(t, "ids begin above 100001")
	to.ask("schema register --json --type avro other "+writeProperties(t, `"long"`)+" --registry http://"+to.HTTP).wantOutput(t, `"id": ?100002`)
}
