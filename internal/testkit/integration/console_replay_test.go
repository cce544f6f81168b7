package integration_test

import (
	"encoding/base64"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/server/web/webtest"
)

const replayPath = "/ui/queues/workers/replay"

// wantReplayNotice checks the notice that the page after a replay shows.
func wantReplayNotice(t *testing.T, r webtest.Response, want string) {
	t.Helper()
	cookie, err := http.ParseSetCookie(r.Want(303).Header.Get("Set-Cookie"))
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := base64.RawURLEncoding.DecodeString(cookie.Value); string(got) != want {
		t.Errorf("got the notice %q, want %q", got, want)
	}
}

func TestReplayFormShowsTheLettersThatItLeaves(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 10)
	x.write("workers", "jobs", 0, 3, time.Hour)
	x.write("workers", "jobs", 3, 5, 0)
	since := halfAnHourAgo().Truncate(time.Minute)
	inBerlin := since.In(time.FixedZone("", 3600)).Format("2006-01-02 15:04 -07:00")
	const older = "for a later replay: 3 letters from before the time in “Letters since”"
	form := x.Admin().Get(replayPath).Want(200, "in UTC").Form()
	previewed := form.Submit("since", inBerlin).Want(200, "Replays 2 records", older,
		since.UTC().Format(time.DateTime)+" UTC")
	x.write("workers", "jobs", 5, 6, 0)
	wantReplayNotice(t, previewed.Form().Submit(), "Replayed 2 records, and copied 0.\nleft "+older)
	x.wantJobs("jobs", "3-4")

	lacks(t, x.Admin().Form(replayPath).Submit("since", "0s").Want(200, "4 letters from before"), "Nothing to replay")
	previewed = x.Admin().Form(replayPath).Submit().Want(200, "Replays 4 records")
	wantReplayNotice(t, previewed.Form().Submit(), "Replayed 4 records, and copied 0.")
	x.wantJobs("jobs", "0-2 5-5")
	x.Admin().Form(replayPath).Submit().Want(200, "Nothing to replay")
}

func TestReplayFormActsOnce(t *testing.T) {
	x := startLetters(t, webtest.Options{Brokers: 3}, 1000)
	x.write("workers", "jobs", 0, 1000, 0)
	x.removeJobs(400)
	preview := func(broker int) webtest.Form {
		return x.Admin().On(broker).Form(replayPath).Submit("all", "on", "copy", "on").Want(200, "copies 400").Form()
	}
	clicked, otherBrowser := preview(0), preview(1)
	var clicks sync.WaitGroup
	for range 2 {
		clicks.Go(func() { wantReplayNotice(t, clicked.Submit(), "Replayed 600 records, and copied 400.") })
	}
	clicks.Wait()
	otherBrowser.Submit().Want(409, "Last replay", "None recorded")
	x.wantCopies(400)
}

func TestReplayFormReportsWhatItDidBeforeAFailure(t *testing.T) {
	x := startLetters(t, webtest.Options{Secured: true}, 5)
	x.write("workers", "jobs", 0, 5, 0)
	x.removeJobs(2)
	user := x.User("ann")
	allowWorker(x.Cluster, "ann")
	x.Allow("ann", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "dlq.workers")
	user.Get("/ui/queues/workers").Want(200, "Awaiting replay</dt><dd>Unknown")
	x.Allow("ann", kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "workers.replay")
	user.Form(replayPath).Submit("copy", "on").Form().Submit().Want(403, "Replayed 3 records, and copied 0, and then")
	x.wantJobs("jobs", "2-4")
	x.wantAwaiting("2")
}

func TestAReplayGroupIsNoLaggingConsumer(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 5)
	x.write("workers", "jobs", 0, 2, 0)
	position := kadm.Offsets{}
	position.AddOffset("dlq.workers", 0, 1, -1)
	x.must(nil, x.Kadm().CommitAllOffsets(t.Context(), "workers.replay", position))
	k := x.Admin()
	check := func() {
		t.Helper()
		k.Get("/ui/groups").Want(200, "Replay position of queue workers")
		k.Get("/ui/groups?json&q=workers.replay").Want(200, `"lag":0`)
		if body := k.Get("/ui/?json").Want(200).Body; strings.Contains(body, "workers.replay") {
			t.Errorf("got the overview %s, want none with the replay group", body)
		}
		k.Get("/ui/groups/workers.replay/delete").Want(200, "position of the replays of queue workers. Without it")
		lacks(t, k.Get("/ui/groups/workers.replay").Want(200, "A replay position has no lag"), "<dt>Lag")
		k.Get("/ui/groups/workers.replay?json").Want(200, `"lag":0,"lagIncomplete":false`, `"replayOf":"workers"`)
		awaitPage(t, k, "topics/dlq.workers/consumers", "replay position").Want(200, `<td class="num">–</td>`)
		k.Form("/ui/groups/workers.replay/reset").Submit("strategy", "to-latest").Want(200, "discards the dead letters")
	}
	check()
	post(k, replayPath, "topic=dlq.workers&apply=on").Want(303)
	x.write("workers", "jobs", 2, 5, 0)
	check()
}

func TestReplayPreviewEndsWithItsJobs(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 3)
	x.write("workers", "jobs", 0, 3, 0)
	preview := x.Admin().Form(replayPath).Submit().Want(200, "Replays 3 records").Form()
	x.recreate("jobs")
	x.produce([]*kgo.Record{{Topic: "jobs", Timestamp: jobTime}})
	x.jobs = 1
	x.finish("jobs")
	preview.Submit().Want(409, "IDs of the jobs’ topics")
	x.wantJobs("jobs", "")

	preview = x.Admin().Form(replayPath).Submit().Want(200, "Replays 1 record").Form()
	x.removeJobs(1)
	preview.Submit().Want(409, "Records to replay</th><td>Some</td><td>None</td>")
}

func TestDeleteFormKnowsTheConfigsOfItsQueue(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 1)
	f := x.Admin().Form("/ui/groups/workers/delete").With("confirm", "workers")
	x.ConfigureGroup("workers", "share.delivery.count.limit=3")
	again := f.Submit().Want(409, "share.delivery.count.limit</th><td>–</td><td>3</td>").Form()
	again.Submit("confirm", "workers").Want(303)
}
