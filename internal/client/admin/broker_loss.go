package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
	"millrace/internal/system/ctxtime"
)

// maxLossWait limits how long FindDiskLoss waits for a controller, and for replicas that respond late.
const maxLossWait = 10 * time.Second

// DiskLoss is what the cluster gives up when a broker's disk is declared lost.
type DiskLoss struct {
	Broker int32 `json:"broker"`
	// AtRisk are the partitions that may lose records with the disk. LossUnknown is why they could not be determined.
	AtRisk      []adminapi.Verdict `json:"atRisk,omitempty"`
	LossUnknown string             `json:"lossUnknown,omitempty"`
	// MayHaveCopies is set if the disk may also have records that are set aside, or would be at its next start.
	MayHaveCopies bool `json:"mayHaveCopies,omitempty"`
	// declared is set if the disk is already declared lost.
	declared bool
}

// FindDiskLoss determines what only a broker's disk has. It asks again for a while if the result is uncertain, so that
// the failover after a crash does not count as a risk. It fails only for an unknown broker or a missing permission.
func (k Client) FindDiskLoss(ctx context.Context, broker int32) (loss DiskLoss, _ error) {
	isUnproven := func(v adminapi.Verdict) bool { return v.State == adminapi.StateUnproven }
	for deadline := time.Now().Add(min(maxLossWait, k.timeout/4)); ; {
		found, err := k.Verdicts(ctx, adminapi.VerdictRequest{Lost: []int32{broker}})
		refusal, isRefusal := errors.AsType[*Error](err)
		if (isRefusal && refusal.Kind == NotFound) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
			return loss, err
		}
		loss = DiskLoss{Broker: broker, AtRisk: found.Verdicts, MayHaveCopies: found.AfterRecovery}
		loss.declared = found.Declared
		if err != nil {
			loss.LossUnknown = err.Error()
		}
		uncertain := err != nil || slices.ContainsFunc(loss.AtRisk, isUnproven)
		if !uncertain || time.Now().After(deadline) || ctxtime.Sleep(ctx, 500*time.Millisecond) != nil {
			return loss, nil
		}
	}
}

// Risks returns a line for each thing that may be lost. It omits LossUnknown's text, which would change their code from
// one run to the next.
func (l DiskLoss) Risks() (lines []string) {
	if l.LossUnknown != "" {
		lines = append(lines, fmt.Sprintf("cannot determine what only broker %d has", l.Broker))
	}
	for _, v := range l.AtRisk {
		names := strings.Join(v.Partitions, ", ")
		lines = append(lines, fmt.Sprintf("%s: without the disk of broker %d, %s", names, l.Broker, v.Cause))
	}
	if l.MayHaveCopies {
		lines = append(lines, fmt.Sprintf("broker %d may have records that an earlier loss or recovery has given up; "+
			"if its disk is readable, see docs/set-aside-copies.md first", l.Broker))
	}
	return lines
}

// RequireConsent is the function of that name for the risks. Declaring a disk lost again gives up nothing more.
func (l DiskLoss) RequireConsent(accept string, dryRun bool) (code string, err error) {
	if l.declared {
		return "", nil
	}
	code, err = RequireConsent(l.Risks(), "--accept", accept, dryRun)
	if refusal, ok := errors.AsType[*Error](err); ok && l.LossUnknown != "" {
		refusal.Message += ": " + l.LossUnknown
	}
	return code, err
}

// ReplaceBroker declares a broker's disk lost, so that it can rejoin with an empty one. If that has risks, accept must
// be their code.
func (k Client) ReplaceBroker(ctx context.Context, broker int32, accept string, note Notify) (DiskLoss, error) {
	// The wait comes first, because the other replicas fail over meanwhile.
	if err := k.AwaitFenced(ctx, broker, note); err != nil {
		return DiskLoss{}, err
	}
	loss, err := k.FindDiskLoss(ctx, broker)
	if err != nil {
		return loss, err
	}
	if err := ctx.Err(); err != nil {
		return loss, fmt.Errorf("determining what only broker %d has: %w", broker, err)
	}
	if _, err := loss.RequireConsent(accept, false); err != nil {
		return loss, err
	}
	return loss, k.UnregisterBroker(ctx, broker, adminapi.GoneForReplace, note)
}
