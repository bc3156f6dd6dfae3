#!/bin/sh
# Type-checks src, and builds dist (for npm) and edge/shortline.js (for nodes to serve). Run it as: npm run build.
# With the argument "verify" it changes nothing, and fails if either is out of date.
set -eu
out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT

tsc --outDir "$out/dist"
rm "$out"/dist/served.*
esbuild src/served.ts --bundle --minify --format=esm --target=es2022 --log-level=warning --outfile="$out/shortline.js" \
	--banner:js='// Shortline client, Apache-2.0. Generated from edge/client/js, which has the source and the manual.'

if [ "${1:-}" != verify ]; then
	rm -rf dist
	mv "$out/dist" dist
	mv "$out/shortline.js" ../../shortline.js
elif ! diff -rq dist "$out/dist" || ! cmp ../../shortline.js "$out/shortline.js"; then
	echo "the built JavaScript client is out of date (run: make client)" >&2
	exit 1
fi
