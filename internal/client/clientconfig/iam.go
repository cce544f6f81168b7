package clientconfig

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/sasl"

	"millrace/internal/base/driver"
)

const mskIAM = "AWS_MSK_IAM"

// IAM holds the driver of Amazon MSK's mechanism. Without static keys, that takes its credentials from the AWS SDK.
var IAM = driver.NewSlot[func(accessKey, secretKey, profile string) sasl.Mechanism](driver.MSKIAM)

// iam sets up Amazon MSK's mechanism. A user name and a password are static keys.
func (c *Config) iam(options map[string]string) error {
	mechanism, err := IAM.Get()
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(options)) {
		if !slices.Contains([]string{"username", "password", "awsProfileName"}, name) {
			return fmt.Errorf("sasl.jaas.config: %s is not supported; set it in an AWS profile, and name that with awsProfileName", name)
		}
	}
	accessKey := first(options["username"], c.properties["sasl.username"])
	secretKey := first(options["password"], c.properties["sasl.password"])
	if (accessKey == "") != (secretKey == "") {
		return errors.New("static keys for AWS_MSK_IAM need both sasl.username and sasl.password")
	}
	c.Mechanism = mechanism(accessKey, secretKey, options["awsProfileName"])
	return nil
}
