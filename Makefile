# Entry points for building, testing and benchmarking. `make help` lists them.
#
# All targets share one build cache outside the checkout, so `make test` reuses what `make up` compiled (decision 0003).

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
# `dev` is the everyday build, and `release` the fully optimised one.
export PROFILE = dev
PROGRAMS = $(CARGO_TARGET_DIR)/$(PROFILE:dev=debug)
PYTHON = tools/system-python.sh
PYTEST = CLOUDSYNC_BIN="$(PROGRAMS)/cloudsync" PYTHONPATH=tools tools/python.sh pytest tests/e2e
SUITE = @PYTHONPATH=tools exec $(PYTHON) -m suite $@
CLAIM_CACHE = @$(PYTHON) tools/claim_cache.py "$(CARGO_TARGET_DIR)"

# Selecting the whole workspace gives every command the same library features, so that none is compiled twice.
cargo = cargo $(1) --profile $(PROFILE) --locked --workspace
# $(call run,PROGRAM[,CARGO OPTIONS]) builds one of the workspace's tools and starts it.
# The tools launch the `cloudsync` beside them.
run = $(call cargo,build) --bin cloudsync --bin $(1) $(2) && "$(PROGRAMS)/$(1)"

bench chaos sim sim-run sim-shrink sync-sim mutants accept fuzz deb dist: PROFILE = release

.PHONY: up
up: build ## Build and start a cluster on this machine (PROFILE=release for full speed)
	@echo "$(if $(filter release,$(PROFILE)),This is the optimised build.,This is the everyday build; 'make up PROFILE=release' runs faster but takes longer to compile.)"
	exec "$(PROGRAMS)/cloudsync" up $(ARGS)

.PHONY: build
build: setup ## Build the cloudsync binary, including the web app
	$(call cargo,build) --bin cloudsync

.PHONY: desktop
desktop: ## Build only the desktop client: the user's commands, sync and mount
	@tools/setup.sh
	$(CLAIM_CACHE)
	cargo build --profile $(PROFILE) --locked --package cloudsync-desktop
	@echo "The desktop client is $(PROGRAMS)/cloudsync-desktop"

.PHONY: deb
deb: setup ## Build a Debian package with a systemd unit in dist/ (docs/operations/service.md)
	$(call cargo,build) --bin cloudsync
	@CLOUDSYNC_BIN="$(PROGRAMS)/cloudsync" tools/deb.sh

.PHONY: dist
dist: ## Build the desktop client's packages for Windows, macOS and Linux in dist/ (ARGS=windows)
	$(CLAIM_CACHE)
	tools/dist.sh $(ARGS)

.PHONY: check
check: setup ## Run the gate, less what has already passed with the same programs, tests and fixtures
	@tools/setup.sh clients chaos
	$(SUITE)

.PHONY: test
test: setup ## Run the gate: formats, lints, tidy, the Rust tests and the core end-to-end tests
	@tools/setup.sh clients chaos
	$(SUITE)

.PHONY: test-full
test-full: setup ## Prove a change: every kind of test once, on the everyday build; continues where it was stopped
	@tools/setup.sh slow chaos
	$(SUITE)

.PHONY: release-check
release-check: setup ## Prove a release: the parts that remain, or named ones (ARGS=packages, --status or --help)
	$(SUITE) $(ARGS)

.PHONY: t
t: setup ## Run the Rust tests of one crate by name (CRATE=tree ARGS=rename)
	@$(PYTHON) tools/crate_tests.py "$(CRATE)" $(ARGS)

.PHONY: e2e
e2e: setup ## Run end-to-end tests by name, building only what they need (ARGS='-k quota')
	$(PYTEST) -p suite.needs_plugin -m 'not acceptance' $(ARGS)

.PHONY: bench
bench: setup ## Run the benchmarks (bench/README.md)
	$(call cargo,build) --bin cloudsync --bin bench --bin chaos --bin s3-load --bin device-load --bin file-load
	PYTHONPATH=tests/e2e CLOUDSYNC_BIN="$(PROGRAMS)/cloudsync" tools/python.sh python bench/drivers/main.py $(ARGS)

.PHONY: chaos
chaos: setup ## Inject faults into real processes and check the invariants (ARGS=--help)
	@tools/setup.sh chaos || echo "The faults that need those programs will be skipped."
	$(call run,chaos,$(if $(findstring mutant,$(ARGS)),--features sim/mutants)) $(ARGS)

.PHONY: sim
sim: setup ## Run the deterministic simulator with 200 seeds (ARGS='--seeds 20')
	$(call run,sim) batch $(ARGS)

.PHONY: sim-run
sim-run: setup # Run one seed with a full report (docs/internals/simulation.md)
	$(call run,sim) run $(ARGS)

.PHONY: sim-shrink
sim-shrink: setup # Minimise a failing seed
	$(call run,sim) shrink $(ARGS)

.PHONY: sync-sim
sync-sim: setup ## Run the sync planner on 1,000,000 cases, and the engine on 3,000 seeds
	SYNC_CASES=1000000 SYNC_SEEDS=3000 cargo test --release --locked --package cloudsync --package sync --package sim --lib -- plan:: testing::
	SYNC_SEEDS=40 cargo test --release --locked --package cloudsync --package sync --package sim --lib -- folders::

.PHONY: mutants
mutants: setup ## Plant bugs and report which checks catch them
	$(call run,sim,--features sim/mutants) mutants $(ARGS)

.PHONY: accept
accept: setup ## Run the acceptance tests, which take minutes each (ARGS='-k lifecycle')
	@tools/setup.sh acceptance
	$(call cargo,build) --bins
	$(PYTEST) -m acceptance $(ARGS)

.PHONY: clients
clients: ## Test real S3 clients over HTTP and HTTPS (as root)
	$(MAKE) accept ARGS='-k test_s3_programs'

.PHONY: fuzz
fuzz: setup ## Fuzz the parsers for a minute each, and run the property tests with CASES=20000
	tools/fuzz.sh
	PROPTEST_CASES=$(or $(CASES),20000) $(call cargo,test) $(ARGS)

.PHONY: deny
deny: ## Check the licences, sources and advisories of dependencies
	@command -v cargo-deny >/dev/null || cargo install --locked cargo-deny
	cargo deny check

.PHONY: setup
setup: # Install the tools that cargo cannot fetch, and build the web app
	@tools/setup.sh
	@tools/web.sh
	$(CLAIM_CACHE)

.PHONY: clean-cache
clean-cache: ## Remove the build cache
	rm -rf "$(CACHE)/target"

.PHONY: help
help: ## List the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "  make %-14s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
