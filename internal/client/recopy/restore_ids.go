package recopy

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/node/schemas"
)

// usedIDs has the schema ids of some records, each with the latest timestamp of a record that has it.
type usedIDs map[int32]int64

func (u usedIDs) add(r *kgo.Record) {
	for _, ref := range schemaRefs(r) {
		if !ref.ByGUID && ref.ID > 0 {
			u[ref.ID] = max(u[ref.ID], r.Timestamp.UnixMilli())
		}
	}
}

// idEvidence is what is known about the meaning of schema ids, also after a lost topic of the registry was deleted.
type idEvidence struct {
	// present is the registry, and lost has the lost schemas that are left.
	present, lost *schemas.Image
	// common is the registry at its failover, if late schemas were fetched and are gone. Otherwise it is nil.
	common *schemas.Image
}

// mayBeReused reports whether an id may have meant another schema to records whose latest timestamp is given.
func (e *idEvidence) mayBeReused(subject string, id int32, latest int64) bool {
	s := e.present.Find(subject, id)
	switch {
	case e.lost.Find(subject, id) != nil: // checkRecord has compared the two
		return false
	case s == nil:
		return false
	case e.common != nil:
		return e.common.Find(subject, id) == nil
	}
	for v := range e.present.Uses(s) {
		if v.Timestamp <= latest {
			return false
		}
	}
	return true
}

func (x *restore) readIDEvidence(ctx context.Context) (*idEvidence, error) {
	bounds, err := boundsOf(ctx, x.Client, schemas.Topic)
	if err != nil {
		return nil, err
	}
	b := bounds[admin.TopicPartition{Topic: schemas.Topic}]
	e := new(idEvidence)
	if e.present, err = readSchemaImage(ctx, logRange{x.Client, schemas.Topic, 0, b.start, b.end}); err != nil {
		return nil, err
	}
	cutover, err := registryCutover(ctx, x.Client)
	if err != nil {
		return nil, err
	}
	var lost []schemas.Record
	lateAreGone := cutover.fetched > cutover.end
	for _, c := range x.registry {
		lost = append(lost, c.diverged...)
		if c.row.Start <= cutover.end && c.row.End == cutover.fetched {
			lateAreGone = false
		}
	}
	e.lost = imageOf(lost)
	if lateAreGone {
		e.common, err = readSchemaImage(ctx, logRange{x.Client, schemas.Topic, 0, b.start, min(cutover.end, b.end)})
	}
	return e, err
}

func registryCutover(ctx context.Context, k admin.Client) (cutoverOffsets, error) {
	controller, err := k.ControllerID(ctx)
	if err != nil {
		return cutoverOffsets{}, err
	}
	history, err := admin.Call(ctx, k, controller, adminapi.CallMirrorHistory, &adminapi.MirrorHistoryRequest{Topics: []string{schemas.Topic}})
	if err != nil {
		return cutoverOffsets{}, err
	}
	return cutoverAt(history.Topics[schemas.Topic].Cutover, 0), nil
}

// checkIDs adds a risk for each schema id of a lost range that may have been assigned again. before is the partition below that range.
func (x *restore) checkIDs(ctx context.Context, used usedIDs, before logRange) (err error) {
	if len(used) == 0 {
		return nil
	}
	if x.evidence == nil {
		x.evidence, err = x.readIDEvidence(ctx)
	}
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition): // there is no registry
		return nil
	case errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.ClusterAuthorizationFailed):
		addOnce(&x.report.Risks, "the schema ids of the lost records cannot be checked (%v)", err)
		return nil
	case err != nil:
		return err
	}
	maps.DeleteFunc(used, func(id int32, latest int64) bool { return !x.evidence.mayBeReused(before.topic+"-value", id, latest) })
	if len(used) > 0 && x.evidence.common == nil {
		// Producers may set old timestamps. An id that the records before the lost ones have is older than the divergence.
		earlier := usedIDs{}
		if _, err := before.from(max(before.start, before.end-comparedOffsets)).eachCommitted(ctx, earlier.add); err != nil {
			return err
		}
		for id := range earlier {
			delete(used, id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(used)) {
		addOnce(&x.report.Risks, "the lost records of topic %s have schema id %d, which may have been given to another schema since, "+
			"and no lost schema is left to compare", before.topic, id)
	}
	return nil
}
