package server

import "millrace/node/host"

// Share is what one answer has taken of the budget of answers. It belongs to the connection's write task.
//
// A Finisher reserves memory for what it is about to read. When the answer is sent, the server keeps as much as the answer
// holds in memory, and gives back the rest. The nil Share is that of a request without a connection: it has no bound.
type Share struct {
	budget *Budget
	taken  int64
}

// Reserve takes up to n bytes without waiting, and returns how many: what is left. Whoever gets none asks again later.
func (s *Share) Reserve(n int64) int64 {
	if s == nil {
		return n
	}
	n = s.budget.reserve(n)
	s.taken += n
	return n
}

// Give gives back what was reserved and is not needed.
func (s *Share) Give(n int64) {
	if s != nil && n != 0 {
		s.budget.give(n)
		s.taken -= n
	}
}

// wait takes n bytes as soon as the budget is not used up, unless giveUp says so before.
func (s *Share) wait(n int64, giveUp func() bool) {
	if s.budget.take(n, giveUp) {
		s.taken = n
	}
}

// settle makes it n bytes.
func (s *Share) settle(n int64) { s.Give(s.taken - n) }

// InMemory is how many bytes of the parts are in memory. Those in files hold none.
func InMemory(parts []host.Part) int64 {
	var n int64
	for _, p := range parts {
		n += int64(len(p.Bytes))
	}
	return n
}
