package admin

import (
	"context"
	"fmt"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// LacksQueue asks a broker whether a worker would begin a topic at its end, without anybody having chosen that. A
// broker that cannot tell, such as Kafka, gives false.
func (k Client) LacksQueue(ctx context.Context, broker int32, group, topic string) (bool, error) {
	request := &adminapi.QueueFindRequest{Group: []byte(group), Topic: topic}
	found, err := adminapi.CallQueueFind.Invoke(k.transport(ctx, broker), request)
	switch {
	case adminapi.IsUnknown(err):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("looking up the queue in topic %s: %w", topic, callError(err))
	}
	return found.Missing, nil
}

// NoQueue returns the refusal of a worker for which LacksQueue is true.
func NoQueue(group, topic string) *Error {
	return &Error{Kind: NotFound,
		Message: fmt.Sprintf("share group %s has no queue in topic %s, and would skip the jobs that are waiting",
			human.OneLine(group), topic),
		Hint: fmt.Sprintf("run `millrace queue create %s %s`, or set the group's %s",
			human.ShellArgument(group, "GROUP"), topic, QueueStartConfig)}
}
