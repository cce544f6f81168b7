package recopy

import (
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
)

// Options are those of RestoreLost and CopyBack.
type Options struct {
	Selects func(topic string) bool
	// Groups, if not nil, selects the groups that CopyBack returns in the topics that are still mirrors. Selects then
	// concerns only the topics that have failed over.
	Groups func(id string) bool
	// GroupNames are the items of the list behind Groups. CopyBack fails unless each of them selects a group.
	GroupNames []string
	DryRun     bool
	// Accept is the Code of a dry run that has Risks.
	Accept string
	// DeleteKeys or KeepKeys is the KeysCode of a dry run of CopyBack that has MissingKeys.
	DeleteKeys, KeepKeys string
	// Warn, if not nil, gets each of the Warnings before anything is produced.
	Warn func(text string)
}

// Report is what RestoreLost, RestoreCopies or CopyBack has done, or in a dry run would do.
type Report struct {
	DryRun     bool           `json:"dryRun,omitempty"`
	Partitions []Range        `json:"partitions"`
	Groups     []MovedGroup   `json:"groups,omitempty"`
	Schemas    []MergedSchema `json:"schemas,omitempty"`
	// LeftOut names what the operation does not cover. Problems name what needs the operator's attention afterwards.
	LeftOut  []string `json:"leftOut,omitempty"`
	Problems []string `json:"problems,omitempty"`
	// Warnings name what may happen to the records afterwards. They do not prevent the operation.
	Warnings []string `json:"warnings,omitempty"`
	// Risks are the reasons for which the operation is refused unless it is given Code.
	Risks []string `json:"risks,omitempty"`
	Code  string   `json:"code,omitempty"`
	// KeysCode identifies the MissingKeys of all partitions. CopyBack needs it to delete or to keep them.
	KeysCode string `json:"keysCode,omitempty"`
}

// Range is a range of a partition whose committed records were produced again.
type Range struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Start     int64  `json:"startOffset"`
	End       int64  `json:"endOffset"`
	// Records were produced by this run. Undecided are those of transactions without a marker, which were left out.
	Records   int64 `json:"records"`
	Undecided int64 `json:"undecided"`
	// Present counts the records that the destination already had.
	Present int64 `json:"present,omitempty"`
	// Superseded counts the records that were left out, because the compacted destination has a newer one of their key.
	Superseded int64 `json:"superseded,omitempty"`
	// ReplacedKeys counts the keys whose values from after the histories diverged the copies replace.
	ReplacedKeys int64 `json:"replacedKeys,omitempty"`
	// Late counts the records that other producers have written to the source since the failover, and that are not here.
	Late int64 `json:"late,omitempty"`
	// Missing counts the keys of a compacted topic that have a value at the source, and no record here. MissingKeys
	// lists them in a dry run, up to a limit. Tombstones counts those that this run has deleted at the source.
	Missing     int64        `json:"missing,omitempty"`
	MissingKeys []MissingKey `json:"missingKeys,omitempty"`
	Tombstones  int64        `json:"tombstones,omitempty"`
	// Copy is the id of the set-aside copy that has the range, and Unreadable are the offsets that it has lost.
	Copy       string             `json:"copy,omitempty"`
	Unreadable []adminapi.Offsets `json:"unreadable,omitempty"`
}

// MissingKey is a key that may have been deleted here, and whose tombstone CopyBack cannot copy.
type MissingKey struct {
	Key []byte `json:"key"`
	// Offset is that of its value at the source.
	Offset int64 `json:"offset"`
	// Expired means that the offset is below the log start here, so retention may have removed the key. Late means that
	// the value is a late write, which may never have been restored here.
	Expired bool `json:"expired,omitempty"`
	Late    bool `json:"late,omitempty"`
}

// MovedGroup is a consumer group's position in a partition.
type MovedGroup struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Here is its offset in this cluster. Former is that at the source, or -1.
	Here   int64 `json:"here"`
	Former int64 `json:"former"`
	// Moved is its new offset at the source. In a dry run it is -1 if that depends on the offsets of the copies.
	Moved int64 `json:"moved"`
	// Repeats counts the records that it has processed and gets again, because it must not skip a late write.
	Repeats int64 `json:"repeats,omitempty"`
}

// MergedSchema is a version that the destination's registry has got, with its id.
type MergedSchema struct {
	Subject string `json:"subject"`
	ID      int32  `json:"id"`
	Version int32  `json:"version"`
	// FormerVersion differs from Version if the destination has given that number to another schema.
	FormerVersion int32 `json:"formerVersion"`
	SoftDeleted   bool  `json:"softDeleted,omitempty"`
}

func addOnce(list *[]string, format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(*list, text) {
		*list = append(*list, text)
	}
}

// approve sets Code, and refuses an operation whose risks the operator has not accepted with it.
func (r *Report) approve(o Options) error { return r.approveWith("--accept-unknown-history", o) }

// approveWith is approve for a command that takes the code in another flag.
func (r *Report) approveWith(flag string, o Options) (err error) {
	r.DryRun = o.DryRun
	if o.Warn != nil {
		for _, text := range r.Warnings {
			o.Warn(text)
		}
	}
	r.Code, err = admin.RequireConsent(r.Risks, flag, o.Accept, o.DryRun)
	return err
}

func refusef(hint, format string, args ...any) error {
	return &admin.Error{Kind: admin.Rejected, Message: fmt.Sprintf(format, args...), Hint: hint}
}
