package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Sources gives config providers access to their values. The caller supplies it, because this package does no
// I/O.
type Sources struct {
	ReadFile  func(name string) ([]byte, error)
	LookupEnv func(name string) (string, bool)
}

// The classes of Kafka's config providers, which are built in.
const (
	fileProvider      = "org.apache.kafka.common.config.provider.FileConfigProvider"
	directoryProvider = "org.apache.kafka.common.config.provider.DirectoryConfigProvider"
	envProvider       = "org.apache.kafka.common.config.provider.EnvVarConfigProvider"
)

const providersConfig = "config.providers"

// reference matches ${PROVIDER:KEY} and ${PROVIDER:PATH:KEY}.
var reference = regexp.MustCompile(`\$\{([^}]*?):(?:([^}]*?):)?([^}]*?)\}`)

// HasReference reports whether a value contains something that looks like a config provider reference.
func HasReference(value string) bool { return reference.MatchString(value) }

// Resolved holds properties whose config provider references have been replaced with their values.
type Resolved struct {
	// Properties omits the providers' own settings, so that a value is never resolved twice.
	Properties map[string]string
	Secrets    Secrets
	// Unused is the error from resolving a reference in a setting that has no effect. It prevents only a
	// first start.
	Unused error
}

// ResolveProviders replaces each reference to one of config.providers. An unresolvable reference is an error;
// Kafka keeps its text instead, which yields a guessable password. Settings of Kafka plugins, which Millrace
// does not read, are left unchanged.
func ResolveProviders(properties map[string]string, from Sources) (Resolved, error) {
	r := Resolved{Properties: maps.Clone(properties)}
	var failed, unknown []string
	causes := map[string]error{}
	for _, name := range sortedNames(properties) {
		if name == providersConfig || strings.HasPrefix(name, providersConfig+".") {
			delete(r.Properties, name)
			continue
		}
		if BrokerKey(name) == nil {
			unknown = append(unknown, name)
		}
		if !KafkaName(name) {
			continue
		}
		if causes[name] = r.resolve(name, properties, from); causes[name] != nil {
			failed = append(failed, name)
		}
	}
	for _, name := range failed {
		if name == "log.dir" || !slices.Contains(Unheard(r.Properties, unknown), name) {
			return Resolved{}, causes[name]
		}
		r.Unused = cmp.Or(r.Unused, causes[name])
	}
	return r, nil
}

// resolve replaces the references in one property. A reference to a provider that is not listed is plain text, as in Kafka.
func (r *Resolved) resolve(name string, properties map[string]string, from Sources) (failed error) {
	k := BrokerKey(name)
	resolved := reference.ReplaceAllStringFunc(properties[name], func(text string) string {
		parts := reference.FindStringSubmatch(text)
		if failed != nil || !slices.Contains(split(properties[providersConfig]), parts[1]) {
			return text
		}
		value, err := provide(properties, parts[1], parts[2], parts[3], from)
		if err != nil {
			failed = fmt.Errorf("%s: %q: %w", name, text, err)
		}
		if k == nil || k.Sensitive() {
			r.Secrets = append(r.Secrets, strings.TrimSpace(value))
		}
		return value
	})
	if failed != nil || resolved == properties[name] {
		return failed
	}
	if k != nil {
		var invalid *Invalid
		if _, err := k.Canonical(resolved); errors.As(err, &invalid) { // whose text would quote the value
			return fmt.Errorf("%s: the value from its config provider is invalid: %s", name, invalid.Why)
		}
	}
	r.Properties[name] = resolved
	return nil
}

// provide asks one provider for a value.
func provide(properties map[string]string, provider, location, key string, from Sources) (string, error) {
	prefix := providersConfig + "." + provider
	class, restriction := strings.TrimSpace(properties[prefix+".class"]), prefix+".param.allowed.paths"
	switch class {
	case fileProvider, directoryProvider:
	case envProvider:
		restriction = prefix + ".param.allowlist.pattern"
	default:
		return "", fmt.Errorf("%s.class=%s: Java classes are not supported; the built-in config providers are %s, %s and %s", prefix, class, fileProvider, directoryProvider, envProvider)
	}
	allowed, restricted := properties[restriction]
	if class == envProvider {
		if !restricted {
			allowed = ".*"
		}
		return provideVariable(location, key, strings.TrimSpace(allowed), restriction, from)
	}
	file := location
	if class == directoryProvider {
		if strings.ContainsAny(key, `/\`) {
			return "", errors.New("the key must name a file directly in the directory")
		}
		file += "/" + key
	}
	switch {
	case location == "":
		return "", errors.New("missing path: write ${PROVIDER:PATH:KEY}")
	case restricted && !slices.ContainsFunc(split(allowed), func(dir string) bool { return within(file, dir) }):
		return "", fmt.Errorf("the path is outside of %s", restriction)
	}
	text, err := from.ReadFile(file)
	if err != nil || class == directoryProvider {
		return string(text), err
	}
	values, err := ParseProperties(text)
	if err != nil {
		return "", err
	}
	value, ok := values[key]
	if !ok {
		return "", errors.New("key not found in the file")
	}
	return value, nil
}

func provideVariable(location, name, pattern, restriction string, from Sources) (string, error) {
	allowed, err := regexp.Compile(`^(?:` + pattern + `)$`)
	switch {
	case err != nil:
		return "", fmt.Errorf("%s: %w", restriction, err)
	case location != "":
		return "", errors.New("a reference to an environment variable takes no path: write ${PROVIDER:NAME}")
	case !allowed.MatchString(name):
		return "", fmt.Errorf("the name does not match %s", restriction)
	}
	value, ok := from.LookupEnv(name)
	if !ok {
		return "", errors.New("the environment variable is not set")
	}
	return value, nil
}

// within reports whether a file is dir itself or lies below it, judged by the names.
func within(file, dir string) bool {
	clean := func(name string) string {
		return strings.TrimSuffix(path.Clean(strings.ReplaceAll(name, `\`, "/")), "/") + "/"
	}
	return strings.HasPrefix(clean(file), clean(dir))
}

// Secrets are values that config providers supplied for configs that may hold a password.
type Secrets []string

// shortestSecret is the length below which a value is not hidden: it would be found in every sentence.
const shortestSecret = 4

// Hide returns err with the secrets redacted from its text.
func (s Secrets) Hide(err error) error {
	if err == nil {
		return nil
	}
	text := err.Error()
	for _, secret := range s {
		if len(secret) >= shortestSecret {
			text = strings.ReplaceAll(text, secret, "[hidden]")
		}
	}
	if text == err.Error() {
		return err
	}
	return &redacted{text, err}
}

// redacted matches what its cause matches, and does not hand the cause out.
type redacted struct {
	text  string
	cause error
}

func (r *redacted) Error() string        { return r.text }
func (r *redacted) Is(target error) bool { return errors.Is(r.cause, target) }
