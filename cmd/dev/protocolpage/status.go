package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"millrace/net/wire"
)

const (
	statusBegins = "<!-- Status: written by `go generate ./node` from the supported APIs and docs/compatibility.md. -->\n"
	statusEnds   = "<!-- End of the status. -->\n"
)

// features are the rows of the status, each with the APIs it needs and a note for when one is missing.
var features = []struct{ name, apis, missing string }{
	{"producers, including idempotent ones", "Produce InitProducerId", ""},
	{"consumers, including follower fetching", "Fetch ListOffsets OffsetForLeaderEpoch", ""},
	{"classic consumer groups", "JoinGroup SyncGroup Heartbeat LeaveGroup OffsetCommit OffsetFetch", ""},
	{"consumer group protocol (KIP-848)", "ConsumerGroupHeartbeat ConsumerGroupDescribe", ""},
	{"topic and config administration", "CreateTopics CreatePartitions DeleteTopics IncrementalAlterConfigs DeleteRecords", ""},
	{"transactions", "AddPartitionsToTxn AddOffsetsToTxn TxnOffsetCommit EndTxn", "transactional batches are refused with INVALID_TXN_STATE"},
	{"partition reassignment, adding brokers", "AlterPartitionReassignments", ""},
	{"controller quorum changes", "AddRaftVoter RemoveRaftVoter", "the brokers of `--peers` stay the controllers"},
	{"authentication, ACLs, quotas", "SaslAuthenticate AlterUserScramCredentials CreateAcls AlterClientQuotas", "every client has full access: listen on loopback or a trusted network"},
	{"share groups", "ShareGroupHeartbeat ShareFetch ShareAcknowledge", "clients report that the broker does not support them"},
	{"streams groups", "StreamsGroupHeartbeat", "Kafka Streams works with classic groups"},
}

var clientRow = regexp.MustCompile(`(?m)^\| ([^|]+) \| ([^|]+) \| (\d+) \| (\d+) \| \d+ \| \d+ \|$`)

// status returns the README's status: features from the supported APIs, clients from docs/compatibility.md.
func status(served []wire.API, clients string) string {
	var b strings.Builder
	b.WriteString("| feature | status | note |\n|---|---|---|\n")
	for _, f := range features {
		whole := !slices.ContainsFunc(strings.Fields(f.apis), func(name string) bool {
			return !slices.ContainsFunc(served, func(a wire.API) bool { return a.Name == name })
		})
		if whole {
			fmt.Fprintf(&b, "| %s | works | |\n", f.name)
		} else {
			fmt.Fprintf(&b, "| %s | not yet | %s |\n", f.name, f.missing)
		}
	}
	for _, title := range []string{"Client libraries", "Tools and stream processors"} {
		var list []string
		for _, m := range clientRow.FindAllStringSubmatch(section(clients, title), -1) {
			list = append(list, fmt.Sprintf("%s %s/%s", m[1], m[4], m[3]))
		}
		fmt.Fprintf(&b, "\n%s (checks passed): %s.\n", title, strings.Join(list, " · "))
	}
	return b.String()
}

// section returns the text of a page from a second-level heading to the next one.
func section(page, title string) string {
	_, text, _ := strings.Cut(page, "## "+title+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}

// withStatus is the README with the status in its place.
func withStatus(readme, status string) (string, error) {
	before, rest, ok := strings.Cut(readme, statusBegins)
	_, after, ends := strings.Cut(rest, statusEnds)
	if !ok || !ends {
		return "", fmt.Errorf("the README has no place for the status, between %q and %q", statusBegins, statusEnds)
	}
	return before + statusBegins + "\n" + status + "\n" + statusEnds + after, nil
}
