package health

import (
	"fmt"
	"strconv"
	"strings"

	"millrace/internal/base/human"
)

// OfWaitingReplica returns the problem of partitions whose replica on a broker may lack its last writes, and waits for
// the replicas on other brokers.
func OfWaitingReplica(broker int32, awaited []int32) Problem {
	message := fmt.Sprintf("no leader, since broker %d waits for %s", broker, human.Brokers(awaited))
	p := Offline.Because(OnBroker(broker), message, droppedWrite([]int32{broker}, awaited, "records"))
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
	p.Action = fmt.Sprintf("start or reconnect %s; if a disk is lost for good, stop the other voters, and accept "+
		"the loss with `millrace recover controllers --data DIRECTORY` on one of them "+
		"(docs/recovering.md#a-torn-or-corrupt-last-write)", human.Brokers(awaited))
	return p
}

func droppedWrite(dropped, awaited []int32, what string) string {
	return fmt.Sprintf("%s dropped a torn or corrupt write when starting, so %s may have the only copy of "+
		"acknowledged %s", human.Brokers(dropped), human.Brokers(awaited), what)
}
