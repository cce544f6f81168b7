package records

import (
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/core"
)

// Package partition paces the reads of fetches. The disk of a program's own host may do so too.

func (s *Service) configureReadPacing() {
	enabled := config.Layers{Static: s.broker.Static}.Bool(config.ReadPacingEnable)
	if pacer, ok := s.broker.Host.Disk.(host.ReadPacer); ok && !enabled {
		pacer.DisableReadPacing()
	}
}

func (s *Service) readPacingMetric() core.Metric {
	bytes := s.broker.Store.PacedReadBytes()
	if pacer, ok := s.broker.Host.Disk.(host.ReadPacer); ok {
		bytes = max(bytes, pacer.PacedReadBytes())
	}
	return core.GaugeMetric("millrace_paced_read_bytes",
		"Size of the pieces in which consumers read from the disk so that their reads do not delay writes; 0 while reads are not paced.", float64(bytes))
}
