package health

import "millrace/internal/api/adminapi"

const releaseHolds = "let the workers of the named share groups finish their records, or give those up with " +
	"`millrace group delete GROUP`"

// WithHolders returns the action for a lack of space of which holds keep a part. The usual action alone would mislead.
func WithHolders(action string) string {
	return "a shorter retention frees nothing that is held back: " + releaseHolds +
		", and resume or disable the named tables; or " + action
}

// NameHolders adds the holders of a problem to its message and its action, without the names that conceal hides.
func NameHolders(p *Problem, conceal func(adminapi.Holder) adminapi.Holder) {
	if len(p.Holders) == 0 {
		return
	}
	p.Message += "; " + p.Holders.Describe(conceal)
	if !DiskHeld.Is(*p) {
		p.Action = WithHolders(p.Action)
	}
	var named adminapi.Holders
	for _, h := range p.Holders[:min(len(p.Holders), adminapi.NamedHolders)] {
		named = append(named, conceal(h))
	}
	p.Holders = named
}
