package recordcmd

import (
	"context"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
)

// checkDelay fails unless share groups will wait for --delay, since a job that runs early cannot be taken back.
func (o *produceOptions) checkDelay(ctx context.Context, s *cli.Session) error {
	if o.delay == 0 {
		return nil
	}
	c, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	return admin.NewClient(c, s.ConnectLimit()).CheckDelay(ctx, o.topic, o.delay)
}
