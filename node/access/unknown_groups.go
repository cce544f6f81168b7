package access

import (
	"net/netip"
	"strings"

	"millrace/internal/base/ordered"
)

// deniesGroup reports whether an ACL denies something to a group that a token can name.
func (e Entry) deniesGroup() bool {
	name, isGroup := strings.CutPrefix(e.Principal, GroupPrefix)
	return !e.Allow && isGroup && name != ""
}

// DeniesGroups reports whether any ACL denies something to a group.
func (e Entries) DeniesGroups() bool { return e.groupDenials.Len() > 0 }

// groupDenial returns an ACL that denies an operation to the members of some group, if they connect from an address.
func (e Entries) groupDenial(from netip.Addr, to Operation, on Resource, name string) (denial Entry, found bool) {
	touching(e.groupDenials, "", on, name, func(pattern *Entry, denials ordered.Map[Entry, netip.Prefix]) bool {
		if IsSubject(on, name) && !IsSubject(on, pattern.Name) {
			return true
		}
		for one, network := range denials.All {
			if one.appliesTo(to) && covers(network, from) {
				denial, found = one, true
				break
			}
		}
		return !found
	})
	return denial, found
}

// allGroupDenials returns the ACLs that deny an operation to some group on any resources of a type, except subjects.
func (e Entries) allGroupDenials(from netip.Addr, to Operation, on Resource) (list []Entry) {
	for pattern, denials := range e.groupDenials.All {
		if pattern.Resource != on || IsSubject(on, pattern.Name) {
			continue
		}
		for one, network := range denials.All {
			if one.appliesTo(to) && covers(network, from) {
				list = append(list, one)
			}
		}
	}
	return list
}

// covers reports whether the host of an ACL includes an address. The zero prefix is Anywhere.
func covers(network netip.Prefix, from netip.Addr) bool {
	return !network.IsValid() || network.Contains(from)
}
