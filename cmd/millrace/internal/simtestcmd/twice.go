package simtestcmd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"

	"millrace/internal/testkit/wasmtest"
)

// secondEnvironment makes the second process of --twice collect garbage at other times.
var secondEnvironment = []string{"GOGC=40"}

// secondSetup is the first message to the second process. Each later one is a secondRequest, and has a secondResponse.
type secondSetup struct {
	Cache   wasmtest.Cache
	Package wasmtest.Package
	File    string
	GuestID string
}

type secondRequest struct {
	ID   int
	Case wasmtest.Case
}

type secondResponse struct {
	ID     int
	Result wasmtest.Result
	Error  string
}

// secondProcess runs the cases of one package again.
type secondProcess struct {
	process *exec.Cmd
	// ended is closed when the process's output has ended. Then messages has its standard error.
	ended    chan struct{}
	messages bytes.Buffer

	// sending guards requests. It is not mu, which the reader of responses needs while a request waits.
	sending  sync.Mutex
	requests *json.Encoder

	mu      sync.Mutex
	lastID  int
	waiting map[int]chan secondResponse
}

func startSecondProcess(ctx context.Context, cache wasmtest.Cache, s suite) (*secondProcess, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	c := exec.CommandContext(ctx, self, "sim", "test", "--worker")
	p := &secondProcess{process: c, ended: make(chan struct{}), waiting: map[int]chan secondResponse{}}
	c.Env, c.Stderr = append(os.Environ(), secondEnvironment...), &p.messages
	in, err := c.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := c.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := c.Start(); err != nil {
		return nil, err
	}
	p.requests = json.NewEncoder(in)
	go p.receive(out)
	p.send(secondSetup{cache, s.guest.Package, s.file, s.guest.ID})
	return p, nil
}

// send ignores errors: they mean that the process has ended, which receive reports.
func (p *secondProcess) send(message any) {
	p.sending.Lock()
	defer p.sending.Unlock()
	_ = p.requests.Encode(message)
}

func (p *secondProcess) receive(out io.Reader) {
	defer close(p.ended)
	for responses := json.NewDecoder(out); ; {
		var r secondResponse
		if responses.Decode(&r) != nil {
			break
		}
		p.mu.Lock()
		p.waiting[r.ID] <- r
		delete(p.waiting, r.ID)
		p.mu.Unlock()
	}
	_ = p.process.Process.Kill()
	_ = p.process.Wait() // its messages say more than its status
}

func (p *secondProcess) stop() {
	_ = p.process.Process.Kill()
	<-p.ended
}

func (p *secondProcess) run(ctx context.Context, test wasmtest.Case) (wasmtest.Result, error) {
	response := make(chan secondResponse, 1)
	p.mu.Lock()
	p.lastID++
	id := p.lastID
	p.waiting[id] = response
	p.mu.Unlock()
	p.send(secondRequest{id, test})
	select {
	case r := <-response:
		if r.Error != "" {
			return r.Result, fmt.Errorf("the second process of --twice: %s", r.Error)
		}
		return r.Result, nil
	case <-p.ended:
		ended := fmt.Errorf("the second process of --twice has ended: %s", strings.TrimSpace(p.messages.String()))
		return wasmtest.Result{}, errors.Join(ctx.Err(), ended)
	case <-ctx.Done():
		return wasmtest.Result{}, ctx.Err()
	}
}

// comparedWith returns a function that runs a case by first and then by this process, and fails it if the two differ.
func (p *secondProcess) comparedWith(first runFunc) runFunc {
	return func(ctx context.Context, test wasmtest.Case) (wasmtest.Result, error) {
		a, err := first(ctx, test)
		if err != nil {
			return a, err
		}
		b, err := p.run(ctx, test)
		if what := difference(a, b); err == nil && what != "" {
			a.Status, a.Cause = wasmtest.Failed, wasmtest.Difference
			a.Diagnosis = strings.TrimSpace(a.Diagnosis + "\n" + what)
		}
		return a, err
	}
}

// difference describes where two results first differ, or returns "".
func difference(a, b wasmtest.Result) string {
	const intro = "two processes differ (has a file of the module changed meanwhile?)"
	lines := func(r wasmtest.Result) []string {
		return append(strings.Split(string(r.Output)+r.Diagnosis, "\n"), "(the output ends)")
	}
	x, y := lines(a), lines(b)
	for i := range min(len(x), len(y)) {
		if x[i] != y[i] {
			return fmt.Sprintf("%s, from line %d:\n  <   %s\n  >   %s", intro, i+1, x[i], y[i])
		}
	}
	if a.Hash != b.Hash || a.Status != b.Status {
		return fmt.Sprintf("%s: the output is the same, but the hashes are %s and %s", intro, a.Hash, b.Hash)
	}
	return ""
}

// serveSecondRuns is the second process. The first limits how many cases run at once.
func serveSecondRuns(ctx context.Context, in io.Reader, out io.Writer) error {
	requests, responses := json.NewDecoder(in), json.NewEncoder(out)
	var setup secondSetup
	if err := requests.Decode(&setup); err != nil {
		return err
	}
	guest, err := wasmtest.Load(ctx, setup.Cache, setup.Package, setup.File)
	if err != nil {
		return err
	}
	if guest.ID != setup.GuestID {
		return errors.New("another command has compiled the package from a changed source meanwhile")
	}
	var writing sync.Mutex
	for {
		var r secondRequest
		if err := requests.Decode(&r); err != nil { // the first process has ended
			return err
		}
		go func() {
			result, err := guest.Run(ctx, r.Case)
			response := secondResponse{ID: r.ID, Result: result}
			if err != nil {
				response.Error = err.Error()
			}
			writing.Lock()
			defer writing.Unlock()
			_ = responses.Encode(response) // a failure means the same
		}()
	}
}
