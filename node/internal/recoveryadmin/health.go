package recoveryadmin

import (
	"cmp"
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/base/human"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/store"
)

// namedCopies limits a broker's warnings about single copies. One more stands for the rest.
const namedCopies = 5

func (s *Service) ownProblems(*catalog.Image) []health.Problem {
	return append(s.copyProblems(), s.unknownPartitions()...)
}

func (s *Service) unknownPartitions() []health.Problem {
	node, unknown := s.broker.Config.NodeID, s.broker.Store.Keeper.UnknownDirectories()
	if len(unknown) == 0 {
		return nil
	}
	text := fmt.Sprintf("broker %d has partitions of unknown topics, %d in all, such as partitions/%s",
		node, len(unknown), unknown[0])
	return []health.Problem{health.UnknownPartitions.Problem(health.OnBroker(node), text)}
}

func (s *Service) copyProblems() (all []health.Problem) {
	var copies []adminapi.Copy
	for _, kept := range s.broker.Store.Keeper.AsideCopies() {
		copies = append(copies, s.describe(kept))
	}
	slices.SortStableFunc(copies, func(a, b adminapi.Copy) int {
		return cmp.Or(cmp.Compare(rank(a.Topic), rank(b.Topic)), cmp.Compare(a.Topic, b.Topic),
			cmp.Compare(a.Partition, b.Partition))
	})
	node := s.broker.Config.NodeID
	for i, c := range copies {
		subject := health.OnBroker(node)
		if i == namedCopies {
			text := fmt.Sprintf("broker %d has set aside %d copies in all", node, len(copies))
			return append(all, health.CopySetAside.Problem(subject, text))
		}
		subject.Topic = c.Topic
		detail := fmt.Sprintf("%s; the cluster may lack offsets %s", human.Bytes(c.Bytes), adminapi.FormatOffsets(c.Missing))
		text := fmt.Sprintf("broker %d has set aside copy %s of %s: %s", node, c.ID, c.Name(), cmp.Or(c.Unreadable, detail))
		all = append(all, health.CopySetAside.Problem(subject, text))
	}
	return all
}

// rank orders users' topics before the many partitions of the coordinators.
func rank(topic string) int {
	if catalog.IsInternal(topic) {
		return 1
	}
	return 0
}

func (s *Service) metrics(*store.Overview) []core.Metric {
	copies := s.broker.Store.Keeper.AsideCopies()
	var bytes int64
	for _, c := range copies {
		bytes += c.Bytes()
	}
	var m core.Families
	var (
		count = m.Add("millrace_set_aside_copies", core.MetricGauge, "Copies of partitions that this broker has set aside.")
		size  = m.Add("millrace_set_aside_bytes", core.MetricGauge, "Disk space of the copies that are set aside.")
	)
	count.Sample(float64(len(copies)))
	size.Sample(float64(bytes))
	return m.List()
}
