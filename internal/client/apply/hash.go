package apply

import (
	"cmp"
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
)

// hashIterations makes a guess against the ledger 150 times as costly as one against a SCRAM credential.
const hashIterations = 600_000

// hashOf returns "SALT:HASH".
func hashOf(value, salt string) string {
	key, err := pbkdf2.Key(sha256.New, value, []byte(salt), hashIterations, sha256.Size)
	if err != nil { // only for parameters that FIPS mode rejects
		return ""
	}
	return fmt.Sprintf("%s:%x", salt, key)
}

// hash returns a hash of the item's value.
func (it *item) hash() string {
	if it.matched == "" {
		it.matched = hashOf(it.value, rand.Text())
	}
	return it.matched
}

// matches reports whether a hash is that of the item's value.
func (it *item) matches(hash string) bool {
	salt, _, valid := strings.Cut(hash, ":")
	if !valid || hash == it.differed {
		return false
	}
	if hash == it.matched || hash == hashOf(it.value, salt) {
		it.matched = hash
		return true
	}
	it.differed = hash
	return false
}

func (c *Cluster) hashWorkers() int { return cmp.Or(c.HashWorkers, runtime.GOMAXPROCS(0)) }

// inParallel calls do for 0 to n-1, until ctx ends.
func (c *Cluster) inParallel(ctx context.Context, n int, do func(i int)) error {
	workers := c.hashWorkers()
	var all sync.WaitGroup
	for first := range min(workers, n) {
		all.Go(func() {
			for i := first; i < n && ctx.Err() == nil; i += workers {
				do(i)
			}
		})
	}
	all.Wait()
	return ctx.Err()
}

// unchangedSecrets reports for each item whether its hidden value counts as the one that was last applied.
func (c *Cluster) unchangedSecrets(ctx context.Context, p *Plan, items []*item) ([]bool, error) {
	unchanged := make([]bool, len(items))
	var hashed []int
	for i, it := range items {
		f, r := p.state.items[it.ID], p.ledger.secret(it.ID)
		switch {
		case f == nil || !f.hidden || r == nil || p.options.ResetSecrets:
		case p.options.DeferSecrets:
			unchanged[i] = true
		case it.missing: // without a hash, a run sets it whatever its value is
			unchanged[i] = r.Hash != ""
		default:
			hashed = append(hashed, i)
		}
	}
	err := c.inParallel(ctx, len(hashed), func(n int) {
		i := hashed[n]
		unchanged[i] = items[i].matches(p.ledger.secret(items[i].ID).Hash)
	})
	for _, i := range hashed {
		it := items[i]
		former := p.ledger.secret(it.ID).Hash
		if !unchanged[i] && former != "" && p.ledger.predatesSets(it.file.owner) {
			p.replaced = append(p.replaced, entry{recordKey{Type: recordReplaced, ID: it.ID}, &record{Hash: former}})
		}
	}
	return unchanged, err
}

// comparePasswords asks the cluster about the passwords that the ledger has as unchanged, since another client may have
// set them. If it cannot tell, they stay uncompared, and the plan says so.
func (c *Cluster) comparePasswords(ctx context.Context, p *Plan, items []*item, unchanged []bool) {
	passwords := map[string]string{}
	for i, it := range items {
		if it.Kind != kindUser || !unchanged[i] || it.missing {
			continue
		}
		// A missing mechanism sets the password even with DeferSecrets.
		if !p.options.DeferSecrets || !containsAll(p.state.items[it.ID].mechanisms, it.mechanisms) {
			passwords[it.Name] = it.value
		}
	}
	p.havePassword, _ = c.havePasswords(ctx, passwords) // Kafka cannot, and a dry run may lack the permission
}

// leavesAlone reports whether a start must keep a user that was changed or deleted by other means: the file had the same
// password when it was last applied, and that may have leaked.
func (p *Plan) leavesAlone(it *item) bool {
	if !p.options.AtStart || it.Kind != kindUser {
		return false
	}
	same, compared := p.havePassword[it.Name]
	differs := p.state.items[it.ID] == nil || (compared && !same)
	last, named := p.ledger.secret(it.ID), p.ledger.records[recordKey{recordNamed, it.file.owner, it.ID}]
	return differs && last != nil && named != nil && it.matches(last.Hash)
}

// hashes reports whether the ledger gets a secret record for one of a change's items.
func (ch *Change) hashes(it *item) bool { return it.opaque || (ch.found != nil && ch.found.hidden) }

func secretEntry(it *item, hash string) entry {
	return entry{recordKey{Type: recordSecret, ID: it.ID}, &record{Hash: hash, Secret: it.secret}}
}

// recordHashes follows all changes, so that no ACL waits for it. It writes as it goes, so that an interruption loses little.
func (c *Cluster) recordHashes(ctx context.Context, p *Plan) error {
	var hashed []*item
	for _, ch := range p.Changes {
		for _, it := range ch.items() {
			if ch.Sent && ch.hashes(it) {
				hashed = append(hashed, it)
			}
		}
	}
	for batch := range slices.Chunk(hashed, c.hashWorkers()) {
		entries := make([]entry, len(batch))
		if err := c.inParallel(ctx, len(batch), func(i int) { entries[i] = secretEntry(batch[i], batch[i].hash()) }); err != nil {
			return err
		}
		if err := c.writeLedger(ctx, p.Cluster, entries); err != nil {
			return err
		}
	}
	return nil
}
