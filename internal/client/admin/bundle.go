package admin

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
)

// BundlePart is one query of a debug bundle. Its result is stored as JSON under Name, also if it comes with an error.
type BundlePart struct {
	Name    string
	Collect func(context.Context) (any, error)
}

func bundlePart[T any](name string, collect func(context.Context) (T, error)) BundlePart {
	return BundlePart{name + ".json", func(ctx context.Context) (any, error) { return collect(ctx) }}
}

// bundledClients limits the sample of clients.
const bundledClients = 1000

// BundleParts returns the queries that describe a cluster. None returns records, credentials or delegation tokens. If the brokers
// cannot be listed, it returns the parts that do not need them, and the error.
func (k Client) BundleParts(ctx context.Context) ([]BundlePart, error) {
	parts := []BundlePart{
		bundlePart("cluster", k.DescribeCluster),
		bundlePart("health", k.Health),
		bundlePart("topics", k.describeAllTopics),
		bundlePart("deleted-topics", k.DeletedTopics),
		bundlePart("groups", k.DescribeAllGroups),
		bundlePart("reassignments", k.Reassignments),
		bundlePart("quotas", k.ListQuotas),
		bundlePart("clients", func(ctx context.Context) (*Top, error) { return k.Top(ctx, TopQuery{Limit: bundledClients}) }),
		bundlePart("acls", k.ExportACLs),
		bundlePart("users", func(ctx context.Context) ([]User, error) { return k.Users(ctx) }),
		bundlePart("transactions", func(ctx context.Context) ([]Transaction, error) { return k.ListTransactions(ctx, nil, nil) }),
		bundlePart("log-levels", func(ctx context.Context) ([]LogLevel, error) { return k.LogLevels(ctx, nil, "") }),
		bundlePart("balance", func(ctx context.Context) (any, error) {
			status, _, err := k.Balance(ctx)
			return status, err
		}),
	}
	brokers, err := k.Admin.ListBrokers(ctx)
	if err != nil {
		return parts, fmt.Errorf("listing brokers: %w", err)
	}
	for _, b := range brokers {
		id := strconv.Itoa(int(b.NodeID))
		parts = append(parts,
			bundlePart("brokers/"+id+"/configs", func(ctx context.Context) ([]Config, error) {
				r, _ := ParseConfigResource([]string{"broker", id})
				configs, err := k.DescribeConfigs(ctx, r, nil)
				return withoutSecrets(configs), err
			}),
			bundlePart("brokers/"+id+"/log-dirs", func(ctx context.Context) (any, error) { return k.Admin.DescribeBrokerLogDirs(ctx, b.NodeID, nil) }),
		)
	}
	return parts, nil
}

func (k Client) describeAllTopics(ctx context.Context) ([]Topic, error) {
	topics, err := k.Admin.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing topics: %w", err)
	}
	return k.DescribeTopics(ctx, topics.Names())
}

var (
	secretName = regexp.MustCompile(`(?i)password|passphrase|secret|jaas|credential`)
	urlUser    = regexp.MustCompile(`://[^/\s]*@`)
	urlQuery   = regexp.MustCompile(`(://[^?\s]*\?)\S*`)
)

// withoutSecrets hides what brokers do not mark as sensitive but may be: values whose names suggest a secret, and credentials in
// URLs. It also drops the documentation.
func withoutSecrets(configs []Config) []Config {
	hide := func(name string, value *string) *string {
		if value == nil || secretName.MatchString(name) {
			return nil
		}
		return new(HideURLSecrets(*value))
	}
	for i := range configs {
		c := &configs[i]
		c.Value, c.Sensitive, c.Documentation = hide(c.Name, c.Value), c.Sensitive || secretName.MatchString(c.Name), ""
		for j := range c.Synonyms {
			c.Synonyms[j].Value = hide(c.Name, c.Synonyms[j].Value)
		}
	}
	return configs
}

// HideURLSecrets replaces the user information and the query of each URL in a text.
func HideURLSecrets(text string) string {
	return urlQuery.ReplaceAllString(urlUser.ReplaceAllString(text, "://hidden@"), "${1}hidden")
}
