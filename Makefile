# Entry points for building, testing and benchmarking. `make help` lists them.
#
# All targets share the release profile and one build cache outside the checkout, so `make test` reuses what
# `make up` compiled (decision 0003).

SHELL := bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
MAKEFLAGS += --no-print-directory

CACHE := $(or $(CLOUDSYNC_CACHE),$(or $(XDG_CACHE_HOME),$(HOME)/.cache)/cloudsync)
export CLOUDSYNC_CACHE := $(CACHE)
export CARGO_TARGET_DIR ?= $(CACHE)/target
export PATH := $(PATH):$(HOME)/.cargo/bin

# Extra arguments for the target's program: make bench ARGS='--runs 5'.
ARGS ?=

.PHONY: up
up: build ## Build and start a cluster on this machine
	exec "$(CARGO_TARGET_DIR)/release/cloudsync" up $(ARGS)

.PHONY: build
build: setup web ## Build the cloudsync binary, including the web app
	cargo build --release --locked --package cloudsync

.PHONY: web
web: # Build the web app. `cargo build` alone works without it, and without Node.js
	@tools/web.sh

.PHONY: deb
deb: build ## Build a Debian package with a systemd unit in dist/ (docs/operations/service.md)
	@tools/deb.sh

.PHONY: test
test: setup ## Run format checks, lints, tidy, all tests and real clients
	@tools/setup.sh clients
	tools/test.sh

.PHONY: bench
bench: build ## Run the benchmarks (ARGS='--write' updates docs/benchmarks.md)
	@scripts/bench-peers.sh $(ARGS)
	@case " $(ARGS) " in *"only files"* | *"only sync"* | *"only s3"* | *"only browser"* | *"only find"* | *"only thumbnails"*) ;; *) cargo run --release --locked --package bench -- $(ARGS) ;; esac
	@scripts/bench-files.sh $(ARGS)
	@scripts/bench-sync.sh $(ARGS)
	@scripts/bench-find.sh $(ARGS)
	@scripts/bench-s3.sh $(ARGS)
	@scripts/bench-web.sh $(ARGS)

.PHONY: chaos
chaos: setup ## Inject faults into real processes and check the invariants
	cargo run --release --locked --package chaos -- $(ARGS)

.PHONY: sim
sim: setup ## Run the deterministic simulator with 200 seeds (ARGS='--seeds 20')
	cargo run --release --locked --package sim -- batch $(ARGS)

.PHONY: sim-run
sim-run: setup # Run one seed with a full report (docs/internals/simulation.md)
	cargo run --release --locked --package sim -- run $(ARGS)

.PHONY: sim-shrink
sim-shrink: setup # Minimise a failing seed
	cargo run --release --locked --package sim -- shrink $(ARGS)

.PHONY: sync-sim
sync-sim: setup ## Run the sync planner on 1,000,000 cases, and the engine on 3,000 seeds
	SYNC_CASES=1000000 SYNC_SEEDS=3000 cargo test --release --locked --package sync --package sim --lib -- plan:: testing::
	SYNC_SEEDS=40 cargo test --release --locked --package sync --package sim --lib -- folders::

.PHONY: mutants
mutants: setup ## Plant bugs and report which checks catch them
	cargo run --release --locked --package sim --features mutants -- mutants $(ARGS)

.PHONY: accept
accept: build ## Run the long acceptance scripts (about five minutes each; SEEDS=20 shortens the simulation)
	scripts/accept.sh

.PHONY: clients
clients: build ## Test real S3 clients over HTTP and HTTPS (as root)
	tools/setup.sh clients s3fs openssl curl
	scripts/clients.sh

.PHONY: fuzz
fuzz: setup ## Fuzz the parsers for a minute each, and run the property tests with CASES=20000
	tools/fuzz.sh
	PROPTEST_CASES=$(or $(CASES),20000) cargo test --release --locked --workspace $(ARGS)

.PHONY: deny
deny: ## Check the licences, sources and advisories of dependencies (needs cargo-deny)
	@command -v cargo-deny >/dev/null || { echo "cargo-deny is missing: cargo install --locked cargo-deny"; exit 1; }
	cargo deny check

.PHONY: setup
setup: # Install the tools that cargo cannot fetch
	@tools/setup.sh
	@tools/claim-cache.sh

.PHONY: clean-cache
clean-cache: ## Remove the build cache
	rm -rf "$(CACHE)/target"

.PHONY: help
help: ## List the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-12s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
