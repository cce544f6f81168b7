package catalog

import (
	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/access"
)

// SetACLs removes and adds ACLs. Removing a missing ACL or adding an existing one is not an error.
type SetACLs struct {
	Add    []ACL
	Remove []ID
}

// ACL is an access control entry with the ID by which it is removed. A recreated entry gets a new ID.
type ACL struct {
	ID ID
	access.Entry
}

// Checked wraps a command that is rejected if the ACLs changed after it was authorized. A broker authorizes
// against its own image, which may be stale.
type Checked struct {
	// Access is Image.Access of the image that authorized the command.
	Access  uint64
	Command Command
}

// AccessChanged is the error of a Checked command that must be authorized again. No other command returns it.
const AccessChanged = wire.ErrClusterAuthorizationFailed

func (i *Image) setACLs(c SetACLs) Result {
	for _, id := range c.Remove {
		if was, ok := i.ACLs.Get(id); ok {
			i.ACLs, i.Entries, i.Access = i.ACLs.Delete(id), i.Entries.Without(was.Entry), i.Index
		}
	}
	for _, a := range c.Add {
		if a.ID == (ID{}) {
			return refuse(wire.ErrInvalidRequest, "an ACL requires an ID")
		}
		if _, taken := i.ACLs.Get(a.ID); !taken && !i.Entries.Has(a.Entry) {
			i.addACL(a)
			i.Access = i.Index
		}
	}
	return Result{}
}

func (i *Image) addACL(a ACL) { i.ACLs, i.Entries = i.ACLs.Set(a.ID, &a), i.Entries.With(a.Entry) }

func (SetACLs) kind() byte { return kindSetACLs }
func (Checked) kind() byte { return kindChecked }

func (c SetACLs) put(w *writer) {
	putList(w, c.Add, func(w *writer, a ACL) { a.put(w) })
	putList(w, c.Remove, (*writer).id)
}

func getSetACLs(r *reader) SetACLs {
	return SetACLs{Add: getList(r, getACL), Remove: getList(r, func(r *reader) ID { return r.ID() })}
}

func (a *ACL) put(w *writer) {
	w.id(a.ID)
	w.int(int64(a.Resource))
	w.int(int64(a.Pattern))
	w.string(a.Name)
	w.string(a.Principal)
	w.string(a.Host)
	w.int(int64(a.Operation))
	w.bool(a.Allow)
}

func getACL(r *reader) ACL {
	return ACL{r.ID(), access.Entry{
		Resource: access.Resource(r.int8()), Pattern: access.Pattern(r.int8()), Name: r.string(), Principal: r.string(), Host: r.string(),
		Operation: access.Operation(r.int8()), Allow: r.bool(),
	}}
}

// getChecked reads the command inside as well, which is not a checked one itself.
func getChecked(r *reader, knows level.Level) (c Checked, err error) {
	c.Access = r.Unsigned()
	inner := r.Sized()
	if len(inner) == 0 || inner[0] == kindChecked {
		r.Fail()
		return c, nil
	}
	c.Command, err = DecodeCommand(inner, knows)
	return c, err
}

func (c Checked) put(w *writer) {
	w.uint(c.Access)
	w.string(string(Encode(c.Command, w.at)))
}
