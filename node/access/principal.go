package access

import (
	"encoding/binary"
	"net/netip"
	"strings"
)

// Anonymous is the principal of an unauthenticated client.
const Anonymous = "User:ANONYMOUS"

// Who identifies the client of a request. It is immutable; authentication creates a new one.
type Who struct {
	// Principals are the names that ACLs can match: the user ("User:bob") first, then its groups, and last
	// UnknownGroups if it may have others.
	Principals []string
	// Host is the client's address without the port. IPv4-mapped IPv6 addresses are written as IPv4.
	Host string
	// Token is the ID of the delegation token that the client authenticated with, or "".
	Token string
}

// GroupPrefix begins the principal of a group of users, as opposed to a consumer group.
const GroupPrefix = "Group:"

// UnknownGroups ends the principals of a token that does not state all groups of its user. It is an element of that
// list so that it reaches every broker and record that the list reaches. It has no colon, so no ACL can name it.
const UnknownGroups = "(unknown groups)"

// Principals returns Who.Principals for a user and its groups, which are given without their prefixes.
func Principals(user string, groups []string) []string {
	all := append(make([]string, 0, 1+len(groups)), "User:"+user)
	for _, name := range groups {
		all = append(all, GroupPrefix+name)
	}
	return all
}

// Groups returns the principals of the user's groups, including UnknownGroups.
func (w *Who) Groups() []string { return w.Principals[1:] }

// GroupsUnknown reports whether the user may be in groups that its principals do not name.
func (w *Who) GroupsUnknown() bool {
	return len(w.Principals) > 1 && w.Principals[len(w.Principals)-1] == UnknownGroups
}

// Key returns a text that is equal for two clients only if ACLs, quotas and the audit log treat them alike.
func (w *Who) Key() string {
	var key []byte
	for _, part := range append([]string{w.Host, w.Token}, w.Principals...) {
		key = append(binary.AppendUvarint(key, uint64(len(part))), part...)
	}
	return string(key)
}

// Unknown returns the anonymous identity of a client at "host:port".
func Unknown(remote string) *Who { return &Who{Principals: []string{Anonymous}, Host: HostOf(remote)} }

// User returns the first principal, or Anonymous if there is none.
func (w *Who) User() string {
	if w == nil {
		return Anonymous
	}
	return w.Principals[0]
}

// address is the host as networks compare it; not valid when it is a name.
func (w *Who) address() netip.Addr {
	a, _ := netip.ParseAddr(w.Host)
	return a.WithZone("")
}

// HostOf returns the host of "host:port" in the form that ACLs and quotas use.
func HostOf(remote string) string {
	name := remote
	if i := strings.LastIndexByte(remote, ':'); i >= 0 {
		name = strings.TrimSuffix(strings.TrimPrefix(remote[:i], "["), "]")
	}
	if ip, err := netip.ParseAddr(name); err == nil {
		return ip.Unmap().String()
	}
	return name
}

// Address formats an IP address as HostOf does. ok is false if text is not an IP address.
func Address(text string) (host string, ok bool) {
	ip, err := netip.ParseAddr(text)
	return ip.Unmap().String(), err == nil
}
