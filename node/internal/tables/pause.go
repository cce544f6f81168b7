package tables

import (
	"errors"
	"fmt"

	"millrace/node/config"
	"millrace/node/internal/tables/commit"
)

// The reasons for a pause that package commit does not know of.
const (
	misconfigured commit.Reason = "misconfigured"
	copiedCluster commit.Reason = "copied-cluster"
	logDiverged   commit.Reason = "log-diverged"
	tableAltered  commit.Reason = "table-altered"
	metadataLost  commit.Reason = "metadata-lost"
	keysMoved     commit.Reason = "keys-moved"
	staleRows     commit.Reason = "stale-rows"
	// tombstonesMissed ends with a rebuild, or when an operator accepts the gaps.
	tombstonesMissed commit.Reason = "tombstones-missed"
	// aliasesAmbiguous ends when an operator accepts the warnings, or the table takes only bytes.
	aliasesAmbiguous commit.Reason = "aliases-ambiguous"
)

func pausef(reason commit.Reason, format string, args ...any) error {
	return &commit.Pause{Reason: reason, Message: fmt.Sprintf(format, args...)}
}

// pauseReason returns "" unless the error is a pause.
func pauseReason(err error) commit.Reason {
	if p, ok := errors.AsType[*commit.Pause](err); ok {
		return p.Reason
	}
	return ""
}

// explain adds the way out of a pause to its message.
func (s *Service) explain(topic string, err error) string {
	switch reason, external := pauseReason(err), s.backend.Catalog != nil; {
	case reason == "" || reason == misconfigured:
		return err.Error()
	case reason == commit.OutsideBucket && external:
		return fmt.Sprintf("%v; if %s has changed, restore it; otherwise rename that table in the catalog", err, config.TableURL)
	case reason == commit.OutsideBucket || reason == metadataLost:
		return fmt.Sprintf("%v; first restore the mount, the files or the previous %s; if the table is lost for good, "+
			"`millrace table rebuild %s` starts again with only the records in the log", err, config.TableURL, topic)
	case reason == staleRows:
		return fmt.Sprintf("%v; to start again from the source, run `millrace topic delete-records %[2]s --before end` (a compacted topic needs "+
			"cleanup.policy=compact,delete for that), `millrace table rebuild %[2]s`, "+
			"`millrace table describe %[2]s --wait` and `millrace table accept-gaps %[2]s`, "+
			"and then have the connector take a snapshot", err, topic)
	case reason == aliasesAmbiguous:
		return fmt.Sprintf("%v; if each is the same field as before, `millrace table accept-warnings %s` continues; "+
			"otherwise table.columns=raw continues with only the bytes (docs/tables.md#schema-changes)", err, topic)
	case reason == commit.ForeignTable:
		return fmt.Sprintf("%v; rename that table in the catalog, or change %s or %s", err, config.TableNamespace, config.TableURL)
	case reason == copiedCluster || reason == commit.OtherOwner:
		return fmt.Sprintf("%v; if the other cluster is stopped for good, `millrace table take-over %[2]s` keeps this cluster's rows; "+
			"`millrace table rebuild %[2]s --take-over` starts again from the log", err, topic)
	}
	return fmt.Sprintf("%v; `millrace table rebuild %s` starts again from the log", err, topic)
}

func (s *Service) checkStorage() error {
	if s.bucket == nil {
		return pausef(misconfigured, "broker %d has no storage for tables: start all brokers with --override %s=s3://BUCKET/PREFIX",
			s.broker.Config.NodeID, config.TableURL)
	}
	return nil
}

func (s *Service) checkWritable() error {
	if s.static().Bool(config.RemoteReadOnly) {
		return pausef(misconfigured, "broker %d has %s=true, as in a restore drill, and writes no tables",
			s.broker.Config.NodeID, config.RemoteReadOnly)
	}
	if s.backend.CopiedMarker != "" {
		return pausef(misconfigured, "the data directory of broker %d is a copy, and writes no tables to the original's %s: "+
			"if the original will never start again, delete %s and restart the broker", s.broker.Config.NodeID, config.TableURL, s.backend.CopiedMarker)
	}
	return s.checkStorage()
}
