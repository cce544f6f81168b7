package clientconfig

import "errors"

const mskIAM = "AWS_MSK_IAM"

func (*Config) iam(map[string]string) error {
	return errors.New("the WebAssembly build, which `millrace sim test` runs, has no " + mskIAM)
}
