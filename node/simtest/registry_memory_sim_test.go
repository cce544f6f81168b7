package simtest_test

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"millrace/node/schemas"
)

func (x *configWorld) registerText(subject, text string) error {
	_, err := x.started[0].Schemas().Change(time.Minute, func(m *schemas.Image) (records []schemas.Record, err error) {
		_, records, err = m.Register(subject, schemas.Candidate{Type: schemas.Avro, Text: text})
		return records, err
	})
	return err
}

func fillRegistry(x *configWorld) func() {
	x.restartWithMemory(64 << 20)
	x.must(x.eventually("register", func() error { return x.registerText("logs.first-value", `"null"`) }))
	var err error
	for i := 0; i < 20 && err == nil; i++ {
		err = x.registerText(fmt.Sprintf("shop.t%d-value", i), fmt.Sprint(i, strings.Repeat(" ", 900_000)))
	}
	refusal, _ := errors.AsType[*schemas.Error](err)
	x.want(refusal != nil && refusal.Code == schemas.NotPermitted, "got %v after 18 MB of schemas, want a refusal", err)
	x.must(x.registerText("logs.second-value", `"int"`))
	return func() {
		x.restartWithMemory(256 << 20)
		large := strings.Repeat(" ", 900_000)
		x.must(x.eventually("register", func() error { return x.registerText("shop.t0-key", large) }))
	}
}
