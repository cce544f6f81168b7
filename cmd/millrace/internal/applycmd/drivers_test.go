package applycmd

import _ "millrace/drivers/console" // the tests compare apply with the console
