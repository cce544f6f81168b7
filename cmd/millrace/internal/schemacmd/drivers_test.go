package schemacmd_test

import _ "millrace/drivers/console" // the tests compare the commands with the console
