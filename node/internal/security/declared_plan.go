package security

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"millrace/internal/base/rollout"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/login"
)

// declaredDocument is the key of the declaredRecord.
const declaredDocument = "users/declared"

// declaredRecord is what the cluster remembers of declared users.
type declaredRecord struct {
	Salt []byte `json:"salt"`
	// Seen has the fingerprints of each source's sets, in the order in which they were last applied.
	Seen map[string][][]byte `json:"seen"`
	// Last has the fingerprint of each user's password in the set of each source that was applied last.
	Last map[string]map[string][]byte `json:"last"`
	// Made has the source of each user that a set has made. Only these users are ever deleted.
	Made map[string]string `json:"made"`
	// Replaced has the credentials from the variables of release 0.7.0 that a set has replaced. That release recorded
	// no sets, so its set is known by them.
	Replaced map[string]catalog.Credential `json:"replaced,omitempty"`
}

// inForce returns the fingerprint of the set of a source that was applied last, or nil.
func (r *declaredRecord) inForce(source string) []byte {
	if history := r.Seen[source]; len(history) > 0 {
		return history[len(history)-1]
	}
	return nil
}

// declaredPlan is the change that records a broker's sets, and applies those that are new or to which the broker returns.
type declaredPlan struct {
	// commands must be applied atomically. There are none if the broker has started with the same sets before.
	commands []catalog.Command
	// changes describes them for the logs.
	changes  []string
	outdated []outdatedSet
	// leftAlone names the users of new sets that were changed by other means, and whose declared passwords are not new.
	leftAlone []string

	image  *catalog.Image
	record declaredRecord
	random io.Reader
}

// outdatedSet is a set that was seen before, and that is not the cluster's state any more.
type outdatedSet struct {
	source string
	// differing names the users that are missing, or have another password.
	differing []string
	// unlisted names the users that the source has made for a later set.
	unlisted []string
}

var scramMechanisms = []catalog.Mechanism{catalog.SCRAMSHA256, catalog.SCRAMSHA512}

func planDeclared(image *catalog.Image, self declarer, sets []config.DeclaredUsers, random io.Reader) (_ *declaredPlan, err error) {
	p := &declaredPlan{image: image, random: random}
	p.record = declaredRecord{Seen: map[string][][]byte{}, Made: map[string]string{}, Replaced: map[string]catalog.Credential{}}
	p.record.Last = map[string]map[string][]byte{}
	version := image.Document(declaredDocument, &p.record)
	if version == 0 {
		if p.record.Salt, err = p.newSalt(); err != nil {
			return nil, err
		}
	}
	own, ownVersion := self.read(image)
	described, parts := make([]nodeSet, len(sets)), make([]rollout.Part, len(sets))
	for i, set := range sets {
		if described[i], err = p.describe(set); err != nil {
			return nil, err
		}
		parts[i] = rollout.Part{
			Declared: string(described[i].Fingerprint), Previous: string(own.Sets[set.Source].Fingerprint),
			InForce: string(p.record.inForce(set.Source)), Seen: p.seenBefore(set, described[i].Fingerprint),
		}
	}
	verdicts := rollout.Decide(parts...)
	for i, set := range sets {
		if verdicts[i] != rollout.Apply {
			p.noteSkipped(set, verdicts[i], sets)
		} else if err := p.apply(set, described[i], sets, version == 0); err != nil {
			return nil, err
		}
		if parts[i].Changed() {
			own.Sets[set.Source] = described[i]
		}
	}
	if slices.Contains(verdicts, rollout.Apply) { // the version makes the whole change fail if another broker was faster
		p.commands = append(p.commands, catalog.NewDocument(declaredDocument, version, p.record))
		p.commands = append(p.commands, deleteRemovedNodes(image, self)...)
	}
	if slices.ContainsFunc(parts, rollout.Part.Changed) {
		p.commands = append(p.commands, catalog.NewDocument(self.key(), ownVersion, own))
	}
	return p, nil
}

// apply makes one of a broker's sets the one in force.
func (p *declaredPlan) apply(set config.DeclaredUsers, described nodeSet, all []config.DeclaredUsers, firstRecord bool) error {
	if err := p.setUsers(set, described.Users, firstRecord); err != nil {
		return err
	}
	p.deleteUnlisted(set, all)
	others := slices.DeleteFunc(p.record.Seen[set.Source], func(seen []byte) bool { return bytes.Equal(seen, described.Fingerprint) })
	p.record.Seen[set.Source] = append(others, described.Fingerprint)
	return nil
}

// describe returns the fingerprints of a set and of its passwords.
func (p *declaredPlan) describe(set config.DeclaredUsers) (described nodeSet, err error) {
	described.Users = map[string][]byte{}
	for _, u := range set.Users {
		if described.Users[u.Name], err = p.fingerprint(config.DeclaredUsers{Users: []config.DeclaredUser{u}}); err != nil {
			return described, err
		}
	}
	described.Fingerprint, err = p.fingerprint(set)
	return described, err
}

// fingerprint identifies a set, whatever the order of its users. A guess against it costs as much as one against a
// stored credential.
func (p *declaredPlan) fingerprint(set config.DeclaredUsers) ([]byte, error) {
	var lines []string
	for _, u := range set.Users {
		lines = append(lines, fmt.Sprintf("%q %q", u.Name, u.Password))
	}
	slices.Sort(lines)
	c, err := login.NewCredential(catalog.SCRAMSHA256, strings.Join(lines, " "), p.record.Salt, login.LeastIterations)
	return c.StoredKey, err
}

