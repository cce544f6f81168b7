package tables

import (
	"errors"

	"millrace/internal/api/adminapi"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/tables/commit"
)

const acceptedDocuments = "tables/accepted/"

// acceptedGaps is an operator's acknowledgement. A count suffices: the log start only rises, so the gaps after a rollback
// include those before it.
type acceptedGaps struct {
	Identity string `json:"table"`
	Offsets  int64  `json:"offsets"`
	// ResumesAt is the sequence number of the commit with which the table may continue although it may have missed
	// tombstones. It is recorded from feature level 11 on.
	ResumesAt int64 `json:"resumesAt,omitempty"`
}

// acceptsResumption reports whether an operator has let a table continue from its present state.
func acceptsResumption(image *catalog.Image, topic string, s *commit.State) bool {
	var accepted acceptedGaps
	image.Document(acceptedDocuments+topic, &accepted)
	return accepted.Identity == identityOf(s) && accepted.ResumesAt == s.Metadata.LastSequenceNumber+1
}

// identityOf changes when a table is rebuilt or replaced.
func identityOf(s *commit.State) string {
	return s.Metadata.UUID + " " + s.Metadata.Properties[commit.RebuildKey]
}

// unacceptedOffsets counts the offsets in gaps that are not acknowledged.
func unacceptedOffsets(image *catalog.Image, topic, identity string, p commit.Position) int64 {
	var accepted acceptedGaps
	image.Document(acceptedDocuments+topic, &accepted)
	if accepted.Identity != identity {
		return p.Missing
	}
	return max(p.Missing-accepted.Offsets, 0)
}

func (s *Service) serveAcceptGaps(c *core.Request, q *adminapi.TableRequest) (*adminapi.TableAcceptedGaps, error) {
	needed := core.OnTopic(access.AlterConfigs, q.Topic)
	if err := c.Authorize(needed).Err(); err != nil {
		return nil, err
	}
	c.AuditChange(needed, "table accept-gaps")
	defer c.EndWait(c.BeginWait())
	s.loads.Acquire()
	_, state, err := s.loadTable(q.Topic)
	s.loads.Release()
	if pauseReason(err) != "" {
		return nil, errors.New(s.explain(q.Topic, err))
	} else if err != nil {
		return nil, err
	}
	image, key := s.broker.Store.Catalog(), acceptedDocuments+q.Topic
	r := &adminapi.TableAcceptedGaps{Offsets: unacceptedOffsets(image, q.Topic, identityOf(state), state.Position)}
	accepted := acceptedGaps{Identity: identityOf(state), Offsets: state.Position.Missing}
	missed, err := s.missedTombstones(image, q.Topic, state)
	if err != nil {
		return nil, err
	}
	if missed > 0 || acceptsResumption(image, q.Topic, state) {
		r.Offsets += missed
		accepted.ResumesAt = state.Metadata.LastSequenceNumber + 1
	}
	if r.Offsets == 0 {
		return r, nil
	}
	return r, s.broker.Change(catalog.NewDocument(key, image.Document(key, new(acceptedGaps)), accepted))
}
