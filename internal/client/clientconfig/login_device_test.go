package clientconfig

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/oauth2"
)

func TestPollingOutlastsOutages(t *testing.T) {
	response := func(status int, code string) error {
		return &oauth2.RetrieveError{Response: &http.Response{StatusCode: status}, ErrorCode: code}
	}
	pending, down := response(428, "authorization_pending"), response(503, "")
	for name, c := range map[string]struct {
		// The last response repeats.
		responses []error
		seconds   []int
		want      string
	}{
		"timeout and 503": {[]error{context.DeadlineExceeded, down, nil}, []int{5, 15, 35}, "<nil>"},
		"slow_down lasts": {[]error{response(429, "slow_down"), down, pending, nil}, []int{5, 15, 35, 55}, "<nil>"},
		"denied":          {[]error{pending, response(403, "access_denied")}, []int{5, 10}, "access_denied"},
		"lasting outage":  {[]error{down}, []int{5, 15, 35, 65}, "not available"},
		"never confirmed": {[]error{down, down, pending}, []int{5, 15, 35, 55}, "the code expired"},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			var seconds []int
			_, err := pollDevice(t.Context(), &oauth2.DeviceAuthResponse{Expiry: began.Add(70 * time.Second)}, func(context.Context) (*oauth2.Token, error) {
				seconds = append(seconds, int(time.Since(began).Seconds()))
				return new(oauth2.Token), c.responses[min(len(seconds), len(c.responses))-1]
			})
			if !slices.Equal(seconds, c.seconds) || !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%s: got polls at %v and %v, want %v and %q", name, seconds, err, c.seconds, c.want)
			}
		})
	}
}
