package cli

import (
	"fmt"
	"io"

	"millrace/internal/base/human"
)

// Printf is fmt.Fprintf for arguments that other people may have chosen: only the format can break lines and columns.
func Printf(w io.Writer, format string, args ...any) (int, error) {
	for i, arg := range args {
		switch v := arg.(type) {
		case string:
			args[i] = human.OneLine(v)
		case error:
			args[i] = human.OneLine(v.Error())
		}
	}
	return fmt.Fprintf(w, format, args...)
}

// textWriter escapes what is written to it, except line breaks and tabs. Each write must end at a character boundary.
type textWriter struct{ raw io.Writer }

func (w textWriter) Write(p []byte) (int, error) {
	if _, err := io.WriteString(w.raw, human.Escape(string(p), "\n\t")); err != nil {
		return 0, err
	}
	return len(p), nil
}

// escaped returns the streams with both outputs behind a textWriter.
func (st Streams) escaped() Streams {
	return Streams{In: st.In, Out: textWriter{st.Out}, Err: textWriter{st.Err}}
}

// Unescaped returns the stream behind a textWriter, for record payloads and for the command's own control sequences.
func Unescaped(w io.Writer) io.Writer {
	if text, ok := w.(textWriter); ok {
		return text.raw
	}
	return w
}
