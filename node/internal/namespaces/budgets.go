package namespaces

import (
	"fmt"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/base/human"
	"millrace/internal/base/tasks"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
)

const (
	// judgeEvery is the time between the starts of two surveys while a namespace has a budget. A namespace overshoots
	// by what it writes in that time.
	judgeEvery = 5 * time.Second
	// measureEvery is that time while the sizes only feed the metrics.
	measureEvery = 30 * time.Second
	// lookEvery is how soon a broker notices that it has become the controller, or that the namespaces have changed.
	lookEvery = 500 * time.Millisecond
)

// startBudgets starts the task of the budgets once the cluster has a namespace.
func (s *Service) startBudgets(image *catalog.Image) {
	if needsSurveys(image) {
		s.budgets.Start("namespaces.budgets", func() { s.keepBudgets(s.budgets.Tasks()) })
	}
}

// needsSurveys reports whether there is a namespace, or a verdict that has outlasted the last one.
func needsSurveys(image *catalog.Image) bool {
	if image.Namespaces.Len() > 0 {
		return true
	}
	_, outdated := image.RecordBudgets(nil)
	return outdated
}

// keepBudgets is the task that keeps the verdicts while this broker is the controller. It has no timer while there is
// no namespace.
func (s *Service) keepBudgets(g *tasks.Group) {
	b := s.broker
	w := b.Host.Tasks.NewWaiter()
	g.Stopping().Watch(w)
	b.Store.WatchCatalog(w)
	defer b.Store.UnwatchCatalog(w)
	var last *Sizes // the survey whose verdicts are in force, or nil
	for seen := catalog.Empty(); !g.Stopped(); {
		image, pause := b.Store.Catalog(), lookEvery
		if concernsRetention(seen, image) {
			b.Store.Retention.CheckNamespaces()
		}
		seen = image
		switch {
		case !needsSurveys(image):
			w.Wait()
			continue
		case !b.IsController():
			last = nil
		case last == nil || last.image.Namespaces != image.Namespaces || b.Host.Clock.Now() >= last.next:
			last = s.judge(g)
		}
		if last != nil {
			pause = min(pause, last.next.Sub(b.Host.Clock.Now()))
		}
		g.Sleep(max(pause, 0))
	}
}

// concernsRetention reports whether the namespaces have changed between two images, or one has begun to lack space.
func concernsRetention(before, after *catalog.Image) bool {
	if before.Namespaces != after.Namespaces {
		return true
	}
	if before.Documents == after.Documents {
		return false
	}
	for _, n := range after.Namespaces.All {
		if after.BudgetOf(n) > before.BudgetOf(n) {
			return true
		}
	}
	return false
}

// nextSurvey returns when the survey after one is due.
func nextSurvey(image *catalog.Image, began host.Instant) host.Instant {
	for _, n := range image.Namespaces.All {
		if n.MaxBytes > 0 {
			return began.Add(judgeEvery)
		}
	}
	return began.Add(measureEvery)
}

// judge surveys the brokers, and records the verdicts that have changed. It returns nil if that must be repeated.
func (s *Service) judge(g *tasks.Group) *Sizes {
	sizes := s.Sizes(0)
	if g.Stopped() { // the survey was cut short
		return nil
	}
	image, bytes := sizes.image, sizes.judgedBytes()
	holders := sizes.holdersOfFilling(bytes)
	if len(holders) > 0 { // before the verdict, so that the first refusal names them
		s.holds.Announce(holders)
	}
	command, changes := image.RecordBudgets(bytes)
	if !changes {
		return sizes
	}
	if err := s.broker.Change(command); err != nil {
		return nil
	}
	for _, n := range image.Namespaces.All {
		was, is := image.BudgetOf(n), n.StateAt(bytes[n.Prefix])
		about := []any{"prefix", n.Prefix, "owner", n.Owner, "bytes", bytes[n.Prefix], "budget", n.MaxBytes}
		if held := holders[n.Prefix]; len(held) > 0 {
			about = append(about, "holders", held.String())
		}
		switch log := s.broker.Host.Log; {
		case was != catalog.BudgetFull && is == catalog.BudgetFull:
			log.Warn("a namespace has used up its budget: rejecting its produce requests", about...)
		case was == catalog.BudgetFull && is != catalog.BudgetFull:
			log.Info("a namespace is within its budget again", about...)
		}
	}
	return sizes
}

// judgedBytes returns the sizes by which the namespaces are judged. An incomplete one is no evidence of free space, so
// it does not ease the verdict in force.
func (s *Sizes) judgedBytes() map[string]int64 {
	bytes := make(map[string]int64, s.image.Namespaces.Len())
	for _, n := range s.image.Namespaces.All {
		size := s.Namespaces[n.Prefix]
		if size.Incomplete {
			size.Bytes = max(size.Bytes, s.image.RecordedBytes(n))
		}
		bytes[n.Prefix] = size.Bytes
	}
	return bytes
}

// holdersOfFilling returns the holders of each namespace that lacks space at some sizes, by prefix.
func (s *Sizes) holdersOfFilling(bytes map[string]int64) map[string]adminapi.Holders {
	holders := map[string]adminapi.Holders{}
	for _, n := range s.image.Namespaces.All {
		if n.StateAt(bytes[n.Prefix]) != catalog.BudgetFree {
			holders[n.Prefix] = nil
		}
	}
	for _, h := range s.Holders {
		n := s.image.NamespaceOf(h.Topic)
		if n != nil && n.StateAt(bytes[n.Prefix]) != catalog.BudgetFree {
			holders[n.Prefix] = append(holders[n.Prefix], h)
		}
	}
	return holders
}

// refusal tells a producer why its writes are retried in vain: client libraries drop the message of a produce response.
func (s *Service) refusal(c *core.Request, q *adminapi.BudgetRequest) (*adminapi.BudgetRefusal, error) {
	if err := c.Authorize(core.OnTopic(access.Describe, q.Topic)).Err(); err != nil {
		return nil, err
	}
	refusal := c.SpaceRefusal(s.broker.Store.Catalog(), q.Topic, &q.TransactionalID)
	return new(refusal.Explain(c.Conceal)), nil
}

func (s *Service) problems(image *catalog.Image) (all []health.Problem) {
	holders := s.broker.SpaceReports.Peek().Namespaces
	for _, n := range image.Namespaces.All {
		var p health.Problem
		switch subject := (health.Subject{Namespace: n.Prefix}); image.BudgetOf(n) {
		case catalog.BudgetFree:
			continue
		case catalog.BudgetFilling:
			message := fmt.Sprintf("%v has used at least 80%% of its budget of %s", n, human.Bytes(n.MaxBytes))
			p = health.NamespaceFilling.Problem(subject, message)
		case catalog.BudgetFull:
			p = health.NamespaceFull.Problem(subject, core.BudgetMessage(n))
		}
		p.Holders = holders[n.Prefix]
		all = append(all, p)
	}
	return all
}
