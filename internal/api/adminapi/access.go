package adminapi

import "millrace/node/access"

// CallAccessInfo reports who the client is, and how the broker that it asks authenticates and authorizes clients.
const CallAccessInfo Call[AccessQuery, AccessInfo] = "access.info"

// AccessQuery is the request of CallAccessInfo.
type AccessQuery struct {
	// Subject asks for AccessInfo.SubjectExists.
	Subject string `json:"subject,omitempty"`
}

// AccessInfo is the response of CallAccessInfo. All but Client need DESCRIBE on the cluster, like the list of ACLs.
type AccessInfo struct {
	// Client is the caller as ACLs see it.
	Client   *access.Who     `json:"client"`
	Settings *AccessSettings `json:"settings,omitempty"`
	// SubjectExists reports whether the subject of the query has a version, even a soft-deleted one.
	SubjectExists *bool `json:"subjectExists,omitempty"`
}

// AccessSettings are the facts besides ACLs that decide whether a broker admits a request.
type AccessSettings struct {
	SuperUsers []string `json:"superUsers"`
	// AllowsEveryone is allow.everyone.if.no.acl.found.
	AllowsEveryone bool `json:"allowsEveryone"`
	// ReadsGroups reports whether a groups claim is configured, for all listeners or for one.
	ReadsGroups bool `json:"readsGroups"`
	// Mechanisms are the SASL mechanisms that at least one listener enables.
	Mechanisms []string `json:"mechanisms"`
	// Connections counts the open client connections.
	Connections int64 `json:"connections"`
	// OtherUsers is nil from a broker of 0.8.0.
	OtherUsers *OtherUsers `json:"otherUsers,omitempty"`
}

// OtherUsers are the users that a broker admits besides those whose passwords the cluster stores.
type OtherUsers struct {
	// Any is set if certificates or tokens can name users that the broker does not know.
	Any bool `json:"any,omitempty"`
	// Names are those in the broker's properties.
	Names []string `json:"names,omitempty"`
}

// Rules returns the authorizer's rules. Those of nil are the defaults.
func (s *AccessSettings) Rules() *access.Rules {
	if s == nil {
		return &access.Rules{}
	}
	return &access.Rules{SuperUsers: s.SuperUsers, Lenient: s.AllowsEveryone}
}
