package security

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// describeUserScramCredentials returns the SCRAM mechanisms of the named users, or of all. It never returns a key.
func (s *Service) describeUserScramCredentials(c *core.Request, q *wire.DescribeUserScramCredentialsRequest) wire.Message {
	a := wire.NewDescribeUserScramCredentialsResponse()
	if a.ErrorCode, a.ErrorMessage = c.AuthorizeCluster(access.Describe); a.ErrorCode != wire.ErrNone {
		for range q.Users { // as in Kafka, which does not name them
			a.Results = append(a.Results, wire.DescribeUserScramCredentialsResponseResult{ErrorCode: a.ErrorCode, ErrorMessage: a.ErrorMessage})
		}
		return a
	}
	a.ErrorMessage = new(string) // as in Kafka
	image := c.LatestCatalog()
	if len(q.Users) == 0 {
		for _, u := range image.Users.All {
			a.Results = append(a.Results, describeUser(u))
		}
		return a
	}
	mentions := make(map[string]int)
	for _, u := range q.Users {
		mentions[u.Name]++
	}
	for _, u := range q.Users {
		r := wire.NewDescribeUserScramCredentialsResponseResult()
		r.User = u.Name
		switch user, ok := image.User(u.Name); {
		case mentions[u.Name] == 0: // already in the response
			continue
		case mentions[u.Name] > 1:
			r.ErrorCode = wire.ErrDuplicateResource
			r.ErrorMessage = core.NullString("Cannot describe SCRAM credentials for the same user twice in a single request: " + u.Name)
		case !ok:
			r.ErrorCode = wire.ErrResourceNotFound
			r.ErrorMessage = core.NullString("Attempt to describe a user credential that does not exist: " + u.Name)
		default:
			r = describeUser(user)
		}
		mentions[u.Name] = 0
		a.Results = append(a.Results, r)
	}
	return a
}

func describeUser(u *catalog.User) wire.DescribeUserScramCredentialsResponseResult {
	r := wire.NewDescribeUserScramCredentialsResponseResult()
	r.User, r.ErrorMessage = u.Name, new(string)
	for _, c := range slices.Backward(u.Credentials) { // Kafka lists SCRAM-SHA-512 first
		r.CredentialInfos = append(r.CredentialInfos, wire.DescribeUserScramCredentialsResponseCredentialInfo{
			Mechanism: int8(c.Mechanism), Iterations: c.Iterations,
		})
	}
	return r
}
