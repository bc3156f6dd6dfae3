# Shortline in containers. Two images from one build:
#
#   docker build -f deploy/container/Dockerfile --target node -t shortline .
#   docker build -f deploy/container/Dockerfile --target db -t shortline-db .
#
# The node's image has only the statically linked program and certificates, and no shell. It runs as an unprivileged
# user. All folders except /var/lib/shortline may be read-only. Base images are named by version: pin digests if you
# need identical ones. scripts/image-check builds the node's image from a locally built program, and runs it.

FROM golang:1.26-bookworm AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG VERSION=container
RUN deploy/container/build /out "${VERSION}"

FROM scratch AS node
COPY --from=build /out/passwd /etc/passwd
COPY --from=build /out/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build --chmod=1777 /out/tmp /tmp
COPY --from=build /out/shortline /usr/bin/shortline
COPY --from=build --chown=65532:65532 --chmod=0700 /out/data /var/lib/shortline
USER 65532:65532
ENV SHORTLINE_DATA=/var/lib/shortline SHORTLINE_LISTEN=:8080
VOLUME /var/lib/shortline
EXPOSE 8080
# On SIGTERM, requests finish and live clients are sent elsewhere. Give it 60 s (docker stop -t 60).
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/bin/shortline"]
CMD ["serve"]

FROM postgres:15-bookworm AS db
COPY --from=build /out/shortline /usr/bin/shortline
RUN install -d -m 0700 -o postgres -g postgres /var/lib/shortline-db
USER postgres
ENV SHORTLINE_DB_DIR=/var/lib/shortline-db
VOLUME /var/lib/shortline-db
EXPOSE 5432 8083
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/bin/shortline"]
CMD ["db"]
