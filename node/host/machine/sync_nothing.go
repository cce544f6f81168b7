//go:build nosync && linux

package machine

import "os"

// A build with the tag nosync acknowledges what may be lost. It exists to show that `make durability` sees that.
const durableFlag = 0

func syncData(*os.File) error        { return nil }
func syncOpenDir(*os.File) error     { return nil }
func writeBack(*os.File) error       { return nil }
func (*disk) syncFileSystems() error { return nil }
