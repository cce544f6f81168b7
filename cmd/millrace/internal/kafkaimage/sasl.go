package kafkaimage

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"millrace/cmd/millrace/internal/settings"
	"millrace/node/config"
)

const (
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule"
	jaasConfig  = "sasl.jaas.config"
)

// userVariables is a pair of Bitnami's variables. Only a list may have several users.
type userVariables struct {
	names, passwords string
	list             bool
}

var (
	clientUsers     = userVariables{"KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS", true}
	interBrokerUser = userVariables{"KAFKA_INTER_BROKER_USER", "KAFKA_INTER_BROKER_PASSWORD", false}
)

// sasl gives the SASL listeners their users, from a JAAS file or from Bitnami's variables.
func (c *completion) sasl() error {
	listeners := c.clientListeners(config.Protocol.Login)
	if len(listeners) == 0 {
		return nil
	}
	if c.bitnami() {
		c.set.Default("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512", "Bitnami's default")
	}
	c.ListsUsers = c.bitnami()
	file, err := c.jaasFile()
	if err != nil {
		return err
	}
	for _, l := range listeners {
		if err := c.applyJAAS(file, l); err != nil {
			return err
		}
	}
	if err := c.declareUsers(clientUsers, listeners); err != nil {
		return err
	}
	// The inter-broker user is an ordinary user of the inter-broker listener: brokers do not need it here, but scripts use
	// it as the administrator.
	interBroker := slices.DeleteFunc(slices.Clone(listeners), func(l config.Listener) bool {
		return !strings.EqualFold(c.set.Get("inter.broker.listener.name"), l.Name) &&
			!strings.EqualFold(c.set.Get("security.inter.broker.protocol"), l.Name)
	})
	if err := c.declareUsers(interBrokerUser, interBroker); err != nil {
		return err
	}
	for _, l := range listeners {
		hasUsers := slices.ContainsFunc(c.Users, func(set config.DeclaredUsers) bool {
			return set.Source == clientUsers.names || slices.ContainsFunc(interBroker, func(i config.Listener) bool { return i.Name == l.Name })
		})
		if c.bitnami() && c.lacksPlainUsers(l) && !hasUsers {
			c.set.Notice("the listener %s has no users from variables, and the default password of Bitnami's image is not accepted: "+
				"set KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS", l.Name)
		}
	}
	return nil
}

func (c *completion) mechanisms(l config.Listener) []string {
	enabled, _ := l.Setting(c.set.Values, "sasl.enabled.mechanisms")
	return config.SplitList(enabled)
}

// hasJAAS reports whether the configs have a login module for a mechanism of a listener.
func (c *completion) hasJAAS(l config.Listener, mechanism string) bool {
	own, listener := strings.ToLower(mechanism)+"."+jaasConfig, settings.ListenerPrefix(l.Name)
	return c.set.Get(listener+own)+c.set.Get(own)+c.set.Get(listener+jaasConfig)+c.set.Get(jaasConfig) != ""
}

// lacksPlainUsers reports whether a listener enables PLAIN, and has no login module for it.
func (c *completion) lacksPlainUsers(l config.Listener) bool {
	return slices.Contains(c.mechanisms(l), config.Plain) && !c.hasJAAS(l, config.Plain)
}

// declareUsers adds the users that a pair of variables defines for some listeners. They are stored in the cluster also
// for PLAIN, so that no broker with old variables accepts an old password.
func (c *completion) declareUsers(variables userVariables, listeners []config.Listener) error {
	var plain []string
	scram := false
	for _, l := range listeners {
		mechanisms := c.mechanisms(l)
		scram = scram || slices.Contains(mechanisms, config.ScramSHA256) || slices.Contains(mechanisms, config.ScramSHA512)
		if c.lacksPlainUsers(l) {
			plain = append(plain, l.Name)
		}
	}
	if len(plain) == 0 && !scram {
		return nil
	}
	set, err := c.readUsers(variables)
	if err != nil || len(set.Users) == 0 {
		return err
	}
	c.ListsUsers = true
	if u := set.Users[0]; !variables.list && c.hasOtherPassword(u) {
		// The cluster stores one password for a name, and both variables default to the name "user".
		module := formatModule(config.LoginModule{Class: plainModule, Options: map[string]string{"user_" + u.Name: u.Password}})
		for _, name := range plain {
			c.set.Default(settings.ListenerPrefix(name)+"plain."+jaasConfig, module, variables.passwords)
		}
		return nil
	}
	for i := range set.Users {
		if !scram {
			set.Users[i].Listeners = plain
		}
	}
	c.Users = append(c.Users, set)
	return nil
}

// hasOtherPassword reports whether an earlier set gives a user another password.
func (c *completion) hasOtherPassword(u config.DeclaredUser) bool {
	differs := func(other config.DeclaredUser) bool { return other.Name == u.Name && other.Password != u.Password }
	return slices.ContainsFunc(c.Users, func(set config.DeclaredUsers) bool { return slices.ContainsFunc(set.Users, differs) })
}

func (c *completion) readUsers(variables userVariables) (set config.DeclaredUsers, err error) {
	var lists [2][]string
	for i, variable := range []string{variables.names, variables.passwords} {
		value, err := c.takeSecret(variable)
		if err != nil {
			return set, err
		}
		lists[i] = strings.FieldsFunc(value, func(r rune) bool { return variables.list && isSeparator(r) })
	}
	names, passwords := lists[0], lists[1]
	set = config.DeclaredUsers{Source: variables.names, Complete: len(names) > 0}
	if len(names) == 0 && len(passwords) == 1 {
		names = []string{"user"} // Bitnami's default
	}
	if len(names) != len(passwords) {
		return set, fmt.Errorf("%s has %d names and %s has %d passwords: give each user a password",
			variables.names, len(names), variables.passwords, len(passwords))
	}
	for i, name := range names {
		switch first := slices.Index(names, name); {
		case first == i:
			set.Users = append(set.Users, config.DeclaredUser{Name: name, Password: passwords[i]})
		case passwords[first] != passwords[i]:
			return set, fmt.Errorf("%s lists %s twice, with different passwords", variables.names, name)
		}
	}
	return set, nil
}

func isSeparator(r rune) bool { return r == ',' || r == ';' || unicode.IsSpace(r) }
