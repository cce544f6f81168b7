package reassignment

import (
	"testing"
	"time"

	"millrace/internal/base/tasks"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/balance"
	"millrace/sim"
)

func TestASurveyWaitsForSlowBrokersConcurrently(t *testing.T) {
	const brokerCount, slowEvery = 100, 10
	var brokers []*catalog.Broker
	for node := range int32(brokerCount) {
		brokers = append(brokers, &catalog.Broker{Node: node})
	}
	w := sim.New(1, sim.Options{})
	defer w.Close()
	var reports []loadReport
	var err error
	w.AddNode("controller").Boot(func(h host.Host) {
		reports, err = collectLoads(tasks.NewGroup(h), h.Clock, brokers, func(b *catalog.Broker) (balance.Load, bool) {
			slow := b.Node%slowEvery == 0
			if slow {
				h.Clock.Sleep(surveyTime)
			}
			return balance.Load{Node: b.Node}, !slow
		})
		w.Stop()
	})
	if err := w.Run(); err != nil {
		t.Fatal(err)
	}
	if err != nil || len(reports) != brokerCount || w.Now() >= 2*surveyTime {
		t.Fatalf("got %d reports and error %v after %v, want %d within %v", len(reports), err, w.Now(), brokerCount, 2*surveyTime)
	}
	for i, r := range reports {
		if want := i%slowEvery != 0; r.load.Node != int32(i) || r.ok != want {
			t.Errorf("got %+v, want broker %d and ok=%t", r, i, want)
		}
	}
}

func TestAnIncompleteSurveyIsRepeatedWithBackoff(t *testing.T) {
	var schedule surveySchedule
	for i, step := range []struct {
		complete bool
		seconds  time.Duration
	}{{true, 30}, {false, 2}, {false, 4}, {false, 8}, {false, 16}, {false, 30}, {false, 30}, {true, 30}, {false, 2}} {
		if got, want := schedule.next(step.complete), step.seconds*time.Second; got != want {
			t.Errorf("survey %d (complete=%t): got the next after %v, want %v", i, step.complete, got, want)
		}
	}
}
