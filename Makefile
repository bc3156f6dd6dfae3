# Shortline. `make` alone lists the targets. It needs GNU make 3.81 or newer.

GO          ?= go
DATA        ?= shortline-data
ARGS        ?=
FUZZTIME    ?= 1m
TIMEOUT     ?= 40m
DURATION    ?= 10m
SEED        ?=
RACE        ?=
MOVES       ?= kill:20,isolate:10,leader:10
BENCH       ?= .
BENCHTIME   ?= 1s
BENCH_PKGS  ?= ./geo/... ./replication/... ./edge/...
STATICCHECK := honnef.co/go/tools/cmd/staticcheck@v0.8.2
TFLINT      := github.com/terraform-linters/tflint@v0.54.0
VERSION     := $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)

# H3 and SQLite are written in C.
export CGO_ENABLED = 1

.DEFAULT_GOAL := help
.PHONY: help run shops build client console test browser generators check lint chaos versions long
.PHONY: bench measure-moves fuzz clean rules

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "make %-13s %s\n", $$1, $$2 }' $(firstword $(MAKEFILE_LIST))

run: build ## start three regions with demo data; one node with ONE=1, or without PostgreSQL and Redis
	@if [ -z "$(ONE)" ] && scripts/setup redis postgres; then \
		echo "==> bin/shortline planet --simulate $(ARGS)"; \
		exec bin/shortline planet --simulate $(ARGS); \
	fi; \
	[ -n "$(ONE)" ] || echo "==> without PostgreSQL and Redis: one node instead of three regions"; \
	echo "==> bin/shortline serve --demo --simulate --data $(DATA) $(ARGS)"; \
	exec bin/shortline serve --demo --simulate --data "$(DATA)" $(ARGS)

# The shops get their own data folder, because make run leaves demo stores in the default one.
shops: DATA = shortline-shops
shops: LISTEN = :8080
shops: build ## start one node for your own shops, reachable from this network (DATA=, LISTEN=:8080)
	@echo "==> bin/shortline serve --listen $(LISTEN) --data $(DATA) $(ARGS)"
	@exec bin/shortline serve --listen "$(LISTEN)" --data "$(DATA)" $(ARGS)

build: ## build bin/shortline
	@scripts/setup go cc
	@echo "==> building bin/shortline $(VERSION)"
	@$(GO) build -trimpath -ldflags "-X main.version=$(VERSION)" -o bin/shortline ./cmd/shortline

client: ## build edge/client/js/src into the npm package and the embedded edge/shortline.js
	@scripts/setup node
	@echo "==> npm ci, npm run build in edge/client/js"
	@cd edge/client/js && npm ci --silent && npm run --silent build

console: ## build the web pages in edge/console/src into the embedded edge/console/dist
	@scripts/setup vite
	@echo "==> npm ci, npm run check, npm run build in edge/console"
	@cd edge/console && npm ci --silent --no-audit --no-fund && npm run --silent check && npm run --silent build

# Tests normally skip if PostgreSQL, Redis, Chromium or Node.js is missing. These targets install them, so a missing
# program is a failure.
test long: export SHORTLINE_REQUIRE_SERVERS = 1

test: ## run all tests (RACE=-race: with the race detector)
	@scripts/setup go cc redis postgres pgbouncer nginx haproxy caddy mosquitto chromium node curl promtool
	@echo "==> go test $(RACE) ./..."
	@$(GO) build $(RACE) ./... # build first: the tests start many processes and need the cores
	@$(GO) test $(RACE) -timeout $(TIMEOUT) ./...
	@$(MAKE) --no-print-directory browser

# The build uses the same flags as go test, so all packages but the program itself are already cached.
browser: ## test the pages with Playwright, on one node and on three regions (part of make test; ARGS=)
	@if scripts/setup go cc redis postgres nginx chromium poppler node curl; then \
		echo "==> Playwright in edge/console/e2e" && $(GO) build -o bin/shortline-tested ./cmd/shortline && \
		(cd edge/client/js && npm ci --silent) && \
		cd edge/console/e2e && PLAYWRIGHT_SKIP_BROWSER_DOWNLOAD=1 npm ci --silent --no-audit --no-fund && \
		npm test --silent -- $(ARGS); \
	else \
		echo "==> SKIPPED: without Node.js, Chromium, PostgreSQL and Redis the console is not tested in a browser"; \
		[ -z "$$CI" ] && [ "$$SHORTLINE_REQUIRE_SERVERS" != 1 ]; \
	fi

