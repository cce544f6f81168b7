package security

import (
	"errors"
	"io"
	"time"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/login"
)

// ErrNoStoredPassword means that a user's password is not one that the cluster stores.
var ErrNoStoredPassword = errors.New("the cluster does not store this user's password")

const (
	saltBytes       = 24
	passwordTimeout = 5 * time.Second
)

// ChangeOwnPassword replaces the password of an HTTP client's user for all of its mechanisms. It needs no ACL, since
// the client proves the current password; a wrong one is ErrAuthentication, and counts as a failed login. api names the
// route in the audit log.
func (s *Service) ChangeOwnPassword(who *access.Who, remote, api, name, current, next string) error {
	l, err := s.Authenticate(remote, name, current)
	if err != nil {
		return err
	}
	user, exists := s.broker.Store.Catalog().User(name)
	if l.source != login.StoredUser || !exists {
		return ErrNoStoredPassword
	}
	command := catalog.SetUser{Name: name}
	for _, old := range user.Credentials {
		salt := make([]byte, saltBytes)
		if _, err := io.ReadFull(s.broker.Host.Secure, salt); err != nil {
			return err
		}
		credential, err := login.NewCredential(old.Mechanism, next, salt, int(old.Iterations))
		if err != nil {
			return err
		}
		command.Set = append(command.Set, credential)
	}
	// A broker with stale metadata would undo an administrator's reset or deletion of the user.
	deadline := s.broker.Host.Clock.Now().Add(passwordTimeout)
	if !s.broker.Standalone() {
		if _, code := s.broker.Cluster.ReadCatalog(deadline); code != wire.ErrNone {
			return code
		}
	}
	if !s.Valid(l) {
		return ErrAuthentication
	}
	result := s.broker.Store.Change(command, deadline)
	if err := core.ResultError(result); err != nil {
		return err
	}
	s.broker.AuditHTTPChange(who, api, core.On(access.User, access.Alter, name), "own password changed")
	s.broker.AwaitApplied(result.Index, s.broker.Host.Clock.Now().Add(core.ApplyTimeout))
	return nil
}