// seenBefore reports whether the cluster has ever applied a set.
func (p *declaredPlan) seenBefore(set config.DeclaredUsers, fingerprint []byte) bool {
	wasReplaced := func(u config.DeclaredUser) bool {
		replaced, ok := p.record.Replaced[u.Name]
		return ok && !p.hasPassword(u) && login.Matches(&replaced, u.Password)
	}
	recorded := slices.ContainsFunc(p.record.Seen[set.Source], func(seen []byte) bool { return bytes.Equal(seen, fingerprint) })
	return recorded || slices.ContainsFunc(set.Users, wasReplaced)
}

// noteSkipped notes a set that is not applied, if it is superseded or the cluster differs from it.
func (p *declaredPlan) noteSkipped(set config.DeclaredUsers, verdict rollout.Verdict, all []config.DeclaredUsers) {
	old := outdatedSet{source: set.Source}
	for _, u := range set.Users {
		if !p.hasPassword(u) {
			old.differing = append(old.differing, u.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.record.Made)) {
		_, exists := p.image.User(name)
		if exists && set.Complete && p.record.Made[name] == set.Source && !slices.ContainsFunc(all, lists(name)) {
			old.unlisted = append(old.unlisted, name)
		}
	}
	if verdict == rollout.Outdated || len(old.differing) > 0 {
		p.outdated = append(p.outdated, old)
	}
}

// lists returns the test for the sets that have a user.
func lists(name string) func(config.DeclaredUsers) bool {
	return func(s config.DeclaredUsers) bool {
		return slices.ContainsFunc(s.Users, func(u config.DeclaredUser) bool { return u.Name == name })
	}
}

// hasPassword reports whether a user is stored with its declared password for every mechanism.
func (p *declaredPlan) hasPassword(u config.DeclaredUser) bool {
	stored, exists := p.image.User(u.Name)
	differs := func(c catalog.Credential) bool { return !login.Matches(&c, u.Password) }
	return exists && len(stored.Credentials) == len(scramMechanisms) && !slices.ContainsFunc(stored.Credentials, differs)
}

// setUsers stores the passwords that are new in a set. One that the last set had too may have been replaced because it
// has leaked. The cluster's first record takes the listed users that exist for those which the variables made under
// release 0.7.0. now has the fingerprints of the set's passwords.
func (p *declaredPlan) setUsers(set config.DeclaredUsers, now map[string][]byte, firstRecord bool) error {
	last := p.record.Last[set.Source]
	p.record.Last[set.Source] = now
	for _, u := range set.Users {
		if bytes.Equal(last[u.Name], now[u.Name]) {
			if !p.hasPassword(u) {
				p.leftAlone = append(p.leftAlone, u.Name)
			}
			continue
		}
		stored, exists := p.image.User(u.Name)
		if _, made := p.record.Made[u.Name]; made || !exists || firstRecord {
			p.record.Made[u.Name] = set.Source
		}
		if p.hasPassword(u) {
			continue
		}
		if exists && firstRecord && fromOldVariables(stored.Credentials[0]) {
			p.record.Replaced[u.Name] = stored.Credentials[0]
		}
		command := catalog.SetUser{Name: u.Name}
		for _, m := range scramMechanisms {
			salt, err := p.newSalt()
			if err != nil {
				return err
			}
			c, err := login.NewCredential(m, u.Password, salt, login.LeastIterations)
			if err != nil {
				return fmt.Errorf("user %s: %w", u.Name, err)
			}
			command.Set = append(command.Set, c)
		}
		p.commands = append(p.commands, command)
		p.changes = append(p.changes, fmt.Sprintf("set the password of user %q, which %s lists", u.Name, set.Source))
	}
	return nil
}

// fromOldVariables reports whether a credential has a salt of the form that release 0.7.0 gave to initial users: 26
// letters of base32. No tool that changes a password makes such a salt.
func fromOldVariables(c catalog.Credential) bool {
	return len(c.Salt) == 26 && len(bytes.Trim(c.Salt, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567")) == 0
}

// deleteUnlisted deletes the users that a source has made, and that none of the broker's sets lists any more.
func (p *declaredPlan) deleteUnlisted(set config.DeclaredUsers, all []config.DeclaredUsers) {
	for _, name := range slices.Sorted(maps.Keys(p.record.Made)) {
		if !set.Complete || p.record.Made[name] != set.Source || lists(name)(set) {
			continue
		}
		if i := slices.IndexFunc(all, lists(name)); i >= 0 {
			p.record.Made[name] = all[i].Source
			continue
		}
		delete(p.record.Made, name)
		if stored, exists := p.image.User(name); exists {
			command := catalog.SetUser{Name: name}
			for _, c := range stored.Credentials {
				command.Remove = append(command.Remove, c.Mechanism)
			}
			p.commands = append(p.commands, command)
			p.changes = append(p.changes, fmt.Sprintf("delete user %q, which %s no longer lists", name, set.Source))
		}
	}
}

// forgetMaker returns the command that ends the record of the source which has made a user, if a change of that user
// needs it. A deletion does. So does a creation, because mirrors delete users and leave the record.
func forgetMaker(image *catalog.Image, change catalog.SetUser) (_ catalog.Command, needed bool) {
	if u, exists := image.User(change.Name); exists {
		stays := func(c catalog.Credential) bool { return !slices.Contains(change.Remove, c.Mechanism) }
		if slices.ContainsFunc(u.Credentials, stays) {
			return nil, false
		}
	}
	var record declaredRecord
	version := image.Document(declaredDocument, &record)
	if _, made := record.Made[change.Name]; !made {
		return nil, false
	}
	delete(record.Made, change.Name)
	return catalog.NewDocument(declaredDocument, version, record), true
}

const declaredSaltBytes = 16

func (p *declaredPlan) newSalt() ([]byte, error) {
	salt := make([]byte, declaredSaltBytes)
	_, err := io.ReadFull(p.random, salt)
	return []byte(hex.EncodeToString(salt)), err
}
