package changecheck

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/topicname"
	"millrace/internal/client/admin"
	"millrace/node/access"
)

// Inferred is what requests have shown of the caller's access. False means that it is not known.
type Inferred struct{ SuperUser, SeesAllTopics bool }

// InferAccess asks for the metadata of one name for each pattern of the cluster's ACLs, and of a name that stands for
// all others. It works with Kafka too. principal is the caller's, or "".
func InferAccess(ctx context.Context, k admin.Client, principal string, acls []access.Entry) (Inferred, error) {
	var allows access.Entries
	for _, e := range acls {
		if !e.Allow { // it may be for another host or group, but it still ends allow.everyone.if.no.acl.found
			e.Principal = "User:"
		}
		allows = allows.With(fromAnywhere(e))
	}
	q := kmsg.NewPtrMetadataRequest()
	q.AllowAutoTopicCreation = false
	done := []permission{{access.Describe, access.Cluster, access.ClusterName}}
	for _, name := range probeNames(acls) {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
		done = append(done, permission{access.Describe, access.Topic, name})
	}
	a, err := q.RequestWith(ctx, k)
	if err != nil {
		return Inferred{}, fmt.Errorf("reading the topics: %w", err)
	}
	seesAll := !slices.ContainsFunc(a.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return len(t.Partitions) == 0 && t.ErrorCode != kerr.UnknownTopicOrPartition.Code
	})
	// Only a super user can have done what no ACL allows.
	unexplained := slices.ContainsFunc(done, func(n permission) bool {
		return !n.decide(true, allows, principal).Allowed
	})
	return Inferred{SuperUser: seesAll && unexplained && principal != "", SeesAllTopics: seesAll}, nil
}

// probeNames returns a topic name for each pattern of the ACLs, and one that only the wildcard matches.
func probeNames(acls []access.Entry) (names []string) {
	prefixes := []string{""}
	begins := map[string]bool{}
	for _, e := range acls {
		if e.Resource != access.Topic || !topicname.ValidPrefix(e.Name) {
			continue
		}
		for i := range e.Name {
			begins[e.Name[:i+1]] = true
		}
		if e.Pattern == access.Prefixed {
			prefixes = append(prefixes, e.Name)
		} else {
			names = append(names, e.Name)
		}
	}
	for _, prefix := range prefixes {
		const characters = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz-_"
		unused := max(0, strings.IndexFunc(characters, func(c rune) bool { return !begins[prefix+string(c)] }))
		names = append(names, prefix+characters[unused:unused+1]+"-millrace-probe")
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	return slices.DeleteFunc(names, func(name string) bool { return !topicname.ValidPrefix(name) })
}
