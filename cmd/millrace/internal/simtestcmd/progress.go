package simtestcmd

import (
	"sync/atomic"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/testkit/wasmtest"
)

// progressEvery is the interval of the lines of progress in a log, where no line can be redrawn.
const progressEvery = 10 * time.Second

// progress shows on standard error how far the runs of one package are.
type progress struct {
	session      *cli.Session
	total        float64
	done, failed atomic.Int64
	virtual      time.Duration
	began, noted time.Time
	stop         func()
}

func (c *campaign) startProgress(tests int) *progress {
	now := time.Now()
	p := &progress{session: c.Session, total: float64(tests) * (float64(c.last-c.first) + 1), began: now, noted: now}
	p.stop = c.ShowProgress(cli.Progress{
		Noun: "run", Done: &p.done, Found: &p.failed,
		Fraction: func(time.Duration) float64 { return float64(p.done.Load()) / p.total },
	})
	return p
}

func (p *progress) add(r wasmtest.Result) {
	p.virtual += r.Virtual
	p.done.Add(1)
	if r.Status == wasmtest.Failed {
		p.failed.Add(1)
	}
	if !cli.IsTerminal(p.session.Err) && time.Since(p.noted) >= progressEvery {
		p.noted = time.Now()
		p.session.Note("%d of %.0f runs are done; %d failed", p.done.Load(), p.total, p.failed.Load())
	}
}

func (p *progress) finish() {
	p.stop()
	p.session.Note("%s: %v of virtual time in %v", human.Count(int(p.done.Load()), "run"),
		p.virtual.Round(time.Second), time.Since(p.began).Round(100*time.Millisecond))
}