generators: ## lint /openapi.json, generate clients from it with four generators, and run them
	@scripts/setup go cc vite curl
	@echo "==> edge/generators"
	@$(GO) build -o bin/shortline-tested ./cmd/shortline
	@edge/generators/check

check: lint ## run what every change must pass: make lint, make test with the race detector, make generators
	@$(MAKE) --no-print-directory test RACE=-race
	@$(MAKE) --no-print-directory generators

lint: ## check format, vet, staticcheck, go.mod, built files, Terraform, Helm, alerts and vulnerabilities
	@scripts/setup go cc promtool
	@echo "==> gofmt"
	@files=$$(find . -path './.?*' -prune -o -name '*.go' -print0 | \
		xargs -0 "$$($(GO) env GOROOT)/bin/gofmt" -l) || exit 1; \
	if [ -n "$$files" ]; then echo "not as gofmt writes it (run: gofmt -w FILE):"; echo "$$files"; exit 1; fi
	@echo "==> go vet ./..."
	@$(GO) vet ./...
	@echo "==> staticcheck ./..."
	@$(GO) run $(STATICCHECK) ./...
	@echo "==> go mod tidy -diff"
	@$(GO) mod tidy -diff || { echo "go.mod or go.sum is not tidy (run: go mod tidy)"; exit 1; }
	@if [ -n "$$CI" ] || scripts/setup vite 2>/dev/null; then \
		scripts/setup vite && echo "==> the built client and console are what their sources give" && \
		(cd edge/client/js && npm ci --silent && npm run --silent verify) && \
		cd edge/console && npm ci --silent --no-audit --no-fund && npm run --silent check && \
		npm run --silent verify && \
		cd e2e && PLAYWRIGHT_SKIP_BROWSER_DOWNLOAD=1 npm ci --silent --no-audit --no-fund && npm run --silent check; \
	else \
		echo "==> no Node.js: not checked that the built client and console are what their sources give"; \
	fi
	@$(MAKE) --no-print-directory terraform charts rules vulnerable

terraform: ## check the modules in deploy/terraform with Terraform, without AWS (part of make lint)
	@echo "==> deploy/terraform"
	@cd deploy/terraform/internal && $(GO) mod tidy -diff && $(GO) vet ./... && \
		$(GO) test -v -count=1 -timeout $(TIMEOUT) .
	@echo "==> tflint without the rules for AWS, which it would fetch (tflint --init)"
	@own=$$(mktemp -d) && trap 'rm -rf "$$own"' EXIT && \
		sed '/^plugin "aws"/,/^}/d' deploy/terraform/.tflint.hcl >"$$own/own.hcl" && \
		cd deploy/terraform && $(GO) run $(TFLINT) --config "$$own/own.hcl" --recursive

charts: ## check the Helm chart and the compose files in deploy, without a cluster (part of make lint)
	@echo "==> deploy/helm and deploy/container"
	@cd deploy/internal && $(GO) mod tidy -diff && $(GO) vet ./... && $(GO) test -count=1 -timeout $(TIMEOUT) .

# SEED takes the seed of an earlier run. See docs/testing.md.
chaos: ## break three regions at random under load and check their guarantees; as root (DURATION=10m, SEED=)
	@scripts/setup go cc redis postgres
	@SHORTLINE_CHAOS="$(DURATION)" SHORTLINE_CHAOS_SEED="$(SEED)" SHORTLINE_REQUIRE_SERVERS=1 \
		$(GO) test -run '^TestChaos$$' -count=1 -v -timeout 0 ./cmd/shortline

versions: ## test PostgreSQL 15 to 18, upgrades between them, Valkey and the last release (ARGS="18 valkey")
	@scripts/setup go cc redis postgres pgbouncer
	@GO="$(GO)" scripts/versions $(ARGS)

