//go:build linux

package main

import "testing"

// scripted returns a runner whose rounds have these rates. The last one repeats.
func scripted(name string, rates ...float64) runner {
	round := -1
	return runner{side: &side{name: name, warmUps: map[string]*warmUp{}}, measure: func() (result, error) {
		round++
		return result{MBPerSecond: rates[min(round, len(rates)-1)]}, nil
	}}
}

func TestKafkaIsMeasuredAtItsFullSpeed(t *testing.T) {
	for _, rates := range [][]float64{{40}, {15, 20, 28, 40}, {15, 15, 20, 25, 30, 35, 40}} {
		p := &pair{rounds: 3, maxWarmUps: 10}
		kafka := scripted("kafka", rates...)
		if err := p.warmUp(kafka); err != nil {
			t.Fatal(err)
		}
		results, err := p.inTurns([2]runner{kafka, scripted("millrace", 50)})
		got := medianOf(results[0], result.throughput)
		if err != nil || got != 40 || len(results[1]) != 3 {
			t.Errorf("rates %v: got %v beside %d rounds (%v), want 40 beside 3", rates, got, len(results[1]), err)
		}
	}
}

func TestKafkaThatStillGetsFasterIsNotMeasured(t *testing.T) {
	p := &pair{maxWarmUps: 3}
	if err := p.warmUp(scripted("kafka", 10, 20, 30)); err == nil {
		t.Error("got no error, want one")
	}
}

func TestKafkaIsNotWarmWhileItCompiles(t *testing.T) {
	w := &warmUp{rates: []float64{40}}
	if w.add(40, 0.5) {
		t.Error("got warm with busy compilers, want not warm")
	}
}
