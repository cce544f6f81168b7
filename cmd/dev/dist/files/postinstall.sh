#!/bin/sh
# After an installation or an upgrade. Debian says "configure" and the version before, Red Hat how many are installed.
set -e
getent group millrace >/dev/null || groupadd --system millrace
getent passwd millrace >/dev/null || useradd --system --gid millrace --home-dir /var/lib/millrace --no-create-home \
	--shell /usr/sbin/nologin --comment "Millrace broker" millrace
install -d -o millrace -g millrace -m 0750 /var/lib/millrace /var/lib/millrace-pin /var/log/millrace

if [ ! -d /run/systemd/system ]; then
	echo "systemd does not run here. To start the broker by hand:"
	echo "  setpriv --reuid millrace --regid millrace --init-groups millrace start --data /var/lib/millrace --config /etc/millrace/server.properties"
	exit 0
fi
systemctl daemon-reload
case "$1" in
configure) # Debian's servers start when they are installed, and again after a removal that has disabled them
	if [ -z "$2" ] || [ -e /etc/millrace/.enable-on-install ]; then
		rm -f /etc/millrace/.enable-on-install
		systemctl enable --now millrace.service
	else
		systemctl try-restart millrace.service
	fi ;;
1) systemctl preset millrace.service ;;
*) systemctl try-restart millrace.service ;;
esac
