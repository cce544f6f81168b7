package admin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
)

type inspectionKey struct{}

// Inspecting returns a context whose fetches only look at topics, so that brokers do not record them as reads.
func Inspecting(ctx context.Context) context.Context {
	return context.WithValue(ctx, inspectionKey{}, true)
}

// NewFetchRequest returns an empty request, which is marked if the context is from [Inspecting].
func NewFetchRequest(ctx context.Context) *kmsg.FetchRequest {
	q := kmsg.NewPtrFetchRequest()
	if ctx.Value(inspectionKey{}) != nil {
		q.ReplicaID, q.ReplicaState.ID = adminapi.InspectorReplicaID, adminapi.InspectorReplicaID
	}
	return q
}
