package shop

import (
	"net"
	"os"
	"testing"
	"time"
	"unsafe"
)

var (
	counter int
	kept    [][]byte
)

func init() {
	if os.Getenv("PANIC_IN_INIT") != "" {
		panic("no configuration")
	}
}

func TestSpins(t *testing.T) {
	go spin()
	time.Sleep(time.Second)
}

func spin() {
	defer func() { recover() }()
	for counter >= 0 {
		counter |= 1 // the place of TestSpins
	}
}

func TestPolls(t *testing.T) {
	for ready := time.After(time.Hour / 2); ; {
		select {
		case <-ready:
			return
		default:
		}
	}
}

func TestHangs(t *testing.T) {
	orders := make(chan int)
	for range 3 {
		go awaitOrder(orders)
	}
	for range time.Tick(time.Second) {
	}
}

func awaitOrder(orders chan int) {
	<-orders // the place of TestHangs
}

func TestLeaks(t *testing.T) {
	for {
		kept = append(kept, make([]byte, 1<<20)) // the place of TestLeaks
	}
}

func TestFillsDisk(t *testing.T) {
	f, _ := os.CreateTemp("", "")
	for block := make([]byte, 1<<20); ; {
		f.Write(block)
	}
}

func TestRecurses(t *testing.T) { recurse() }

func recurse() int { return recurse() + 1 }

func TestPanics(t *testing.T) {
	go func() { panic("no such order") }()
	time.Sleep(time.Second)
}

func TestWild(t *testing.T) {
	counter = read((*int)(unsafe.Add(unsafe.Pointer(&counter), 3<<30)))
}

//go:noinline
func read(p *int) int { return *p }

func TestExits(t *testing.T) { os.Exit(0) }

func TestDials(t *testing.T) {
	if _, err := net.Dial("tcp", os.Getenv("SERVER")); err != nil {
		t.Fatal(err)
	}
}

func TestIgnoresErrors(t *testing.T) {
	for port := range 10 { // refusals must not displace the host from the report
		net.DialTCP("tcp", nil, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 14500 + port})
	}
	net.Dial("tcp", os.Getenv("SERVER"))
	if os.Getenv("SKIP") != "" {
		t.Skip("no database")
	}
}
