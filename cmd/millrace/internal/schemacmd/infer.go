package schemacmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/format/schema/jsonschema"
)

func inferCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "infer [FILE]",
		Short: "Print a JSON Schema for a sample of JSON values",
		Long: "Read JSON values from a file or standard input, and print a JSON Schema that accepts them all. It registers nothing. " +
			"Review the result: the sample may lack a property, or a fraction in a number.\n\n" +
			"With table.columns=latest, the schema gives a topic of plain JSON columns in its table.",
		Example: "  millrace consume clicks -o earliest --until-end -n 1000 > sample\n" +
			"  millrace schema infer sample > click.json\n" +
			"  millrace schema register clicks-value click.json",
		Args:        cobra.MaximumNArgs(1),
		Annotations: cli.Reads(),
		RunE: func(_ *cobra.Command, args []string) error {
			in := s.In
			if len(args) == 1 && args[0] != "-" {
				file, err := os.Open(args[0])
				if err != nil {
					return err
				}
				defer file.Close()
				in = file
			}
			var inference jsonschema.Inference
			count, err := readSample(in, &inference)
			if err != nil {
				return err
			}
			text, err := inference.Schema()
			if err != nil {
				return err
			}
			s.Note("inferred from %s", human.Count(count, "value"))
			for _, note := range inference.Notes() {
				s.Note("%s", note)
			}
			_, err = fmt.Fprintf(s.Out, "%s\n", text)
			return err
		},
	}
}

func readSample(in io.Reader, inference *jsonschema.Inference) (count int, _ error) {
	for values := json.NewDecoder(in); ; count++ {
		var value json.RawMessage
		err := values.Decode(&value)
		if errors.Is(err, io.EOF) {
			return count, nil
		}
		if err == nil {
			err = inference.Add(value)
		}
		if err != nil {
			return count, fmt.Errorf("read value %d of the sample as JSON: %w", count+1, err)
		}
	}
}
