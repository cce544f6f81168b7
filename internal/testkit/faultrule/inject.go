package faultrule

import (
	"fmt"
	"reflect"
	"slices"

	"millrace/net/wire"
)

// planError returns a function that makes the call fail with the rule's error, or nil if the response to this request has no
// place for it. Planning changes nothing, since the rule may not hit.
func (c *conn) planError(k *call, a *api, r *rule, t target) (inject func()) {
	place := a.place(r.code, r.Force)
	if place == nil {
		return nil
	}
	paths := place.pathsOf(k.header.APIVersion)
	f := failure{target: t, code: r.code, message: fmt.Sprintf("%s (injected by fault rule %d)", r.code.Message(), r.ID)}
	if q, ok := k.request.(*wire.MetadataRequest); ok && place.perTopic() {
		return f.planMetadata(k, q, len(paths[0].steps) > 1)
	}
	response := wire.NewResponse(a.key)
	response.SetDefaults()
	found := false
	for _, p := range paths {
		found = f.mirror(fields(k.request), fields(response), p.steps) || found
	}
	if !found {
		return nil
	}
	complete(k, response)
	return func() {
		if !place.perTopic() || !c.removeFailed(k, t, paths, response) {
			k.withheld, k.replacement = true, response
			return
		}
		k.edit = func(served wire.Message) {
			for _, p := range paths {
				merge(fields(served), fields(response), p.steps)
			}
		}
	}
}

// removeFailed removes the topics that get the error from the request, and reports whether the broker must get the rest.
func (c *conn) removeFailed(k *call, t target, paths []path, failed wire.Message) (forward bool) {
	// A share session counts its requests, so the broker needs even an empty one.
	inSession := k.header.APIKey == wire.KeyShareFetch || k.header.APIKey == wire.KeyShareAcknowledge
	if !inSession && !slices.ContainsFunc(paths, func(p path) bool { return t.finds(fields(k.request), p.steps, false) }) {
		return false
	}
	for _, p := range paths {
		t.remove(fields(k.request), p.steps)
	}
	// A fetch with an error returns at once.
	switch q := k.request.(type) {
	case *wire.FetchRequest:
		q.MaxWaitMs = 0
	case *wire.ShareFetchRequest:
		q.MaxWaitMs = 0
		c.share.forget(q, failed.(*wire.ShareFetchResponse))
	}
	return true
}

// complete sets the fields that clients need in an error response and that mirror does not know.
func complete(k *call, response wire.Message) {
	switch m := response.(type) {
	case *wire.JoinGroupResponse:
		m.MemberId = k.request.(*wire.JoinGroupRequest).MemberId
	case *wire.ApiVersionsResponse:
		m.ApiKeys = []wire.ApiVersionsResponseApiVersion{{ApiKey: wire.KeyApiVersions, MaxVersion: max(k.header.APIVersion-1, 0)}}
	}
}

// responseVersion is the request's version, except that ApiVersions refuses a version in the format of version 0 (KIP-511).
func responseVersion(h wire.RequestHeader, response wire.Message) int16 {
	if m, ok := response.(*wire.ApiVersionsResponse); ok && m.ErrorCode == wire.ErrUnsupportedVersion {
		return 0
	}
	return h.APIVersion
}

func asksForAllTopics(k *call) bool {
	q, ok := k.request.(*wire.MetadataRequest)
	return ok && (q.Topics == nil || (k.header.APIVersion == 0 && len(q.Topics) == 0))
}

// planMetadata is planError for topics and partitions in Metadata, where only the broker knows the rest of the response.
func (f failure) planMetadata(k *call, q *wire.MetadataRequest, inPartitions bool) (inject func()) {
	all := asksForAllTopics(k)
	if !all && len(q.Topics) == 0 {
		return nil
	}
	return func() {
		steps := []step{{request: "Topics", response: "Topics", topics: true}}
		failed := wire.NewMetadataResponse()
		if !inPartitions && !all { // the broker must not create them
			f.mirror(fields(q), fields(failed), steps)
			f.remove(fields(q), steps)
		}
		// In version 0 a request that has become empty asks for all topics.
		unwanted := !all && len(q.Topics) == 0
		k.edit = func(served wire.Message) {
			m := served.(*wire.MetadataResponse)
			if unwanted {
				m.Topics = nil
			}
			for i := range m.Topics {
				if t := &m.Topics[i]; f.selects(reflect.ValueOf(t).Elem()) {
					f.failMetadata(t, inPartitions)
				}
			}
			m.Topics = append(m.Topics, failed.Topics...)
		}
	}
}

func (f failure) failMetadata(t *wire.MetadataResponseTopic, inPartitions bool) {
	if !inPartitions || len(t.Partitions) == 0 {
		t.ErrorCode, t.Partitions = f.code, nil
	}
	for i := range t.Partitions {
		t.Partitions[i].ErrorCode = f.code
		if f.code != wire.ErrReplicaNotAvailable {
			t.Partitions[i].LeaderId = -1
		}
	}
}
