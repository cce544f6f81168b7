//go:build !wasip1

package mskiam

import (
	"millrace/internal/backend/awsiam"
	"millrace/internal/client/clientconfig"
)

func init() { clientconfig.IAM.Register(awsiam.Mechanism) }
