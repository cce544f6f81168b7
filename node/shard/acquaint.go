package shard

// Acquaint tells the catalog's shard of replicas that came while this one was away, and of which its log does not tell yet. One of them may
// lead. They count for nothing else.
func (s *Shard) Acquaint(all []Member) { s.inbox.Post(acquaint(all)) }

type acquaint []Member

func (a acquaint) handle(r *replica) {
	r.others.discovered = nil
	for _, m := range a {
		if m.Replica != r.o.Replica {
			r.others.discovered = append(r.others.discovered, &member{Member: m, contactTick: r.ticks})
		}
	}
}

// lookup finds another replica by its number, also one that is not a member as far as the log says.
func (k *others) lookup(replica uint64) *member {
	if m := k.find(replica); m != nil {
		return m
	}
	for _, m := range k.discovered {
		if m.Replica == replica {
			return m
		}
	}
	return nil
}

// node is where a replica lives, -1 when nobody has told.
func (k *others) node(replica uint64) int32 {
	if m := k.lookup(replica); m != nil {
		return m.Node
	}
	return nodeOf(k.members, replica)
}
