# "goreleaser release" publishes the last tag on GitHub, for linux/amd64. scripts/ship decides what is packaged. H3 and
# SQLite are C, so build for another platform by running scripts/ship there.
version: 2
project_name: shortline

before:
  hooks:
    - go mod verify
    - make check

builds:
  - id: shortline
    main: ./cmd/shortline
    binary: shortline
    flags: [-trimpath, -buildvcs=false]
    ldflags: ["-X main.version={{ .Tag }}"]
    mod_timestamp: "{{ .CommitTimestamp }}"
    env:
      - CGO_ENABLED=1
    goos: [linux]
    goarch: [amd64]
    hooks:
      post:
        - cmd: scripts/ship
          dir: .
          output: true
          env:
            - BINARY={{ .Path }}
            - TAG={{ .Tag }}
            - DIST=packages
            - SOURCE_DATE_EPOCH={{ .CommitTimestamp }}

archives:
  - formats: [tar.gz]
    name_template: "shortline_{{ .Version }}_{{ .Os }}_{{ .Arch }}"
    builds_info: {mtime: "{{ .CommitDate }}", owner: root, group: root}
    files: [LICENSE, README.md, docs/**/*]

checksum:
  name_template: SHA256SUMS
  algorithm: sha256
  extra_files:
    - glob: packages/*.deb
    - glob: packages/*.cdx.json

release:
  draft: true
  extra_files:
    - glob: packages/*.deb
    - glob: packages/*.cdx.json

changelog:
  use: git
  groups:
    - {title: Regions and failover, regexp: "^[0-9a-f]+ (regions|control|agent|failover)", order: 0}
    - {title: Everything else, order: 1}
