package simtest_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/host"
	"millrace/node/offline"
	"millrace/sim"
	"millrace/wal"
)

// recoverBesideSurvivor recovers the metadata on broker 1 while broker 3 is lost, and restarts broker 2. It returns
// where that broker reports why its start is blocked.
func (x *configWorld) recoverBesideSurvivor() (blocked *string) {
	x.awaitHealthy()
	for _, n := range x.brokers {
		n.Crash(sim.Kill)
	}
	var err error
	done := false
	x.brokers[0].Boot(func(h host.Host) {
		o := wal.Options{FirstFileSize: x.config.WALFirstBytes, FileSize: x.config.WALFileBytes}
		_, err = offline.RecoverCatalog(h, o, true)
		done = true
	})
	x.await("the metadata is recovered", func() bool { return done })
	x.must(err)
	x.brokers[0].Crash(sim.Power)
	x.boot(0)
	blocked = new(string)
	x.config.Blocked = func(reason string) { *blocked = reason }
	x.boot(1)
	x.h.Clock.Sleep(30 * time.Second)
	return blocked
}

// refusalToLose runs `recover partitions --lost` at broker 1, and returns its refusal, or "".
func (x *configWorld) refusalToLose(lost ...int32) string {
	q := wire.NewElectLeadersRequest()
	q.MillraceRecover, _ = json.Marshal(adminapi.RecoveryRequest{Lost: lost, Do: true})
	var result adminapi.RecoveryResult
	x.must(json.Unmarshal(x.ask(x.listens[0], q).(*wire.ElectLeadersResponse).MillraceTold, &result))
	return result.Refusal
}

func TestBrokerThatWaitsToFollowIsNotGivenUp(t *testing.T) {
	const waits = "broker 2 is running, and waits to follow the recovery"
	contains := func(x *configWorld, got, want string) {
		x.want(strings.Contains(got, want), "got %q, want %q in it", got, want)
	}
	for name, script := range map[string]func(x *configWorld, blocked *string){
		"recover partitions": func(x *configWorld, _ *string) {
			contains(x, x.refusalToLose(3, 2), waits)
			image := node.Newest(x.started[0])
			third, _ := image.Broker(3)
			x.want(!image.DeclaredLost(third.Directory), "got broker 3 declared lost, want no change")
		},
		"broker replace": func(x *configWorld, _ *string) {
			q := &wire.UnregisterBrokerRequest{BrokerId: 2, MillraceGone: int8(adminapi.GoneForReplace)}
			a := x.ask(x.listens[0], q).(*wire.UnregisterBrokerResponse)
			x.want(a.ErrorCode == wire.ErrInvalidRequest, "got %v, want a refusal", a.ErrorCode)
			contains(x, *a.ErrorMessage, waits)
		},
		"reports": func(x *configWorld, blocked *string) {
			contains(x, x.healthAt(0), waits)
			contains(x, x.healthAt(0), "joins within about 2m")
			contains(x, *blocked, "broker 2 waits to follow the recovered metadata of broker 1, in about 2m")
			x.await("broker 2 has joined", func() bool { return !strings.Contains(x.healthAt(0), "broker 2 is ") })
			x.want(*blocked == "", "got the start blocked by %q, want no reason", *blocked)
			refusal := x.refusalToLose(3)
			x.want(refusal == "", "got %q, want broker 3 given up", refusal)
		},
		"it is stopped": func(x *configWorld, _ *string) {
			x.brokers[1].Crash(sim.Kill)
			x.h.Clock.Sleep(10 * time.Second)
			refusal := x.refusalToLose(2, 3)
			x.want(refusal == "", "got %q, want both given up", refusal)
		},
	} {
		if err := runConfigWorld(3, nil, func(x *configWorld) { script(x, x.recoverBesideSurvivor()) }); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
