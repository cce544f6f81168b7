package shard

// Acquaint tells the catalog's shard of replicas that came while this one was away, and of which its log does not tell yet. One of them may
// lead. They count for nothing else.
func (s *Shard) Acquaint(all []Member) { s.inbox.Post(acquaint(all)) }

type acquaint []Member

func (a acquaint) happen(r *replica) {
	r.others.told = nil
	for _, m := range a {
		if m.Replica != r.o.Replica {
			r.others.told = append(r.others.told, &member{Member: m, contactTick: r.ticks})
		}
	}
}

// hears finds another replica by its number, also one that is not a member as far as the log says.
func (k *others) hears(replica uint64) *member {
	if m := k.find(replica); m != nil {
		return m
	}
	for _, m := range k.told {
		if m.Replica == replica {
			return m
		}
	}
	return nil
}

// node is where a replica lives, -1 when nobody has told.
func (k *others) node(replica uint64) int32 {
	if m := k.hears(replica); m != nil {
		return m.Node
	}
	return nodeOf(k.members, replica)
}
