package security

import (
	"bytes"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/login"
)

// alterUserScramCredentials creates, changes and deletes users. Each user is changed separately and may appear only once.
func (s *Service) alterUserScramCredentials(c *core.Request, q *wire.AlterUserScramCredentialsRequest) wire.Message {
	a := wire.NewAlterUserScramCredentialsResponse()
	var names []string
	changes := make(map[string]*userChange)
	add := func(name string, mechanism int8, command catalog.SetUser) {
		u := changes[name]
		switch {
		case u == nil:
			u = &userChange{command: command}
			u.check(catalog.Mechanism(mechanism))
			names, changes[name] = append(names, name), u
		case u.code == wire.ErrNone:
			u.code, u.why = wire.ErrDuplicateResource, "A user credential cannot be altered twice in the same request"
		}
	}
	for _, d := range q.Deletions {
		m := catalog.Mechanism(d.Mechanism)
		add(d.Name, d.Mechanism, catalog.SetUser{Name: d.Name, Remove: []catalog.Mechanism{m}})
	}
	for _, u := range q.Upsertions {
		m := catalog.Mechanism(u.Mechanism)
		set := catalog.Credential{Iterations: u.Iterations}
		if login.MechanismName(m) != "" {
			set = login.FromSalted(m, u.SaltedPassword, bytes.Clone(u.Salt), int(u.Iterations))
		}
		add(u.Name, u.Mechanism, catalog.SetUser{Name: u.Name, Set: []catalog.Credential{set}})
		if c := changes[u.Name]; c.code == wire.ErrNone && len(u.SaltedPassword) == 0 {
			c.code, c.why = wire.ErrUnacceptableCredential, "Empty salted password"
		}
	}
	deadline := c.ChangeDeadline(0)
	for _, name := range names {
		r := wire.NewAlterUserScramCredentialsResponseResult()
		r.User = name
		r.ErrorCode, r.ErrorMessage = changes[name].make(c, deadline)
		a.Results = append(a.Results, r)
	}
	return a
}

// userChange is the requested change of one user, or its error.
type userChange struct {
	command catalog.SetUser
	code    wire.ErrorCode
	why     string
}

func (u *userChange) check(m catalog.Mechanism) {
	switch {
	case u.command.Name == "":
		u.code, u.why = wire.ErrUnacceptableCredential, "Username must not be empty"
	case login.MechanismName(m) == "":
		u.code, u.why = wire.ErrUnsupportedSaslMechanism, "Unknown SCRAM mechanism"
	}
	if u.code != wire.ErrNone {
		return
	}
	for _, c := range u.command.Set {
		switch {
		case c.Iterations < login.LeastIterations:
			u.code, u.why = wire.ErrUnacceptableCredential, "Too few iterations"
		case c.Iterations > login.MaxIterations:
			u.code, u.why = wire.ErrUnacceptableCredential, "Too many iterations"
		}
	}
}

func (u *userChange) make(c *core.Request, deadline host.Instant) (wire.ErrorCode, *string) {
	if code, why := c.AuthorizeCluster(access.Alter); code != wire.ErrNone {
		return code, why
	}
	if u.code != wire.ErrNone {
		return u.code, core.NullString(u.why)
	}
	if failed := clearMaker(c, u.command, deadline); failed.Error != wire.ErrNone {
		return failed.Error, core.NullString(failed.Message)
	}
	if len(u.command.Set) > 0 {
		image, failed := c.LinearizableCatalog(deadline)
		if failed.Error != wire.ErrNone {
			return failed.Error, core.NullString(failed.Message)
		}
		if user, ok := image.User(u.command.Name); ok {
			u.command.Set[0] = login.Supersede(user, u.command.Set[0])
		}
	}
	result := c.ChangeCatalog(u.command, deadline, core.OnCluster(access.Alter))
	return result.Error, core.NullString(result.Message)
}
