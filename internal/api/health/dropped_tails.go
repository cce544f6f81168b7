package health

import (
	"fmt"
	"strconv"
	"strings"

	"millrace/internal/base/human"
)

// OfWaitingReplica returns the problem of partitions whose replica on a broker may lack its last writes, and waits for
// the replicas on other brokers. running are those of them that are known to run: no loss is proposed before they join.
func OfWaitingReplica(broker int32, awaited, running []int32) Problem {
	message := fmt.Sprintf("no leader, since broker %d waits for %s", broker, human.Brokers(awaited))
	p := Offline.Because(OnBroker(broker), message, droppedWrite([]int32{broker}, awaited, "records"))
	if len(running) > 0 {
		p.Action = fmt.Sprintf("wait for %s, running but not yet taking part, and start any other that is named; "+
			"accept no loss before that", human.Brokers(running))
		return p
	}
	var ids []string
	for _, id := range awaited {
		ids = append(ids, strconv.Itoa(int(id)))
	}
	p.Action = fmt.Sprintf("start or reconnect %s; if a disk is lost for good, preview the loss with "+
		"`millrace recover partitions --lost %s --dry-run`, and accept it without --dry-run",
		human.Brokers(awaited), strings.Join(ids, ","))
	return p
}

// OfWaitingQuorum is OfWaitingReplica for the controller quorum, of which the voters in dropped may lack writes.
func OfWaitingQuorum(dropped, awaited []int32) Problem {
	message := "the controller quorum waits for " + human.Brokers(awaited)
	p := MetadataQuorum.Because(Subject{}, message, droppedWrite(dropped, awaited, "metadata changes"))
	p.Action = fmt.Sprintf("start or reconnect %s; if a disk is lost for good, stop the other voters, run "+
		"`millrace recover controllers --data DIRECTORY --dry-run` on each, and accept the loss without --dry-run on "+
		"the one with the newest metadata: the highest term, then the highest entry, then one that dropped no write "+
		"(docs/recovering.md#a-torn-or-corrupt-last-write)", human.Brokers(awaited))
	return p
}

func droppedWrite(dropped, awaited []int32, what string) string {
	return fmt.Sprintf("%s dropped a torn or corrupt write when starting, so %s may have the only copy of "+
		"acknowledged %s", human.Brokers(dropped), human.Brokers(awaited), what)
}
