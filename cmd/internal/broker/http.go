package broker

import (
	"context"
	"fmt"
	"net/http"
	"time"
)

// WaitURL waits up to a minute until a GET of the URL succeeds. It fails if the process ends before.
func (b *Broker) WaitURL(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	for ctx.Err() == nil && !b.Ended() {
		if response, err := http.DefaultClient.Do(request); err == nil {
			response.Body.Close()
			if response.StatusCode == http.StatusOK {
				return nil
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
	return fmt.Errorf("%s does not serve %s; its log ends with:\n%s", b.Name, url, b.LogTail())
}
