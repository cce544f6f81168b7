// Package access authorizes operations on resources with ACLs, by the rules of Kafka's StandardAuthorizer.
//
//	Who      the principal and address of a request
//	Entry    one ACL, which allows or denies an operation
//	Entries  a set of ACLs, indexed by resource
//	Decide   the authorization result, and the ACL that determined it
//
// # Rules
//
// A super user is allowed every operation. An ACL matches a resource if it has the resource's literal name,
// the wildcard [Anything], or a prefix of the name. A matching ACL applies if its principal is the client's
// or [Everybody], its host contains the client's address, and its operation is the requested one or ALL. A
// deny ACL overrides all allow ACLs.
//
// Allowing READ, WRITE, DELETE or ALTER implies DESCRIBE, and allowing ALTER_CONFIGS implies
// DESCRIBE_CONFIGS. Denying implies nothing.
//
// Unlike in Kafka, a client has several principals: its user and its groups. The ACLs of all of them apply together.
// If its groups are unknown ([UnknownGroups]), the deny ACLs of every group apply as well.
// A host can be a CIDR range, and an ACL whose host can never match is rejected.
package access
