package config

import (
	"cmp"
	"slices"
	"strings"
)

// sortKeys makes one sorted table of several.
func sortKeys(tables ...[]Key) []Key {
	all := slices.Concat(tables...)
	slices.SortFunc(all, func(a, b Key) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

const perListener = " For one listener: listener.name.NAME. before the name of the config."

const perListenerDynamic = perListener + " Under that name it can be changed on a running broker."

// tlsKeys are about the encryption of client connections.
var tlsKeys = []Key{
	{Name: "listener.security.protocol.map", Kind: String, Default: "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL", Fixed: true,
		Doc: "Which protocol the listeners speak, as a list of NAME:PROTOCOL."},
	{Name: "ssl.allow.dn.changes", Kind: Boolean, Default: "false", Fixed: true,
		Doc: "Whether a dynamic change of a listener's key store may change the certificate's subject." + perListener},
	{Name: "ssl.allow.san.changes", Kind: Boolean, Default: "false", Fixed: true,
		Doc: "Whether a dynamic change of a listener's key store may remove subject alternative names of the certificate." + perListener},
	{Name: "ssl.cipher.suites", Kind: List, Default: "", Fixed: true,
		Doc: "The cipher suites that are allowed; empty: a safe choice. Those of TLS 1.3 are allowed all or none." + perListener},
	{Name: "ssl.client.auth", Kind: String, Default: "none", Fixed: true, check: oneOf("none", "requested", "required"),
		Doc: "Whether clients are asked for a certificate. The general name does not reach SASL_SSL listeners." + perListener},
	{Name: "ssl.enabled.protocols", Kind: List, Default: "TLSv1.2,TLSv1.3", Fixed: true, check: tlsVersions,
		Doc: "The versions of TLS that are spoken. TLSv1 and TLSv1.1 may be listed too, and stay disabled as in current Java." + perListener},
	{Name: "ssl.key.password", Kind: Password, Null: true, Fixed: true, Doc: "What opens the key, if that has a password of its own." + perListenerDynamic},
	{Name: "ssl.keystore.certificate.chain", Kind: Password, Null: true, Fixed: true, Doc: "The broker's certificate and those that signed it, as PEM in the value itself." + perListenerDynamic},
	{Name: "ssl.keystore.key", Kind: Password, Null: true, Fixed: true, Doc: "The key of ssl.keystore.certificate.chain, as PEM in the value itself." + perListenerDynamic},
	{Name: "ssl.keystore.location", Kind: String, Null: true, Fixed: true,
		Doc: "The file with the broker's key and certificates: PEM, PKCS12 or JKS. A changed file is taken over within ten seconds." + perListenerDynamic},
	{Name: "ssl.keystore.password", Kind: Password, Null: true, Fixed: true, Doc: "What opens ssl.keystore.location, if it is PKCS12 or JKS." + perListenerDynamic},
	{Name: "ssl.keystore.type", Kind: String, Default: "JKS", Fixed: true, Doc: "The kind of ssl.keystore.location. It is seen from the content, which this must not contradict when it is set; JKS and PKCS12 stand for each other." + perListenerDynamic},
	{Name: "ssl.principal.mapping.rules", Kind: String, Default: "DEFAULT", Fixed: true, check: mappingRules,
		Doc: "How the name in a client's certificate becomes the user's: RULE:PATTERN/REPLACEMENT/ with L or U for lower or upper case, or DEFAULT, which keeps it." + perListener},
	{Name: "ssl.truststore.certificates", Kind: Password, Null: true, Fixed: true, Doc: "The authorities of clients' certificates, as PEM in the value itself." + perListenerDynamic},
	{Name: "ssl.truststore.location", Kind: String, Null: true, Fixed: true, Doc: "The file with the authorities of clients' certificates: PEM, PKCS12 or JKS." + perListenerDynamic},
	{Name: "ssl.truststore.password", Kind: Password, Null: true, Fixed: true, Doc: "What opens ssl.truststore.location, if it is PKCS12 or JKS." + perListenerDynamic},
	{Name: "ssl.truststore.type", Kind: String, Default: "JKS", Fixed: true, Doc: "The kind of ssl.truststore.location, like ssl.keystore.type." + perListenerDynamic},
}

// ObsoleteTLS reports whether a version is one that Java accepts in ssl.enabled.protocols and never negotiates.
func ObsoleteTLS(version string) bool { return version == "TLSv1" || version == "TLSv1.1" }

func tlsVersions(k *Key, value string) (string, string) {
	if current := slices.DeleteFunc(split(value), ObsoleteTLS); len(current) > 0 {
		value = strings.Join(current, ",")
	}
	return oneOf("TLSv1.2", "TLSv1.3")(k, value)
}

func mappingRules(_ *Key, value string) (string, string) {
	if _, err := ParseMapping(value); err != nil {
		return value, err.Error()
	}
	return "", ""
}
