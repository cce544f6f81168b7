#!/bin/sh
# Before a removal; an upgrade leaves the broker running until the new one is there.
set -e
if [ -d /run/systemd/system ] && { [ "$1" = remove ] || [ "$1" = 0 ]; }; then
	# To dpkg the next installation looks like an upgrade, which keeps the unit as it is.
	if [ "$1" = remove ] && systemctl is-enabled --quiet millrace.service; then
		mkdir -p /etc/millrace && : >/etc/millrace/.enable-on-install
	fi
	systemctl disable --now millrace.service
fi
