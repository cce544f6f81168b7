package trial

import (
	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/sim/client"
)

// adminTransport returns the transport for admin calls to the broker at an address.
func adminTransport(c *client.Client, addr string) adminapi.Transport {
	return func(payload []byte) ([]byte, error) {
		m := wire.NewDescribeLogDirsRequest()
		m.Topics = []wire.DescribeLogDirsRequestDescribableLogDirTopic{}
		m.MillraceExplain = payload
		response, err := c.Do(addr, m)
		if err != nil {
			return nil, err
		}
		return response.(*wire.DescribeLogDirsResponse).MillraceExplained, nil
	}
}
