package clientconfig

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"millrace/node/config"
)

// Mechanisms are the supported values of sasl.mechanism.
var Mechanisms = []string{"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN", "OAUTHBEARER", mskIAM}

// modules maps each mechanism to Kafka's JAAS login module.
var modules = map[string]string{
	"PLAIN": "PlainLoginModule", "SCRAM-SHA-256": "ScramLoginModule", "SCRAM-SHA-512": "ScramLoginModule",
	"OAUTHBEARER": "OAuthBearerLoginModule", mskIAM: "IAMLoginModule",
}

// login sets up SASL authentication.
func (c *Config) login(p map[string]string) error {
	c.Name = p["sasl.mechanism"]
	switch {
	case c.Name == "":
		return fmt.Errorf("sasl.mechanism is missing; use one of %s", strings.Join(Mechanisms, ", "))
	case !slices.Contains(Mechanisms, c.Name):
		return fmt.Errorf("sasl.mechanism=%s: must be one of %s", c.Name, strings.Join(Mechanisms, ", "))
	}
	options := map[string]string{"username": p["sasl.username"], "password": p["sasl.password"]}
	if text := p["sasl.jaas.config"]; text != "" {
		all, err := config.ParseJAAS(text)
		if err == nil && len(all) > 1 {
			err = errors.New("a client must have exactly one login module")
		}
		if err == nil && all[0].Name() != modules[c.Name] {
			err = fmt.Errorf("%s does not match sasl.mechanism=%s, which requires %s", all[0].Name(), c.Name, modules[c.Name])
		}
		if err != nil {
			return fmt.Errorf("sasl.jaas.config: %w", err)
		}
		options = all[0].Options
	}
	if c.Name == mskIAM {
		return c.iam(options)
	}
	if c.Name == "OAUTHBEARER" {
		return c.token(p, options)
	}
	c.User, c.password = options["username"], options["password"]
	for _, name := range []string{"username", "password"} {
		if options[name] == "" {
			return fmt.Errorf("sasl.jaas.config must be `org.apache.kafka.common.security.%s required username=\"NAME\" password=\"PASSWORD\";`, but its %s is missing",
				map[bool]string{true: "plain.PlainLoginModule", false: "scram.ScramLoginModule"}[c.Name == "PLAIN"], name)
		}
	}
	switch s := (scram.Auth{User: c.User, Pass: options["password"], IsToken: strings.EqualFold(options["tokenauth"], "true")}); c.Name {
	case "PLAIN":
		c.Mechanism = plain.Auth{User: c.User, Pass: options["password"]}.AsMechanism()
	case "SCRAM-SHA-256":
		c.Mechanism = s.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		c.Mechanism = s.AsSha512Mechanism()
	}
	return nil
}
