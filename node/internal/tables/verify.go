package tables

import (
	"errors"
	"fmt"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/base/tasks"
	"millrace/internal/table/iceberg"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
	"millrace/node/internal/tables/commit"
)

// maxVerifySteps limits the steps that run or wait on a broker.
const maxVerifySteps = 32

// verifier compares tables with their logs. The client drives a verification page by page, so it ends with the client, and
// continues on a new leader. Each page loads the table again: appends and merges do not change the rows below the planned offsets.
// Upserts do, so each page of such a table compares the snapshot that it has loaded.
type verifier struct {
	*Service
	jobs func() *tasks.Jobs[verifyResult]
	// turn admits one step at a time, which leaves the other slots to conversions. It guards spans.
	turn  *tasks.Semaphore
	spans spanCache

	lock  tasks.Lock
	steps int
}

type verifyResult struct {
	response *adminapi.TableVerifyResponse
	err      error
	// table has only the properties of the table that the step has loaded, or is nil.
	table *iceberg.Metadata
}

// verifyStep is the work on one request.
type verifyStep struct {
	*verifier
	request *adminapi.TableVerifyRequest
	table   *commit.Table
	state   *commit.State
}

type verifyWork = func(*verifyStep) (*adminapi.TableVerifyResponse, error)

func newVerifier(s *Service) *verifier {
	t := s.broker.Host.Tasks
	return &verifier{Service: s, jobs: core.OnDemandJobs[verifyResult](s.tasks), turn: tasks.NewSemaphore(t, 1), lock: tasks.NewLock(t)}
}

func (s *Service) verifyCall(call adminapi.Call[adminapi.TableVerifyRequest, adminapi.TableVerifyResponse], work verifyWork) core.AdminCall {
	serve := func(c *core.Request, q *adminapi.TableVerifyRequest) (*adminapi.TableVerifyResponse, error) {
		if err := c.Authorize(core.OnTopic(access.Read, q.Topic)).Err(); err != nil {
			return nil, err
		}
		defer c.EndWait(c.BeginWait())
		key := fmt.Sprintf("%s %.250q %.100q", call, q.Topic, q.Token)
		result, done := s.verifications.jobs().Poll(key, func() (r verifyResult) {
			r.response, r.err = s.verifications.run(q, func(step *verifyStep) (*adminapi.TableVerifyResponse, error) {
				r.table = &iceberg.Metadata{Properties: step.state.Metadata.Properties}
				return work(step)
			})
			return r
		})
		if !done {
			return &adminapi.TableVerifyResponse{Running: true}, nil
		}
		if result.table != nil { // differences and errors name columns
			if err := s.guardFor(c).check(q.Topic, result.table, true); err != nil {
				return nil, err
			}
		}
		return result.response, result.err
	}
	return core.AdminPerResource(call, core.Needs(access.Topic, access.Read), serve)
}

func (v *verifier) run(q *adminapi.TableVerifyRequest, work verifyWork) (*adminapi.TableVerifyResponse, error) {
	var admitted bool
	v.lock.Do(func() {
		v.steps++
		admitted = v.steps <= maxVerifySteps
	})
	defer v.lock.Do(func() { v.steps-- })
	if !admitted {
		return nil, adminapi.Errorf(wire.ErrThrottlingQuotaExceeded, "broker %d is busy with other verifications", v.broker.Config.NodeID)
	}
	v.turn.Acquire()
	defer v.turn.Release()
	table, state, err := v.loadTable(q.Topic)
	var response *adminapi.TableVerifyResponse
	if err == nil {
		response, err = work(&verifyStep{v, q, table, state})
	}
	switch {
	case err != nil && v.tasks.Tasks().Stopped():
		return nil, adminapi.Errorf(wire.ErrNotLeaderOrFollower, "broker %d is stopping", v.broker.Config.NodeID)
	case pauseReason(err) != "":
		return nil, errors.New(v.explain(q.Topic, err))
	}
	return response, err
}

func (s *verifyStep) identity() string { return identityOf(s.state) }

// dataFiles fails for delete files, except in an upsert table.
func (s *verifyStep) dataFiles(visit func(iceberg.DataFile) error) error {
	return s.table.LiveFiles(s.state, func(e iceberg.ManifestEntry) error {
		if e.Content != iceberg.Data && s.state.Position.Mode != commit.Appends {
			return nil
		}
		if e.Content != iceberg.Data {
			return fmt.Errorf("cannot verify a table with delete files: another engine has deleted or updated rows in %q", e.File.Path)
		}
		return visit(e.File)
	})
}

func (s *verifyStep) plan() (*adminapi.TableVerifyResponse, error) {
	t, exists := s.broker.Store.Catalog().Topic(s.request.Topic)
	if !exists {
		return nil, noTable(s.request.Topic)
	}
	if err := s.checkRowsFollowSource(t, s.state.Position); err != nil {
		return nil, err
	}
	r := &adminapi.TableVerifyResponse{Identity: s.identity()}
	warnings := warningsOf(s.broker.Store.Catalog(), t.Name)
	r.Warnings = warnings.texts(t.Name)
	if text := incompleteRows(t.Name, warnings, s.state); text != "" {
		r.Warnings = append(r.Warnings, text+"; "+health.TableIncompleteRows.Action)
	}
	r.GapOffsets = s.state.Position.Missing
	r.UnacceptedOffsets = unacceptedOffsets(s.broker.Store.Catalog(), t.Name, r.Identity, s.state.Position)
	for p := range int32(len(t.Partitions)) {
		r.Ranges = append(r.Ranges, adminapi.TableRange{Partition: p, End: s.state.Position.Of(p).Next})
	}
	if err := s.dataFiles(func(f iceberg.DataFile) error {
		r.Rows += f.Rows
		return nil
	}); err != nil {
		return nil, err
	}
	if s.state.Position.Mode != commit.Appends {
		r.Rows, r.ListKeys = max(s.state.Totals().Rows, 0), true
	}
	return r, nil
}
