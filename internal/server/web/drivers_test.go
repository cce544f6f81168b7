package web_test

// go mod tidy follows these imports in a user's module, so the tests of this package must import no cloud's driver.
import (
	_ "millrace/drivers/console"
	_ "millrace/drivers/tables"
)
