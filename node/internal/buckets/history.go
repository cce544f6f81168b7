package buckets

import (
	"slices"

	"millrace/partition/remote"
)

// History is the readable claims of a bucket, oldest first.
type History []Claim

// maxHistory limits the claims that are read.
const maxHistory = 1000

// ReadHistory reads the last claims of a bucket.
func ReadHistory(r remote.Reader) (h History, err error) {
	last, err := LastClaim(r)
	if err != nil {
		return nil, err
	}
	for number := max(last.Number-maxHistory, 1); number <= last.Number; number++ {
		var c Claim
		if err := remote.Confirm(func() error { return r.GetJSON(claimName(number), 1024, &c) }); err == nil {
			h = append(h, c)
		} else if !remote.Unreadable(err) {
			return nil, err
		}
	}
	return h, nil
}

// Abandoned returns the claims of the clusters from which an earlier owner has taken the bucket back, as after a drill.
// What they have written is not part of the last owner's history.
func (h History) Abandoned() History {
	var owners []string
	for _, c := range h {
		if i := slices.Index(owners, c.Token); i >= 0 {
			owners = owners[:i]
		}
		owners = append(owners, c.Token)
	}
	return slices.DeleteFunc(slices.Clone(h), func(c Claim) bool { return slices.Contains(owners, c.Token) })
}

// Superseded returns the claims whose uploads cannot continue a backup that was made under a claim: the abandoned ones,
// and those before it.
func (h History) Superseded(by Claim) History {
	return slices.Concat(h[:max(slices.Index(h, by), 0)], h.Abandoned())
}

// Disputed returns the claims after which their own cluster has claimed the bucket again. It has to do that if a copy of its
// data directories has used the bucket, so what was written under them may be of either one.
func (h History) Disputed() (disputed History) {
	for i, c := range h {
		if slices.ContainsFunc(h[i+1:], func(later Claim) bool { return later.Token == c.Token }) {
			disputed = append(disputed, c)
		}
	}
	return disputed
}

// Successors counts the clusters that have claimed the bucket after one cluster first did, except for another one.
func (h History) Successors(cluster, except string) int {
	first := slices.IndexFunc(h, func(c Claim) bool { return c.Cluster == cluster })
	seen := map[string]bool{}
	for _, c := range h[first+1:] {
		if c.Cluster != cluster && c.Cluster != except {
			seen[c.Cluster] = true
		}
	}
	return len(seen)
}
