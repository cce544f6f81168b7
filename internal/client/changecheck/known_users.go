package changecheck

import (
	"context"
	"slices"
	"strings"

	"millrace/internal/client/admin"
	"millrace/node/access"
)

// namedUser returns the one user to whom a new ACL or a quota applies, or "".
func namedUser(ch Change) string {
	switch ch := ch.(type) {
	case *ACL:
		name, isUser := strings.CutPrefix(ch.Entry.Principal, "User:")
		if isUser && !ch.Remove && !ch.Exists && principalProblem(ch.Entry.Principal) == "" && name != access.Anything {
			return name
		}
	case *Quota:
		i := slices.IndexFunc(ch.Entity, func(part admin.QuotaEntity) bool { return part.Type == "user" })
		if i < 0 || ch.Remove || ch.Listed || ch.Entity[i].Name == nil {
			return ""
		}
		if entityProblem("user", *ch.Entity[i].Name) == "" {
			return *ch.Entity[i].Name
		}
	}
	return ""
}

// checkNamedUsers doubts the first ACL or quota for each user who does not exist, and whom the changes do not create.
// A doubt is only advice, so there is none if the users cannot be read.
func (c *Checker) checkNamedUsers(ctx context.Context, changes []Change) {
	first := map[string]Change{}
	for _, ch := range slices.Backward(changes) {
		first[namedUser(ch)] = ch
	}
	delete(first, "")
	delete(first, strings.TrimPrefix(access.Anonymous, "User:"))
	if len(first) == 0 {
		return
	}
	if c.users == nil {
		c.users = c.readUsers(ctx)
	}
	known := slices.Clone(c.users.names)
	for _, u := range ofType[*User](changes) {
		known = append(known, u.Name)
	}
	byFoldedName := map[string]string{}
	for _, name := range known {
		byFoldedName[strings.ToLower(name)] = name
		delete(first, name)
	}
	for name, ch := range first {
		switch twin := byFoldedName[strings.ToLower(name)]; {
		case twin != "":
			ch.Found().doubt("no user %q is known, but %q is; names are compared exactly, so this does not apply "+
				"to %[2]q", name, twin)
		case isList(name):
			ch.Found().doubt("%q is one user's name and no list, so this applies to none of its parts", name)
		case c.users.complete:
			ch.Found().doubt("there is no user %q, so this applies to no client until such a user is created", name)
		}
	}
}

// knownUsers are the users that the brokers know. They are complete if no other can authenticate.
type knownUsers struct {
	names    []string
	complete bool
}

func (c *Checker) readUsers(ctx context.Context) *knownUsers {
	known := &knownUsers{}
	info, err := c.accessInfo(ctx)
	if err != nil || info.Settings == nil { // listing the users would be denied and audited, or this is Kafka
		return known
	}
	stored, err := c.Admin.Users(ctx)
	if err != nil {
		return known
	}
	known.names, known.complete = c.Admin.OtherUsers(ctx)
	for _, u := range stored {
		known.names = append(known.names, u.User)
	}
	return known
}
