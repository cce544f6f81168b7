package withcgo

import (
	"testing"

	"example.com/shop/driver"
)

func TestAnswer(t *testing.T) { t.Log(driver.Answer()) }
