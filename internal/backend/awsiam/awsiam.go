// Package awsiam implements Amazon MSK's SASL mechanism AWS_MSK_IAM with the credentials of the AWS SDK.
package awsiam

import (
	"context"

	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/smithy-go/logging"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
)

// Mechanism signs with static keys. If they are empty, each connection takes its credentials from the SDK's default
// chain, with a profile if one is named.
func Mechanism(accessKey, secretKey, profile string) sasl.Mechanism {
	return aws.ManagedStreamingIAM(func(ctx context.Context) (aws.Auth, error) {
		if accessKey != "" {
			return aws.Auth{AccessKey: accessKey, SecretKey: secretKey}, nil
		}
		chain, err := config.LoadDefaultConfig(ctx, config.WithSharedConfigProfile(profile),
			config.WithLogger(logging.Nop{}))
		if err != nil {
			return aws.Auth{}, err
		}
		keys, err := chain.Credentials.Retrieve(ctx)
		auth := aws.Auth{AccessKey: keys.AccessKeyID, SecretKey: keys.SecretAccessKey, SessionToken: keys.SessionToken}
		return auth, err
	})
}
