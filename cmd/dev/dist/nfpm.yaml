# The contents of the deb and the rpm. cmd/dev/dist stages the files in its work directory and sets VERSION and PROCESSOR.
name: millrace
arch: ${PROCESSOR}
platform: linux
version: ${VERSION}
section: net
priority: optional
maintainer: The Millrace developers <millrace@localhost>
description: |
  Distributed log that speaks the Kafka protocol
  One static binary: broker, command line and simulator. Acknowledged records are on disk.
license: see /usr/share/doc/millrace/licences.txt
rpm:
  buildhost: millrace
overrides:
  deb: {depends: [passwd]}
  rpm: {depends: [shadow-utils]}
scripts:
  postinstall: package/files/postinstall.sh
  preremove: package/files/preremove.sh
  postremove: package/files/postremove.sh
contents:
  - {src: package/millrace, dst: /usr/bin/millrace}
  - {src: package/millrace.service, dst: /usr/lib/systemd/system/millrace.service}
  - {src: package/files/server.properties, dst: /etc/millrace/server.properties, type: config|noreplace}
  - {src: package/files/environment, dst: /etc/millrace/environment, type: config|noreplace}
  - {src: man/, dst: /usr/share/man/man1/, type: tree}
  - {src: completions/millrace.bash, dst: /usr/share/bash-completion/completions/millrace}
  - {src: completions/_millrace, dst: /usr/share/zsh/site-functions/_millrace}
  - {src: completions/millrace.fish, dst: /usr/share/fish/vendor_completions.d/millrace.fish}
  - {src: package/doc/, dst: /usr/share/doc/millrace/, type: tree}
