package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"millrace/internal/api/health"
	"millrace/internal/base/human"
)

// Undeclared returns the users and secrets that stay in force because Cluster.Admit has skipped a broker's files, and
// that no running broker declares. settled reports whether the result will stay empty until the broker's next start.
func (c *Cluster) Undeclared(ctx context.Context, spec *Spec, n Node) (all []health.Undeclared, settled bool, _ error) {
	l, err := c.readLedger(ctx)
	if err != nil {
		return nil, false, err
	}
	s := newState()
	if err := c.readTopics(ctx, s, []string{}); err != nil {
		return nil, false, err
	}
	settled = true
	for _, f := range spec.files {
		own, inForce := l.previous(n, f.owner), l.inForce(f.owner)
		// The broker that has applied a later file may be gone. One that `millrace apply` has applied is meant to stay.
		if own.SkippedFor == nil && own.versions != inForce && l.wasStartedWith(f.owner, inForce) {
			own.SkippedFor = &inForce
		}
		if own.SkippedFor == nil || (inForce != *own.SkippedFor && inForce.Revision != own.Revision) {
			continue
		}
		users, secrets, err := c.leftInForce(ctx, l, f, own.Set != inForce.Set && inForce.Set == own.SkippedFor.Set)
		if err != nil {
			return nil, false, err
		}
		settled = settled && len(users)+len(secrets) == 0
		running := l.declaredBy(s.brokers, f.owner)
		hasContent := func(v versions) bool { return v.Revision == inForce.Revision && v.Revision != own.Revision }
		if !slices.ContainsFunc(running, hasContent) {
			all = append(all, users...)
		}
		if !slices.ContainsFunc(running, func(v versions) bool { return v.Set == inForce.Set }) {
			all = append(all, secrets...)
		}
	}
	return all, settled, nil
}

// wasStartedWith reports whether any broker has last started with some versions of an owner's file.
func (l *ledger) wasStartedWith(owner string, v versions) bool {
	for key, r := range l.records {
		if key.Owner == owner && r.Node != nil && r.Node.versions == v {
			return true
		}
	}
	return false
}

// declaredBy returns the versions of an owner's file that some brokers have last started with.
func (l *ledger) declaredBy(brokers []string, owner string) (all []versions) {
	for _, id := range brokers {
		if r := l.records[nodeKey(owner, id)]; r != nil && r.Node != nil {
			all = append(all, r.Node.versions)
		}
	}
	return all
}

// leftInForce returns the existing users that only other revisions of a file declare. If its set was skipped, it also
// returns the secrets that differ from the file's.
func (c *Cluster) leftInForce(ctx context.Context, l *ledger, f *file, setSkipped bool) (users, secrets []health.Undeclared, _ error) {
	passwords := map[string]string{}
	unlisted := l.unlistedUsers(f)
	for _, name := range unlisted {
		passwords[name] = "" // the comparison also tells which users exist
	}
	set := slices.DeleteFunc(slices.Clone(f.items), func(it *item) bool { return !setSkipped || !it.inSet() })
	for _, it := range set {
		if it.Kind == kindUser {
			passwords[it.Name] = it.value
		}
	}
	have, err := c.havePasswords(ctx, passwords)
	if err != nil {
		return nil, nil, err
	}
	for _, name := range unlisted {
		if _, exists := have[name]; exists {
			command := "user delete " + human.ShellArgument(name, "NAME")
			users = append(users, health.Undeclared{What: fmt.Sprintf("the user %q", name), Source: f.path, Command: command})
		}
	}
	for _, it := range set {
		what := "the secret of " + it.ID.String()
		if it.Kind == kindUser {
			if same, exists := have[it.Name]; same || !exists {
				continue
			}
			what = fmt.Sprintf("the password of the user %q", it.Name)
		}
		if r := l.secret(it.ID); r != nil && r.Hash != "" && !it.matches(r.Hash) {
			secrets = append(secrets, health.Undeclared{What: what, Source: f.path, Command: "apply " + human.ShellArgument(f.path, "FILE")})
		}
	}
	return users, secrets, nil
}

// unlistedUsers returns the sorted names of the users that a file's owner has declared, and that no file declares now.
func (l *ledger) unlistedUsers(f *file) (names []string) {
	listed := map[ID]bool{}
	for _, it := range f.items {
		listed[it.ID] = true
	}
	for id := range l.claims {
		if id.Kind != kindUser || listed[id] || l.claim(f.owner, id) == nil {
			continue
		}
		if !slices.ContainsFunc(l.declarers(id), func(owner string) bool { return owner != f.owner }) {
			names = append(names, id.Name)
		}
	}
	slices.Sort(names)
	return names
}

// havePasswords is admin.Client.HavePasswords for any number of users. After an error it has the results of the other batches.
func (c *Cluster) havePasswords(ctx context.Context, passwords map[string]string) (all map[string]bool, failed error) {
	all = map[string]bool{}
	for names := range slices.Chunk(slices.Sorted(maps.Keys(passwords)), batchSize) {
		batch := map[string]string{}
		for _, name := range names {
			batch[name] = passwords[name]
		}
		limited, cancel := context.WithTimeout(ctx, c.Timeout)
		have, err := c.Admin.HavePasswords(limited, batch)
		cancel()
		if err != nil {
			failed = err
		}
		maps.Copy(all, have)
	}
	return all, failed
}
