package security

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/login"
)

// declaredDocument is the key of the declaredRecord. Release 0.7.0 keeps it without reading it, so it needs no feature
// level.
const declaredDocument = "users/declared"

// declaredRecord is what the cluster remembers of declared users.
type declaredRecord struct {
	Salt []byte `json:"salt"`
	// Seen has the fingerprints of each source's sets, in the order in which they were applied.
	Seen map[string][][]byte `json:"seen"`
	// Last has the fingerprint of each user's password in the set of each source that was applied last.
	Last map[string]map[string][]byte `json:"last"`
	// Made has the source of each user that a set has made. Only these users are ever deleted.
	Made map[string]string `json:"made"`
	// Replaced has the credentials from the variables of release 0.7.0 that a set has replaced. That release recorded
	// no sets, so its set is known by them.
	Replaced map[string]catalog.Credential `json:"replaced,omitempty"`
}

// declaredPlan is the change that applies the sets which a cluster has not seen.
type declaredPlan struct {
	// commands must be applied atomically. There are none if all sets were seen before.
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

func planDeclared(image *catalog.Image, sets []config.DeclaredUsers, random io.Reader) (_ *declaredPlan, err error) {
	p := &declaredPlan{image: image, random: random}
	p.record = declaredRecord{Seen: map[string][][]byte{}, Made: map[string]string{}, Replaced: map[string]catalog.Credential{}}
	p.record.Last = map[string]map[string][]byte{}
	version := image.Document(declaredDocument, &p.record)
	if version == 0 {
		if p.record.Salt, err = p.newSalt(); err != nil {
			return nil, err
		}
	}
	applied := false
	for _, set := range sets {
		fingerprint, err := p.fingerprint(set)
		if err != nil {
			return nil, err
		}
		if p.seenBefore(set, fingerprint, sets) {
			continue
		}
		if err := p.setUsers(set, version == 0); err != nil {
			return nil, err
		}
		p.deleteUnlisted(set, sets)
		p.record.Seen[set.Source] = append(p.record.Seen[set.Source], fingerprint)
		applied = true
	}
	if applied { // the version makes the whole change fail if another broker was faster
		p.commands = append(p.commands, catalog.NewDocument(declaredDocument, version, p.record))
	}
	return p, nil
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

// seenBefore reports whether a set must not be applied, and notes it if it is outdated.
func (p *declaredPlan) seenBefore(set config.DeclaredUsers, fingerprint []byte, all []config.DeclaredUsers) bool {
	history := p.record.Seen[set.Source]
	at := slices.IndexFunc(history, func(seen []byte) bool { return bytes.Equal(seen, fingerprint) })
	old, seen := outdatedSet{source: set.Source}, at >= 0
	for _, u := range set.Users {
		if p.hasPassword(u) {
			continue
		}
		old.differing = append(old.differing, u.Name)
		if replaced, ok := p.record.Replaced[u.Name]; ok && login.Matches(&replaced, u.Password) {
			seen = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.record.Made)) {
		_, exists := p.image.User(name)
		if exists && set.Complete && p.record.Made[name] == set.Source && !slices.ContainsFunc(all, lists(name)) {
			old.unlisted = append(old.unlisted, name)
		}
	}
	superseded := at < len(history)-1
	if seen && (superseded || len(old.differing) > 0) {
		p.outdated = append(p.outdated, old)
	}
	return seen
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
// release 0.7.0.
func (p *declaredPlan) setUsers(set config.DeclaredUsers, firstRecord bool) error {
	last, now := p.record.Last[set.Source], map[string][]byte{}
	p.record.Last[set.Source] = now
	for _, u := range set.Users {
		fingerprint, err := p.fingerprint(config.DeclaredUsers{Users: []config.DeclaredUser{u}})
		if err != nil {
			return err
		}
		now[u.Name] = fingerprint
		if bytes.Equal(last[u.Name], fingerprint) {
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
// needs it. A deletion does. So does a creation, because mirrors and release 0.7.0 delete users and leave the record.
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

func (p *declaredPlan) newSalt() ([]byte, error) {
	salt := make([]byte, 16)
	_, err := io.ReadFull(p.random, salt)
	return []byte(hex.EncodeToString(salt)), err
}
