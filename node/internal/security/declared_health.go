package security

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"millrace/internal/api/health"
	"millrace/internal/base/human"
	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/config"
)

// ReportUndeclared sets the credentials that stay in force because the files of `start --apply` were not applied.
func (s *Service) ReportUndeclared(all []health.Undeclared) { s.undeclaredOfFiles.Store(&all) }

// undeclaredProblems names the credentials in force that differ from this broker's, and that no running broker declares.
func (s *Service) undeclaredProblems(image *catalog.Image) (problems []health.Problem) {
	b := s.broker
	all := *s.undeclaredOfFiles.Peek()
	if len(b.Config.DeclaredUsers) > 0 {
		var running []declarer
		for _, id := range b.RunningBrokers(image) {
			registered, _ := image.Broker(id)
			running = append(running, declarer{id, registered.Directory})
		}
		all = slices.Concat(all, findUndeclared(image, b.Config.DeclaredUsers, running))
	}
	if len(all) == 0 || b.Store.RunsBelow(level.Fourteen) { // release 0.8.0 does not record what it declares
		return nil
	}
	for _, u := range all {
		problems = append(problems, u.Problem(b.Config.NodeID))
	}
	return problems
}

// findUndeclared returns what a broker's sets would remove or replace, unless a running broker declares it.
func findUndeclared(image *catalog.Image, sets []config.DeclaredUsers, running []declarer) (all []health.Undeclared) {
	var record declaredRecord
	image.Document(declaredDocument, &record)
	declared := passwordsOf(image, running)
	for _, set := range sets {
		inForce := record.Last[set.Source]
		for _, name := range slices.Sorted(maps.Keys(inForce)) {
			stored, exists := image.User(name)
			isInForce := func(fingerprint []byte) bool { return bytes.Equal(fingerprint, inForce[name]) }
			argument := human.ShellArgument(name, "NAME")
			switch {
			case !exists || slices.ContainsFunc(declared[name], isInForce):
			case len(declared[name]) == 0 && set.Complete && record.Made[name] == set.Source:
				all = append(all, health.Undeclared{What: fmt.Sprintf("the user %q", name), Source: set.Source, Command: "user delete " + argument})
			case lists(name)(set) && slices.ContainsFunc(stored.Credentials, fromVariables):
				all = append(all, health.Undeclared{
					What: fmt.Sprintf("the password of the user %q", name), Source: set.Source,
					Command: "user password " + argument + " --password-file FILE",
				})
			}
		}
	}
	return all
}

// passwordsOf returns the fingerprints of the passwords that brokers declare, by user.
func passwordsOf(image *catalog.Image, brokers []declarer) map[string][][]byte {
	all := map[string][][]byte{}
	for _, d := range brokers {
		r, _ := d.read(image)
		for _, source := range slices.Sorted(maps.Keys(r.Sets)) {
			users := r.Sets[source].Users
			for _, name := range slices.Sorted(maps.Keys(users)) {
				all[name] = append(all[name], users[name])
			}
		}
	}
	return all
}

// fromVariables reports whether a set has made a credential, by the form of its salt.
func fromVariables(c catalog.Credential) bool {
	ofNewSalt := len(c.Salt) == 2*declaredSaltBytes && len(bytes.Trim(c.Salt, "0123456789abcdef")) == 0
	return ofNewSalt || fromOldVariables(c)
}