# This takes two hours on two cores, and needs an idle machine. Packages run one at a time, because some tests check
# timing. A failure does not stop the remaining steps.
long: export SHORTLINE_TEST_LONG = 1
long: export SHORTLINE_TEST_CALM = 15m
long: then = $(MAKE) --no-print-directory# an alias, or make -n would run the tests too
long: ## run all tests at full length, then make browser, versions and chaos; as root (DURATION=10m)
	@scripts/setup go cc redis postgres pgbouncer nginx haproxy caddy mosquitto chromium node curl promtool nft
	@echo "==> go test ./... at full length"
	@$(GO) build ./...
	@failed=; \
	$(GO) test -p 1 -count=1 -timeout 8h ./... || failed=1; \
	$(then) browser || failed=1; \
	$(then) versions ARGS= || failed=1; \
	$(then) chaos || failed=1; \
	[ -z "$$failed" ]

rules: ## check the rules and alerts in deploy/prometheus with promtool (part of make lint)
	@if scripts/setup promtool; then \
		echo "==> promtool in deploy/prometheus" && cd deploy/prometheus && \
		promtool check config --syntax-only prometheus.yml >/dev/null && \
		promtool check rules rules.yml alerts.yml && promtool test rules tests.yml; \
	else \
		echo "==> SKIPPED: no promtool: deploy/prometheus is not checked"; [ -z "$$CI" ]; \
	fi

vulnerable: ## look for known vulnerabilities, if their database is reachable (part of make lint)
	@echo "==> govulncheck"
	@scripts/vulnerabilities

ship: ## build the release in dist/: program, SBOM, Debian package, checksums
	@scripts/setup go cc
	@scripts/ship

reproducible: ## build the program twice, in two folders, and compare; takes minutes
	@scripts/setup go cc
	@echo "==> building twice"
	@scripts/reproducible

image: ## build the node's image with buildah, and run it; as root, takes minutes
	@scripts/setup go cc
	@scripts/image-check

bench: ARGS = -parts index,engines,updates,http,writes,visibility,start,live,import,failover \
	-failover-wan yes -failover-kinds kill:9
bench: ## run Go benchmarks, then measure the targets beside Redis, PostGIS and Tile38 (BENCH=regexp, BENCHTIME=, ARGS=)
	@scripts/setup go cc
	@echo "==> go test -bench '$(BENCH)' $(BENCH_PKGS)"
	@$(GO) test -run '^$$' -bench '$(BENCH)' -benchtime $(BENCHTIME) -benchmem -timeout 1h $(BENCH_PKGS)
	@scripts/setup redis postgis wrk
	@echo "==> go run ./bench $(ARGS)"
	@$(GO) run ./bench $(ARGS)

# This repeatedly kills the primary region, isolates it, and kills the control leader, with and without --wan.
measure-moves: ## measure failovers under load; takes half an hour (MOVES=kill:20,isolate:10,leader:10)
	@scripts/setup go cc redis postgres
	@echo "==> go run ./bench -parts failover -failover-wan both -failover-kinds $(MOVES) $(ARGS)"
	@$(GO) run ./bench -parts failover -failover-wan both -failover-kinds $(MOVES) $(ARGS)

fuzz: ## fuzz each target in turn (FUZZTIME=1m)
	@scripts/setup go cc
	@list=$$($(GO) test -list '^Fuzz' ./...) || { echo "$$list"; exit 1; }; \
	echo "$$list" | \
	awk '/^Fuzz/ { names[++n] = $$1 } $$1 == "ok" { for (i = 1; i <= n; i++) print names[i], $$2; n = 0 }' | \
	while read -r name pkg; do \
		echo "==> $$name in $$pkg for $(FUZZTIME)"; \
		$(GO) test -run '^$$' -fuzz "^$$name\$$" -fuzztime $(FUZZTIME) "$$pkg" </dev/null || exit 1; \
	done

clean: ## remove what make build and make test left (never the data folder)
	@echo "==> removing bin/ and dist/"
	@rm -rf bin dist edge/console/e2e/results
	@find . -path './.?*' -prune -o \( -name '*.test' -o -name '*.prof' \) -type f -exec rm -f {} +
