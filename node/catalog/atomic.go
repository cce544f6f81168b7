package catalog

import (
	"millrace/internal/base/level"
	"millrace/net/wire"
)

// Atomic applies all of its commands in order, or none. It needs feature level 7.
type Atomic struct {
	// Document, unless it is empty, is the key of a document that must still have Version.
	Document string
	Version  uint64
	// Commands must not be Atomic or Checked.
	Commands []Command
}

func (c Atomic) apply(i *Image) Result {
	if c.Document != "" && i.Document(c.Document, new(struct{})) != c.Version {
		return refuse(Conflict, "%s was changed concurrently", c.Document)
	}
	for _, command := range c.Commands {
		next, result := Apply(i, i.Index, command)
		if result.Error != wire.ErrNone {
			return result
		}
		*i = *next
	}
	return Result{}
}

func (Atomic) kind() byte { return kindAtomic }

func (c Atomic) put(w *writer) {
	w.string(c.Document)
	w.uint(c.Version)
	putList(w, c.Commands, func(w *writer, c Command) { w.string(string(Encode(c, w.at))) })
}

func getAtomic(r *reader, knows level.Level) Atomic {
	return Atomic{r.string(), r.Unsigned(), getList(r, func(r *reader) Command {
		inner := r.Sized()
		if len(inner) == 0 || inner[0] == kindAtomic || inner[0] == kindChecked {
			r.Fail()
			return nil
		}
		c, err := DecodeCommand(inner, knows)
		if err != nil {
			r.Fail()
		}
		return c
	})}
}
