package integration_test

import _ "millrace/drivers/all" // the tests use the console and tables
