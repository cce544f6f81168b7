//go:build !wasip1

package clientconfig

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/smithy-go/logging"
	"github.com/twmb/franz-go/pkg/sasl/aws"
)

const mskIAM = "AWS_MSK_IAM"

// iam sets up Amazon MSK's mechanism. A user name and a password are static keys. Without them, each connection takes its
// credentials from the AWS SDK's default chain.
func (c *Config) iam(options map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(options)) {
		if !slices.Contains([]string{"username", "password", "awsProfileName"}, name) {
			return fmt.Errorf("sasl.jaas.config: %s is not supported; set it in an AWS profile, and name that with awsProfileName", name)
		}
	}
	static := aws.Auth{
		AccessKey: first(options["username"], c.properties["sasl.username"]),
		SecretKey: first(options["password"], c.properties["sasl.password"]),
	}
	if (static.AccessKey == "") != (static.SecretKey == "") {
		return errors.New("static keys for AWS_MSK_IAM need both sasl.username and sasl.password")
	}
	c.Mechanism = aws.ManagedStreamingIAM(func(ctx context.Context) (aws.Auth, error) {
		if static.AccessKey != "" {
			return static, nil
		}
		chain, err := config.LoadDefaultConfig(ctx, config.WithSharedConfigProfile(options["awsProfileName"]), config.WithLogger(logging.Nop{}))
		if err != nil {
			return aws.Auth{}, err
		}
		keys, err := chain.Credentials.Retrieve(ctx)
		return aws.Auth{AccessKey: keys.AccessKeyID, SecretKey: keys.SecretAccessKey, SessionToken: keys.SessionToken}, err
	})
	return nil
}
