package parallel

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestStepsOverlapAndFinishInOrder(t *testing.T) {
	o := NewOrdered()
	var got []int
	for pair := range 3 {
		secondRan := make(chan struct{})
		for i, step := range []func(){func() { <-secondRan }, func() { close(secondRan) }} {
			o.Go(func() func() error {
				step()
				return func() error {
					got = append(got, 2*pair+i)
					return nil
				}
			})
		}
	}
	if err, want := o.Wait(), []int{0, 1, 2, 3, 4, 5}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
}

func TestFirstErrorEndsTheStream(t *testing.T) {
	o, first := NewOrdered(), errors.New("first")
	finished := 0
	for i := 0; ; i++ {
		err := o.Go(func() func() error {
			if i > 2 {
				panic("later")
			}
			return func() error {
				finished++
				if i == 2 {
					return first
				}
				return nil
			}
		})
		if err != nil {
			break
		}
	}
	if err := o.Wait(); err != first || finished != 3 {
		t.Errorf("got %v after %d steps, want %v after 3", err, finished, first)
	}
}

func TestPanicIsAnError(t *testing.T) {
	o := NewOrdered()
	o.Go(func() func() error { panic("broken") })
	if err := o.Wait(); err == nil || !strings.Contains(err.Error(), "broken") {
		t.Errorf("got %v, want the panic's cause", err)
	}
}
