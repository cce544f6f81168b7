package integration_test

import (
	"bufio"
	"io"
	"strings"
	"testing"

	"millrace/internal/server/web/webtest"
)

// TestStreamedUploadFailsAfterItsLastLine sends the rest of each body once the status 200 has arrived.
func TestStreamedUploadFailsAfterItsLastLine(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	c.Topic("t", 1)
	k := c.Admin()
	const line, object = `{"value":1}` + "\n", `{"value":{"type":"JSON","data":1}}`
	v3 := clusterPath(k) + "/topics/t/records"
	for _, want := range []struct {
		path, contentType, first, rest string
		lines                          int
		aborted                        bool
	}{
		{"/t/t", ndjson, line, line, 2, false},
		{"/t/t", ndjson, line, strings.Repeat("{}\n"+line, 5000), 10_001, true},
		{v3, "application/json", object, object, 2, false},
		{v3, "application/json", object, `{"valu":1}` + object, 3, true},
		{v3, "application/json", object, `{]` + object, 2, true},
		{v3, "application/json", `{"valu":1}`, "", 1, false},
	} {
		body, more := io.Pipe()
		go io.WriteString(more, want.first)
		response := k.Open("POST", want.path, body, "Content-Type", want.contentType)
		in := bufio.NewReader(response.Body)
		first, _ := in.ReadString('\n')
		go func() {
			io.WriteString(more, want.rest)
			more.Close()
		}()
		rest, err := io.ReadAll(in)
		response.Body.Close()
		if got := strings.Count(first+string(rest), "\n"); got != want.lines || (err != nil) != want.aborted {
			t.Errorf("%s with %.30q: got %d lines and the error %v, want %d lines, aborted: %v",
				want.path, want.rest, got, err, want.lines, want.aborted)
		}
	}
}
