package objectstore

import (
	"errors"
	"net/url"

	"millrace/node/host"
)

// errNoClouds refuses the clouds' URLs. Azure's SDK does not compile for WebAssembly, and a guest reaches no cloud.
var errNoClouds = errors.New("the WebAssembly build, which `millrace sim test` runs, has no drivers for clouds: " +
	"use file:///DIRECTORY")

func openAzure(*url.URL, host.Clock) (host.Bucket, error)    { return nil, errNoClouds }
func openGCS(*url.URL, host.Clock) (host.Bucket, error)      { return nil, errNoClouds }
func openS3(*url.URL, host.Clock, bool) (host.Bucket, error) { return nil, errNoClouds }
