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

const perListener = " To set it per listener, prefix it with listener.name.NAME and a dot."

const perListenerDynamic = perListener + " With that prefix it can be changed at runtime."

// tlsKeys are about the encryption of client connections.
var tlsKeys = []Key{
	{Name: "listener.security.protocol.map", Kind: String, Removes: Never, Default: "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL", Fixed: true,
		Doc: "Security protocol of each listener, as a list of NAME:PROTOCOL."},
	{Name: "ssl.allow.dn.changes", Kind: Boolean, Removes: Never, Default: "false", Fixed: true,
		Doc: "Whether a dynamic update of a listener's key store can change the certificate's subject (DN)." + perListener},
	{Name: "ssl.allow.san.changes", Kind: Boolean, Removes: Never, Default: "false", Fixed: true,
		Doc: "Whether a dynamic update of a listener's key store can remove subject alternative names (SANs) from the certificate." + perListener},
	{Name: "ssl.cipher.suites", Kind: List, Removes: Never, Default: "", Fixed: true,
		Doc: "Allowed cipher suites; empty selects secure defaults. TLS 1.3 suites are enabled all together or not at all." + perListener},
	{Name: "ssl.client.auth", Kind: String, Removes: Never, Default: "none", Fixed: true, check: oneOf("none", "requested", "required"),
		Doc: "Whether clients must or may present a certificate (mutual TLS, mTLS). Without a listener prefix it does not apply to SASL_SSL listeners." + perListener},
	{Name: "ssl.enabled.protocols", Kind: List, Removes: Never, Default: "TLSv1.2,TLSv1.3", Fixed: true, check: tlsVersions,
		Doc: "Enabled TLS versions. TLSv1 and TLSv1.1 can be listed but stay disabled, as in current Java." + perListener},
	{Name: "ssl.key.password", Kind: Password, Removes: Never, Null: true, Fixed: true, Doc: "Password of the private key, if it has its own." + perListenerDynamic},
	{Name: "ssl.keystore.certificate.chain", Kind: Password, Removes: Never, Null: true, Fixed: true, Doc: "The broker's certificate chain, as inline PEM." + perListenerDynamic},
	{Name: "ssl.keystore.key", Kind: Password, Removes: Never, Null: true, Fixed: true, Doc: "Private key for ssl.keystore.certificate.chain, as inline PEM." + perListenerDynamic},
	{Name: "ssl.keystore.location", Kind: String, Removes: Never, Null: true, Fixed: true,
		Doc: "Key store file (PEM, PKCS12 or JKS) with the broker's private key and certificate chain. A changed file is reloaded within ten seconds." + perListenerDynamic},
	{Name: "ssl.keystore.password", Kind: Password, Removes: Never, Null: true, Fixed: true, Doc: "Password of a PKCS12 or JKS key store." + perListenerDynamic},
	{Name: "ssl.keystore.type", Kind: String, Removes: Never, Default: "JKS", Fixed: true, Doc: "Format of the key store. It is detected from the content, and must match if set; JKS and PKCS12 are interchangeable." + perListenerDynamic},
	{Name: "ssl.principal.mapping.rules", Kind: String, Removes: Never, Default: "DEFAULT", Fixed: true, check: mappingRules,
		Doc: "Rules that map the distinguished name of a client certificate to a principal name: RULE:PATTERN/REPLACEMENT/ with an optional L or U for lower or upper case, or DEFAULT, which keeps the name." + perListener},
	{Name: "ssl.truststore.certificates", Kind: Password, Removes: Never, Null: true, Fixed: true, Doc: "CA certificates that verify client certificates, as inline PEM." + perListenerDynamic},
	{Name: "ssl.truststore.location", Kind: String, Removes: Never, Null: true, Fixed: true, Doc: "Trust store file (PEM, PKCS12 or JKS) with the CA certificates that verify client certificates." + perListenerDynamic},
	{Name: "ssl.truststore.password", Kind: Password, Removes: Never, Null: true, Fixed: true, Doc: "Password of a PKCS12 or JKS trust store." + perListenerDynamic},
	{Name: "ssl.truststore.type", Kind: String, Removes: Never, Default: "JKS", Fixed: true, Doc: "Format of the trust store; see ssl.keystore.type." + perListenerDynamic},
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
