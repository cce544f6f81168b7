package kafkaimage

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"millrace/cmd/millrace/internal/settings"
	"millrace/internal/system/textfile"
	"millrace/node/config"
)

const (
	prefix        = "KAFKA_"
	bitnamiPrefix = "KAFKA_CFG_"
)

var (
	// scriptVariable matches the variables that the images' start scripts interpret themselves.
	scriptVariable = regexp.MustCompile(`^CLUSTER_ID$|^KAFKA_(OPTS|(KRAFT_|CFG_)?CLUSTER_ID|INITIAL_CONTROLLERS|MOUNTED_CONF_DIR|LOG4J_ROOT_LOGLEVEL|` +
		`CREATE_TOPICS(_SEPARATOR)?|SSL_(KEYSTORE|TRUSTSTORE)_FILENAME|SSL_(KEY|KEYSTORE|TRUSTSTORE)_CREDENTIALS|TLS_.+|` +
		`(CLIENT_(USERS|PASSWORDS)|(INTER_BROKER|CONTROLLER)_(USER|PASSWORD)|CERTIFICATE_PASSWORD)(_FILE)?)$`)
	// runtimeVariable matches those for the JVM, Log4j and the layout of the images.
	runtimeVariable = regexp.MustCompile(`^KAFKA_(.+_OPTS|JMX_.+|(TOOLS_)?LOG4J.*|HOME|VERSION|DEBUG|ENABLE_KRAFT|KRAFT_VERSION|` +
		`SKIP_KRAFT_STORAGE_INIT|CLIENT_LISTENER_NAME)$`)
)

// Environment has the variables of a Kafka image. The zero value has none.
type Environment struct {
	variables map[string]string
	// root is the directory that stands for / in the images' fixed paths.
	root string
	// taken are the script variables and mounted files that have had an effect.
	taken map[string]bool
}

// Read selects the variables from a list of NAME=VALUE. root is "/" outside tests.
func Read(environ []string, root string) Environment {
	e := Environment{variables: map[string]string{}, root: root, taken: map[string]bool{}}
	for _, v := range environ {
		name, value, _ := strings.Cut(v, "=")
		ours := strings.HasPrefix(name, prefix) || name == "CLUSTER_ID"
		if ours && !settings.IsServiceLink(name, value) {
			e.variables[name] = value
		}
	}
	return e
}

func (e Environment) names() []string { return slices.Sorted(maps.Keys(e.variables)) }

// configName returns the config that a variable stands for, or "" if it is not of that kind.
func configName(variable string) string {
	if scriptVariable.MatchString(variable) || runtimeVariable.MatchString(variable) {
		return ""
	}
	if rest, ok := strings.CutPrefix(variable, bitnamiPrefix); ok {
		return settings.ConfigName(rest)
	}
	return settings.ConfigName(strings.TrimPrefix(variable, prefix))
}

// Configs returns the variables that name a broker config, in rising precedence: KAFKA_CFG_ comes after KAFKA_.
func (e Environment) Configs() []settings.Setting {
	var plain, bitnami []settings.Setting
	for _, variable := range e.names() {
		one := settings.Setting{Name: configName(variable), Value: e.variables[variable], Source: variable}
		switch {
		case !config.KafkaName(one.Name):
		case strings.HasPrefix(variable, bitnamiPrefix):
			bitnami = append(bitnami, one)
		default:
			plain = append(plain, one)
		}
	}
	return append(plain, bitnami...)
}

// Check refuses the variables that need a shell.
func (e Environment) Check() error {
	for _, variable := range e.names() {
		if plain, ok := strings.CutSuffix(variable, "_COMMAND"); ok {
			return fmt.Errorf("%s: commands are not run, because there is no shell; remove it, and give the value in %s", variable, plain)
		}
	}
	return nil
}

// Misnamed returns the variables that are evidently meant as a setting, but are no broker config.
func (e Environment) Misnamed() (all []settings.Setting) {
	for _, variable := range e.names() {
		if name := configName(variable); config.CheckMisnamed(name) != nil {
			all = append(all, settings.Setting{Name: name, Value: e.variables[variable], Source: variable})
		}
	}
	return all
}

// reportUnused records the variables that are neither configs nor were taken.
func (e Environment) reportUnused(s *settings.Set) {
	for _, variable := range e.names() {
		switch {
		case e.taken[variable], config.KafkaName(configName(variable)):
		case scriptVariable.MatchString(variable):
			s.Ignore(variable, "this configuration does not need it")
		case runtimeVariable.MatchString(variable):
			s.Ignore(variable, "it configures the JVM or the scripts of Kafka's images")
		default:
			s.Ignore(variable, "it is not a broker config")
		}
	}
}

// take returns a script variable, and records that it has had an effect.
func (e Environment) take(variable string) string {
	value := strings.TrimSpace(e.variables[variable])
	if value != "" {
		e.taken[variable] = true
	}
	return value
}

// takeSecret is take for a variable whose value may instead be in the file that VARIABLE_FILE names.
func (e Environment) takeSecret(variable string) (string, error) {
	if file := e.take(variable + "_FILE"); file != "" {
		return readLine(variable+"_FILE", e.path(file))
	}
	return e.take(variable), nil
}

// readLine reads a file that a variable names, without its final line break.
func readLine(variable, file string) (string, error) {
	text, err := textfile.Load(file)
	if err != nil {
		return "", fmt.Errorf("%s: %w; mount the file, readable for user %d", variable, err, os.Getuid())
	}
	return strings.TrimRight(string(text), "\r\n"), nil
}

func (e Environment) path(name string) string {
	if !filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(e.root, name)
}

// bitnami reports whether the variables are written for Bitnami's image, whose defaults then apply.
func (e Environment) bitnami() bool {
	return slices.ContainsFunc(e.names(), func(name string) bool { return strings.HasPrefix(name, bitnamiPrefix) })
}
