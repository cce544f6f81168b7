package apply

import "millrace/internal/base/human"

var signs = map[string]string{Create: "+", Update: "~", Delete: "-"}

// Line returns the change as a line of the diff.
func (ch *Change) Line() string {
	line := signs[ch.Action] + " " + ch.Subject()
	switch {
	case ch.From != "" && ch.Action == Update:
		line += ": " + ch.From + " -> " + ch.To
	case ch.From+ch.To != "":
		line += ": " + ch.From + ch.To
	}
	if ch.Note != "" {
		line += " (" + ch.Note + ")"
	}
	return human.OneLine(line)
}
