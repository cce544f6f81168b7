package millracetest

// Kill ends a broker as kill -9 does: its connections close, and its disk keeps all that was written.
func (c *Cluster) Kill(broker int32) {
	c.t.Helper()
	c.check("kill a broker", c.cluster.Kill(broker))
}

// PowerOff kills brokers at one moment, all of them if none is named, and their disks lose what was not synced. Connections close as
// with Kill; call Isolate first to leave them hanging.
func (c *Cluster) PowerOff(brokers ...int32) {
	c.t.Helper()
	c.check("cut the power", c.cluster.PowerOff(brokers...))
}

// Stop shuts a broker down gracefully, as in a rolling restart: it transfers its leadership first.
func (c *Cluster) Stop(broker int32) {
	c.t.Helper()
	c.check("stop a broker", c.cluster.Stop(broker))
}

// Restart starts a broker with its data and address, after killing it if it runs. It returns when the broker serves clients. Without
// a quorum it returns at once, and the start completes when there is one.
func (c *Cluster) Restart(broker int32) {
	c.t.Helper()
	c.check("restart a broker", c.cluster.Restart(broker))
}

// Pause suspends a broker as SIGSTOP does: it does nothing, and its connections stay open.
func (c *Cluster) Pause(broker int32) {
	c.t.Helper()
	c.check("pause a broker", c.cluster.Pause(broker))
}

// Resume ends a pause.
func (c *Cluster) Resume(broker int32) {
	c.t.Helper()
	c.check("resume a broker", c.cluster.Resume(broker))
}

// Partition lets brokers reach only those on their own side, and replaces an earlier partition. Brokers that are not named form one
// more side. Clients reach all. Nothing is refused or reset: what is sent across arrives after Heal.
func (c *Cluster) Partition(sides ...[]int32) {
	c.t.Helper()
	c.check("partition the network", c.cluster.Partition(sides...))
}

// Isolate silently cuts a broker off from the other brokers and from clients.
func (c *Cluster) Isolate(broker int32) {
	c.t.Helper()
	c.check("isolate a broker", c.cluster.Isolate(broker))
}

// Heal ends Partition and Isolate.
func (c *Cluster) Heal() { c.cluster.Heal() }

// Disconnect resets a broker's client connections. Clients can reconnect at once.
func (c *Cluster) Disconnect(broker int32) {
	c.t.Helper()
	c.check("disconnect the clients", c.cluster.Disconnect(broker))
}

// FillDisk leaves a broker's disk without free space. The broker rejects records, and gives its leadership to brokers with space.
func (c *Cluster) FillDisk(broker int32) {
	c.t.Helper()
	c.check("fill a disk", c.cluster.FillDisk(broker))
}

// FreeDisk ends FillDisk.
func (c *Cluster) FreeDisk(broker int32) {
	c.t.Helper()
	c.check("free a disk", c.cluster.FreeDisk(broker))
}

// Recover removes all rules, ends every fault, starts the brokers that are down, and waits until all replicas are in sync.
func (c *Cluster) Recover() {
	c.t.Helper()
	c.ClearRules()
	c.check("recover the cluster", c.cluster.Recover(c.t.Context()))
}
