package commit

import "fmt"

// Reason classifies a Pause.
type Reason string

const (
	// ForeignTable means that Millrace did not create the table. Nothing overrides it.
	ForeignTable Reason = "foreign-table"
	// OtherOwner means that another cluster writes the table. A rebuild with TakeOver ends it.
	OtherOwner Reason = "other-owner"
	// OtherTopic means that the rows are of another topic with the same name. A rebuild ends it.
	OtherTopic Reason = "other-topic"
	// PositionUnknown means that the metadata does not prove which records the table has. A rebuild ends it.
	PositionUnknown Reason = "position-unknown"
	// OutsideBucket means that the table, or a file that a commit needs, is not below the configured URL.
	OutsideBucket Reason = "outside-bucket"
)

// Pause is an error that lasts until an operator acts.
type Pause struct {
	Reason  Reason
	Message string
}

func (p *Pause) Error() string { return p.Message }

func paused(reason Reason, format string, args ...any) error {
	return &Pause{Reason: reason, Message: fmt.Sprintf(format, args...)}
}
