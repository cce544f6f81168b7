// Package changecheck checks changes of ACLs, users, quotas and configs before they are sent. The command line, the
// console and `apply` all call it, so that they refuse and warn alike (decision 124). Brokers accept more, as Kafka
// does.
//
// A front end describes each change as an [ACL], a [User], a [Quota] or a [Config]. [Checker.Check] fills in their
// [Findings]:
//
//	refusal    the change is a mistake, such as an ACL that matches no client
//	lockout    it can take away the caller's own access, and needs consent
//	widening   it removes an ACL and thereby grants access, and needs consent
//	data loss  it can remove records; the front end asks in its own way
//	doubt      it can match no client, or its value seems to be in another unit; a form asks first (decision 161)
//	warning    it may not do what was meant
//
// [Checker.Approve] turns the findings into an error and a list of warnings.
//
// A Millrace broker reports the caller's identity and its authorizer's settings, so the checks are exact. Kafka reports
// neither, and the checks then assume the worst. The package changes nothing in the cluster.
package changecheck
