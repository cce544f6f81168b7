package catalog

import (
	"cmp"
	"slices"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
)

// Mechanism is Kafka's number of a SCRAM mechanism.
type Mechanism int8

// The mechanisms that users have credentials for.
const (
	SCRAMSHA256 Mechanism = 1
	SCRAMSHA512 Mechanism = 2
)

// Credential is the stored form of a password for one mechanism. It can verify an authentication but cannot
// be used to authenticate.
type Credential struct {
	Mechanism                  Mechanism
	Iterations                 int32
	Salt, StoredKey, ServerKey []byte
}

// User is a user with one credential per mechanism, ordered by mechanism number.
type User struct {
	Name        string
	Credentials []Credential
}

// Credential finds the credential for a mechanism.
func (u *User) Credential(m Mechanism) (*Credential, bool) {
	i, ok := slices.BinarySearchFunc(u.Credentials, m, func(c Credential, m Mechanism) int { return cmp.Compare(c.Mechanism, m) })
	if !ok {
		return nil, false
	}
	return &u.Credentials[i], true
}

// SetUser adds or replaces a user's credentials by mechanism, and removes others. A user without credentials
// is deleted. Removing a credential that does not exist rejects the whole command.
type SetUser struct {
	Name   string
	Set    []Credential
	Remove []Mechanism
}

// User finds a user.
func (i *Image) User(name string) (*User, bool) { return i.Users.Get(ordered.String(name)) }

func (i *Image) setUser(c SetUser) Result {
	if c.Name == "" {
		return refuse(wire.ErrUnacceptableCredential, "Username must not be empty")
	}
	next := &User{Name: c.Name}
	if was, ok := i.User(c.Name); ok {
		next.Credentials = slices.Clone(was.Credentials)
	}
	for _, m := range c.Remove {
		if _, ok := next.Credential(m); !ok {
			return refuse(wire.ErrResourceNotFound, "Attempt to delete a user credential that does not exist")
		}
		next.without(m)
	}
	for _, set := range c.Set {
		if set.Iterations < 1 {
			return refuse(wire.ErrUnacceptableCredential, "Too few iterations")
		}
		next.without(set.Mechanism)
		at := slices.IndexFunc(next.Credentials, func(c Credential) bool { return c.Mechanism > set.Mechanism })
		if at < 0 {
			at = len(next.Credentials)
		}
		next.Credentials = slices.Insert(next.Credentials, at, set)
	}
	if len(next.Credentials) == 0 {
		i.Users = i.Users.Delete(ordered.String(c.Name))
	} else {
		i.Users = i.Users.Set(ordered.String(c.Name), next)
	}
	return Result{}
}

// without takes away the credential for a mechanism, from a user that nobody else sees yet.
func (u *User) without(m Mechanism) {
	u.Credentials = slices.DeleteFunc(u.Credentials, func(c Credential) bool { return c.Mechanism == m })
}

func (SetUser) kind() byte { return kindSetUser }

func (c SetUser) put(w *writer) {
	w.string(c.Name)
	putList(w, c.Set, putCredential)
	putList(w, c.Remove, func(w *writer, m Mechanism) { w.int(int64(m)) })
}

func getSetUser(r *reader) SetUser {
	return SetUser{
		Name: r.string(), Set: getList(r, getCredential),
		Remove: getList(r, func(r *reader) Mechanism { return Mechanism(r.int8()) }),
	}
}

func (u *User) put(w *writer) {
	w.string(u.Name)
	putList(w, u.Credentials, putCredential)
}

func getUser(r *reader) *User { return &User{Name: r.string(), Credentials: getList(r, getCredential)} }

func putCredential(w *writer, c Credential) {
	w.int(int64(c.Mechanism))
	w.int(int64(c.Iterations))
	w.string(string(c.Salt))
	w.string(string(c.StoredKey))
	w.string(string(c.ServerKey))
}

func getCredential(r *reader) Credential {
	return Credential{
		Mechanism: Mechanism(r.int8()), Iterations: r.Int32(),
		Salt: []byte(r.string()), StoredKey: []byte(r.string()), ServerKey: []byte(r.string()),
	}
}

// formatUsers makes the first users of a cluster.
func (i *Image) formatUsers(users []User) Result {
	for _, u := range users {
		if result := i.setUser(SetUser{Name: u.Name, Set: u.Credentials}); result.Error != wire.ErrNone {
			return result
		}
	}
	return Result{}
}
