# The Debian package: the program, its units, and files for operators. make ship builds it with nfpm.
name: shortline
arch: ${ARCH}
platform: linux
version: ${VERSION}
version_schema: none
section: net
priority: optional
maintainer: Shortline maintainers <maintainers@shortline.example>
description: |
  which store near me has the shortest line?
  A node of Shortline, its database agent and its command line. Units for systemd are
  installed and not started: settings come first, in /etc/shortline.
homepage: https://github.com/shortline/shortline
license: Apache-2.0
depends:
  - libc6 (>= ${LIBC})
recommends:
  - chrony | systemd-timesyncd | time-daemon
  - ca-certificates
suggests:
  # shortline-db.service runs PostgreSQL, shortline-backup.service backs it up.
  - postgresql-15
  - pgbackrest
  - jq
  - postgresql-client
contents:
  - {src: dist/shortline, dst: /usr/bin/shortline, file_info: {mode: 0755}}
  - {src: deploy/systemd/shortline.service, dst: /usr/lib/systemd/system/shortline.service, file_info: {mode: 0644}}
  - src: deploy/systemd/shortline-db.service
    dst: /usr/lib/systemd/system/shortline-db.service
    file_info: {mode: 0644}
  - src: deploy/systemd/shortline-backup.service
    dst: /usr/lib/systemd/system/shortline-backup.service
    file_info: {mode: 0644}
  - src: deploy/systemd/shortline-backup.timer
    dst: /usr/lib/systemd/system/shortline-backup.timer
    file_info: {mode: 0644}
  - {src: deploy/systemd/backup, dst: /usr/lib/shortline/backup, file_info: {mode: 0755}}
  - {src: replication/postgres/grants.sql, dst: /usr/share/shortline/grants.sql, file_info: {mode: 0644}}
  - {src: deploy/debian/shortline.env, dst: /usr/share/doc/shortline/examples/shortline.env, file_info: {mode: 0644}}
  - {src: deploy/debian/db.env, dst: /usr/share/doc/shortline/examples/db.env, file_info: {mode: 0644}}
  - {src: LICENSE, dst: /usr/share/doc/shortline/copyright, file_info: {mode: 0644}}
  - {src: NOTICE, dst: /usr/share/doc/shortline/NOTICE, file_info: {mode: 0644}}
  - {src: dist/sbom.cdx.json, dst: /usr/share/doc/shortline/sbom.cdx.json, file_info: {mode: 0644}}
  - {src: dist/completion.bash, dst: /usr/share/bash-completion/completions/shortline, file_info: {mode: 0644}}
  - {dst: /etc/shortline, type: dir, file_info: {mode: 0755}}
scripts:
  preinstall: deploy/debian/preinst
  postinstall: deploy/debian/postinst
  preremove: deploy/debian/prerm
  postremove: deploy/debian/postrm
