package startcmd

import _ "millrace/drivers/all" // as in the binary
