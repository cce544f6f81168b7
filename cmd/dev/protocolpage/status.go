package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"millrace/net/wire"
)

const (
	statusBegins = "<!-- Status: written by `go generate ./node` from node/routes.go and docs/compatibility.md. -->\n"
	statusEnds   = "<!-- End of the status. -->\n"
)

// features are what people ask for, each with the APIs that it takes, and what happens as long as one of them is missing.
var features = []struct{ name, apis, missing string }{
	{"producers, also idempotent ones", "Produce InitProducerId", ""},
	{"consumers, also from the nearest replica", "Fetch ListOffsets OffsetForLeaderEpoch", ""},
	{"classic consumer groups", "JoinGroup SyncGroup Heartbeat LeaveGroup OffsetCommit OffsetFetch", ""},
	{"consumer groups of KIP-848", "ConsumerGroupHeartbeat ConsumerGroupDescribe", ""},
	{"topics, configs, deletion of records", "CreateTopics CreatePartitions DeleteTopics IncrementalAlterConfigs DeleteRecords", ""},
	{"transactions", "AddPartitionsToTxn AddOffsetsToTxn TxnOffsetCommit EndTxn", "transactional batches are refused with INVALID_TXN_STATE"},
	{"moving partitions, adding brokers", "AlterPartitionReassignments", ""},
	{"changing controllers", "AddRaftVoter RemoveRaftVoter", "the brokers of `--peers` stay the controllers"},
	{"users, quotas", "AlterUserScramCredentials AlterClientQuotas", "whoever reaches the port may do everything: listen on loopback or a trusted network"},
	{"share groups", "ShareGroupHeartbeat ShareFetch ShareAcknowledge", "clients say that the broker does not support them"},
	{"streams groups", "StreamsGroupHeartbeat", "Streams uses classic groups"},
}

var clientRow = regexp.MustCompile(`(?m)^\| [a-z] \| ([^|]+) \| ([^|]+) \| (\d+) \| (\d+) \| \d+ \| \d+ \|$`)

// status is the README's table of what works: of features by the table of routes, of clients by the last run of all clients.
func status(served []wire.API, clients string) string {
	var b strings.Builder
	b.WriteString("| | | |\n|---|---|---|\n")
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
	var list []string
	for _, m := range clientRow.FindAllStringSubmatch(clients, -1) {
		list = append(list, fmt.Sprintf("%s %s/%s", m[1], m[4], m[3]))
	}
	fmt.Fprintf(&b, "\nClients, with the checks that passed: %s.\n", strings.Join(list, " · "))
	return b.String()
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
