package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// NamespaceUsage reports on the namespace with a prefix, or for "" on all, as far as the caller may describe topics.
func (k Client) NamespaceUsage(ctx context.Context, prefix string) (*adminapi.NamespaceUsageReport, error) {
	return callNamespaces(ctx, k, adminapi.CallNamespaceUsage, &adminapi.NamespaceUsageRequest{Prefix: prefix})
}

// UnusedTopics are the candidates for deletion.
type UnusedTopics struct {
	// Unused are known to have been neither written nor read for the whole period.
	Unused []adminapi.NamespaceTopic `json:"unused"`
	// Unknown have no recorded use, but the counting began within the period, or is off.
	Unknown []adminapi.NamespaceTopic `json:"unknown"`
}

// Unused selects the topics without use in a period that ends now. It fails if the report may lack recent uses.
func Unused(r *adminapi.NamespaceUsageReport, period time.Duration) (*UnusedTopics, error) {
	if r.Unconfirmed {
		return nil, ErrUnconfirmed
	}
	found := &UnusedTopics{Unused: []adminapi.NamespaceTopic{}, Unknown: []adminapi.NamespaceTopic{}}
	for _, t := range r.Topics {
		switch {
		case t.UnusedMs > 0 && t.UnusedMs >= period.Milliseconds():
			found.Unused = append(found.Unused, t)
		case t.LastWrite == adminapi.UseUnknown && t.LastRead == adminapi.UseUnknown:
			found.Unknown = append(found.Unknown, t)
		}
	}
	return found, nil
}

// Caveat says why Unused may be incomplete, or returns "".
func (u *UnusedTopics) Caveat() string {
	if len(u.Unknown) == 0 {
		return ""
	}
	why := "the counting began within that time"
	if !slices.ContainsFunc(u.Unknown, func(t adminapi.NamespaceTopic) bool { return !t.CountedSince.IsZero() }) {
		why = "uses are counted only while the cluster has a namespace"
	}
	return fmt.Sprintf("the last use of %s is unknown, because %s", human.Count(len(u.Unknown), "topic"), why)
}

// UnconfirmedUsage is the warning for a report that is Unconfirmed.
const UnconfirmedUsage = "no controller has responded, so recent writes, reads and changes may be missing"

// DescribeOwnQuotas returns each quota's short name, its value, and the client ID that it is for, or "" for none.
func DescribeOwnQuotas(quotas []adminapi.OwnQuota) string {
	texts := make([]string, len(quotas))
	for i, q := range quotas {
		texts[i] = describeOwnQuota(q)
	}
	return strings.Join(texts, ", ")
}

func describeOwnQuota(q adminapi.OwnQuota) string {
	text := fmt.Sprint(q.Key, " ", q.Rate) // a kind of a later release
	if kind, known := QuotaKindOf(q.Key); known {
		text = kind.Name + " " + kind.Format(q.Rate)
	}
	if q.ClientID != nil {
		text += " with client ID " + human.Printable(*q.ClientID)
	}
	return text
}

// BudgetPercent returns how much of its budget a namespace uses, or 0 if it has none. It rounds down, so that 100
// means full.
func BudgetPercent(u *adminapi.NamespaceUsage) int64 {
	if u.Namespace.MaxBytes == 0 {
		return 0
	}
	return int64(100 * float64(u.Bytes) / float64(u.Namespace.MaxBytes))
}

// DescribeDeletedBytes says what deleted topics take of a namespace's budget.
func DescribeDeletedBytes(u *adminapi.NamespaceUsage) string {
	return fmt.Sprintf("namespace %s has %s in deleted topics, until they are purged; see `millrace topic list-deleted`",
		u.Namespace.Prefix, human.Bytes(u.DeletedBytes))
}

// HoldersByNamespace returns the holders of a report by the prefix of their topic's namespace, which is "" for none.
func HoldersByNamespace(r *adminapi.NamespaceUsageReport) map[string]adminapi.Holders {
	prefixes, holders := map[string]string{}, map[string]adminapi.Holders{}
	for _, t := range r.Topics {
		prefixes[t.Topic] = t.Namespace
	}
	for _, h := range r.Holders {
		holders[prefixes[h.Topic]] = append(holders[prefixes[h.Topic]], h)
	}
	return holders
}

// BudgetWarnings returns, by prefix, a warning for each namespace whose topics would already fill its budget once the
// namespaces are declared. The warnings are advice, so a failure leaves them out.
func (k Client) BudgetWarnings(ctx context.Context, declared ...adminapi.Namespace) map[string][]string {
	if !slices.ContainsFunc(declared, func(n adminapi.Namespace) bool { return n.MaxBytes > 0 }) {
		return nil
	}
	r, err := k.NamespaceUsage(ctx, "")
	if err != nil {
		return nil
	}
	byPrefix, sizes := map[string]adminapi.Namespace{}, map[string]int64{}
	for _, u := range r.Namespaces {
		byPrefix[u.Namespace.Prefix], sizes[u.Namespace.Prefix] = u.Namespace, u.DeletedBytes
	}
	for _, n := range declared {
		byPrefix[n.Prefix] = n
	}
	for _, t := range r.Topics {
		sizes[NamespaceOf(byPrefix, t.Topic).Prefix] += t.Bytes
	}
	warnings, holders := map[string][]string{}, map[string]adminapi.Holders{}
	for _, h := range r.Holders {
		prefix := NamespaceOf(byPrefix, h.Topic).Prefix
		holders[prefix] = append(holders[prefix], h)
	}
	for _, n := range declared {
		if n.MaxBytes > 0 && sizes[n.Prefix] >= n.MaxBytes {
			warning := "its topics hold " + human.Bytes(sizes[n.Prefix]) + ", so this budget refuses their producers"
			if held := holders[n.Prefix]; len(held) > 0 {
				warning += "; " + held.String()
			}
			warnings[n.Prefix] = []string{warning}
		}
		if doubt := TinySize("its budget", float64(n.MaxBytes), ""); doubt != "" {
			warnings[n.Prefix] = append(warnings[n.Prefix], doubt)
		}
	}
	return warnings
}
