package apply

import (
	"errors"
	"io/fs"
	"os"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"millrace/internal/system/textfile"
	"millrace/node/config"
)

const needsReference = "is a secret, so it must be a reference: {env: VARIABLE} or {file: PATH}"

// strayKeyHint explains a key without a value. Errors do not quote one, since it may be a secret or the part after its comma.
const strayKeyHint = "write KEY: VALUE, with a space after the colon, and quote a value that has a comma"

var (
	// inlineSecret matches a secret that a missing space or a wrong indentation has made part of other text.
	inlineSecret = regexp.MustCompile(`(?is)((?:password|secret|jaas\.config|keystore\.key)[:=])\S.*`)
	// afterName matches from the first character that the name of a field or config cannot have.
	afterName    = regexp.MustCompile(`(?s)([^A-Za-z0-9._-]).+`)
	variableName = regexp.MustCompile(`^[A-Z_][A-Z0-9_]*$`)
)

// shownKey omits what may be a value that was joined to its key.
func shownKey(key string) string { return afterName.ReplaceAllString(key, "${1}...") }

// secret reads the value that a reference names. Its errors quote nothing of an invalid reference, which may be the secret itself.
func (r *reader) secret(it *item, at *yaml.Node) {
	it.secret, it.opaque = true, true
	n := target(at)
	isReference := n.Kind == yaml.MappingNode && len(n.Content) == 2 && (n.Content[0].Value == "env" || n.Content[0].Value == "file")
	if !isReference {
		r.fail(at, "the value of %v %s", it.ID, needsReference)
		return
	}
	source := r.scalar(n.Content[1], n.Content[0].Value)
	if n.Content[0].Value == "env" {
		it.value = os.Getenv(source)
		if !variableName.MatchString(source) {
			source = "that it names"
		}
		source = "the environment variable " + source
	} else {
		path := r.referenced(source)
		source = "its file"
		text, err := textfile.ReadFile(path)
		withheld := errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)
		tolerated := withheld && r.dryRun
		if err != nil && !tolerated {
			r.fail(at, "%v: %s", it.ID, strings.Replace(err.Error(), path+":", source+":", 1))
			return
		}
		it.value = string(text)
	}
	it.value = strings.TrimRight(it.value, "\r\n")
	if it.value == "" && r.dryRun {
		it.value, it.missing = config.UnknownValue, true
	} else if it.value == "" {
		r.fail(at, "%v: %s is empty or not set", it.ID, source)
	}
	r.visit(&yaml.Node{Line: at.Line, Value: it.value})
}
