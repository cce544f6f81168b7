package core

import (
	"slices"
	"strconv"
	"time"

	"millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
)

// Encryption of the passwords in dynamic broker configs. Only the broker that a config belongs to accepts and reads its passwords, so
// brokers need not share a secret.

const reencryptInterval = 5 * time.Second

// whyUnencrypted returns the reason for which this broker cannot encrypt passwords, or "".
func (b *Broker) whyUnencrypted() string {
	if config.PasswordEncoderOf(b.Config.Properties).Secret == "" {
		return "set " + config.EncoderSecret
	}
	return ""
}

func (b *Broker) warnUnencrypted(name, why string) {
	b.Host.Log.Warn("a password in a dynamic config is stored unencrypted in the cluster metadata", "name", name, "remedy", why)
}

// EncryptPasswords returns the command with its passwords encrypted. If the broker cannot encrypt, it warns about each.
func (b *Broker) EncryptPasswords(command catalog.SetConfigs) (_ catalog.SetConfigs, err error) {
	if command.Type != catalog.ResourceBroker {
		return command, nil
	}
	encoder, why := config.PasswordEncoderOf(b.Config.Properties), b.whyUnencrypted()
	command.Changes = slices.Clone(command.Changes)
	for i := range command.Changes {
		c := &command.Changes[i]
		if c.Op != catalog.ConfigSet || !config.HoldsPassword(c.Name) {
			continue
		}
		if why != "" {
			b.warnUnencrypted(c.Name, why)
		} else if c.Value, err = encoder.Encrypt(c.Name, c.Value, b.Host.Secure); err != nil {
			return command, err
		}
	}
	return command, nil
}

// configResources are the names of the config resources whose passwords this broker encrypts: its own, and the cluster's defaults.
func (b *Broker) configResources() []string { return []string{strconv.Itoa(int(b.Config.NodeID)), ""} }

// startPasswordEncryption warns about stored passwords that stay unencrypted. With a secret, it starts the task that encrypts the others.
func (b *Broker) startPasswordEncryption() {
	image := b.Store.Catalog()
	if why := b.whyUnencrypted(); why != "" {
		for _, resource := range b.configResources() {
			for _, c := range image.Configs(catalog.ResourceBroker, resource) {
				if config.HoldsPassword(c.Name) && !config.Encrypted(c.Value) {
					b.warnUnencrypted(c.Name, why)
				}
			}
		}
	}
	if config.PasswordEncoderOf(b.Config.Properties).Secret == "" {
		return
	}
	b.encryption = tasks.NewGroup(b.Host)
	b.encryption.Go("node.password-encryption", func() {
		for more := true; more; more = b.encryption.Sleep(reencryptInterval) {
			for _, resource := range b.configResources() {
				b.reencrypt(resource)
			}
		}
	})
}

func (b *Broker) stopPasswordEncryption() {
	if b.encryption != nil {
		b.encryption.Stop()
		b.encryption.Wait()
	}
}

// reencrypt encrypts those passwords of a resource that are unencrypted or have the old secret. A value that changes meanwhile is kept.
func (b *Broker) reencrypt(resource string) {
	image := b.Store.Catalog()
	if b.whyUnencrypted() != "" {
		return
	}
	encoder := config.PasswordEncoderOf(b.Config.Properties)
	command := catalog.SetConfigs{Type: catalog.ResourceBroker, Name: resource}
	for _, c := range image.Configs(catalog.ResourceBroker, resource) {
		if !config.HoldsPassword(c.Name) {
			continue
		}
		value, current, err := encoder.Decrypt(c.Name, c.Value)
		if err != nil || current { // ListenerStores reports the values that it needs and cannot decrypt
			continue
		}
		if value, err = encoder.Encrypt(c.Name, value, b.Host.Secure); err != nil {
			b.Host.Log.Error("failed to encrypt a password", "name", c.Name, "error", err)
			return
		}
		command.Changes = append(command.Changes, catalog.ReplaceConfig(c, value))
	}
	if len(command.Changes) == 0 {
		return
	}
	if b.Store.Change(command, b.Host.Clock.Now().Add(reencryptInterval)).Error == wire.ErrNone {
		b.Host.Log.Warn("the passwords in dynamic configs are now encrypted with "+config.EncoderSecret+"; their earlier form may remain in WAL files",
			"count", len(command.Changes))
	}
}
