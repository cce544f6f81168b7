#!/bin/sh
# After a removal. The data stays, even on a purge: it may be the only copy.
set -e
[ ! -d /run/systemd/system ] || systemctl daemon-reload
if [ "$1" = purge ]; then
	rm -f /etc/millrace/.enable-on-install
	rmdir /etc/millrace /var/log/millrace 2>/dev/null || true
fi
if [ "$1" = purge ] && [ -d /var/lib/millrace ]; then
	rmdir /var/lib/millrace 2>/dev/null || echo "The data of the broker stays in /var/lib/millrace."
fi
