// Package aclexplain says whether the brokers would authorize a request, and by which ACL. It serves `millrace acl
// explain` and the console's page.
//
// It fetches the ACLs, the authorizer's settings and for a subject the schemas, and evaluates them with the brokers'
// own code: package access for Kafka's requests, and package registry for subjects. What a request needs besides its
// obvious permission, and what may stand in for that, is in question.go and evaluator.deciding.
// TestExplainAgreesWithRequests in internal/testkit/integration compares the answers with real requests.
package aclexplain
