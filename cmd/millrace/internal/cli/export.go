package cli

import (
	"encoding/json"
	"fmt"

	"millrace/internal/system/textfile"
)

// Export writes v to standard output as indented JSON, for a file that people edit and compare.
func (s *Session) Export(v any) error {
	if s.JSON {
		return s.PrintJSON(v)
	}
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("writing JSON: %w", err)
	}
	_, err = fmt.Fprintf(s.Out, "%s\n", text)
	return err
}

// ParseImport parses the text file that an import command names, or standard input for "-".
func ParseImport[T any](s *Session, name string, parse func([]byte) (T, error)) (parsed T, err error) {
	text, err := textfile.ReadInput(name, s.In)
	if err == nil {
		if parsed, err = parse(text); err != nil {
			err = fmt.Errorf("%s: %w", textfile.InputName(name), err)
		}
	}
	if err != nil {
		return parsed, &Failure{Exit: ExitUsage, Message: err.Error(), Hint: "nothing was changed; the export command shows the format"}
	}
	return parsed, nil
}
