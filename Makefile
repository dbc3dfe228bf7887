# Each target does its own setup, in this checkout (.tools, .venv) or ~/.cache/moorage. Only Debian packages are global.
SHELL := /bin/bash -euo pipefail
.DEFAULT_GOAL := help
UV := .tools/bin/uv
PY := .venv/bin/python
PYTHON_VERSION := $(file <.python-version)
# Prefer the system's build, because some tests start it as another user. Otherwise uv finds or downloads one.
PYTHON ?= $(firstword $(wildcard /usr/bin/python$(PYTHON_VERSION) /usr/local/bin/python$(PYTHON_VERSION)) $(PYTHON_VERSION))
# One more pytest worker than cores, because workers spend about a third of their time waiting for servers.
JOBS ?= 3
# Cache bytecode even where a container disables it, or every test process recompiles its imports.
export PYTHONDONTWRITEBYTECODE :=
PYTEST = $(PY) -m pytest -n $(JOBS) --dist loadfile $(if $(DURATIONS),--durations=$(DURATIONS)) $(if $(MARKER_INDEX),--marker-index=$(MARKER_INDEX))
LOCAL := not e2e and not conformance and not soak and not acceptance
# Folders in which most tests start a server or a subprocess.
NOT_UNIT := cli compatibility conformance delegation/integrations docs e2e export real
# CI installs the wheels only once. `make installed` and `make acceptance` run these files too.
FURTHER_INSTALLATIONS := bounds first_run pins
# `make test` runs Pocket-ID's controllers on the fake's newest version, and `make acceptance` on these.
OLDER_POCKETIDS := 2.14.0 2.19.3 3.0.0
POCKETID_TESTS = tests/pocketid $(wildcard tests/cli/*pocketid*) tests/guarantees
COMPILE = $(UV) pip compile -q --universal --generate-hashes --no-emit-index-url $(if $(UPGRADE),--upgrade)
COMPILE_OWN = $(COMPILE) --python-version $(PYTHON_VERSION)
# OpenStack's services run on Debian's Python, because they do not support Moorage's yet.
COMPILE_OPENSTACK = $(COMPILE) --python-version 3.11
DIST ?= dist

# Debian packages, by purpose. Each target installs only those that it uses.
APT := tools/debian-packages
PODS := bubblewrap mmdebstrap
CEPH_SERVERS := ceph-common ceph-mgr ceph-mon ceph-osd
SWIFT := swift swift-proxy swift-account swift-container swift-object python3-keystonemiddleware
NFS_VM := qemu-system-x86 busybox-static cpio kmod
DATABASES := mariadb-server postgresql
APACHE_AUTH := libapache2-mod-auth-openidc libapache2-mod-auth-mellon
SAMBA := samba samba-ad-provision samba-dsdb-modules samba-vfs-modules
DIRSRV := 389-ds-base
UWSGI := uwsgi-core uwsgi-plugin-python3
JAVA = $(if $(shell command -v java),,default-jre-headless) $(if $(shell command -v mvn),,maven)
NODE := $(if $(shell command -v npm),,npm)
SIMPLESAMLPHP := php-cgi php-cli php-xml php-mbstring simplesamlphp
LEMONLDAP := liblemonldap-ng-portal-perl libplack-perl libgd-securityimage-perl libio-string-perl libcrypt-openssl-bignum-perl libimage-magick-perl libstring-random-perl libemail-sender-perl libmime-tools-perl
TEST_SERVERS := $(PODS) slapd ldap-utils curl $(DATABASES) apache2-bin $(APACHE_AUTH) chromium poppler-utils rabbitmq-server memcached prometheus $(UWSGI) $(CEPH_SERVERS) $(SAMBA) $(NODE) $(SIMPLESAMLPHP)
DEMO ?= ldap
DEMO_PACKAGES_ldap := $(PODS) slapd
DEMO_PACKAGES_active-directory := $(PODS) $(if $(filter 389,$(DIRECTORY)),$(DIRSRV),$(SAMBA))
DEMO_PACKAGES_cinder := $(PODS) $(if $(CEPH),,$(CEPH_SERVERS))
DEMO_PACKAGES_cloud := $(PODS) mariadb-server rabbitmq-server
DEMO_PACKAGES_delegation := $(PODS)
DEMO_PACKAGES_existing := $(PODS) slapd mariadb-server memcached apache2-bin $(APACHE_AUTH)
DEMO_PACKAGES_adoption := $(DEMO_PACKAGES_existing)
DEMO_PACKAGES_glance := $(PODS)
DEMO_PACKAGES_heat := $(PODS) mariadb-server rabbitmq-server
DEMO_PACKAGES_horizon := $(PODS) slapd chromium
DEMO_PACKAGES_federation = $(PODS) apache2-bin chromium $(JAVA)
DEMO_PACKAGES_pocketid :=
DEMO_PACKAGES_sign-on := $(PODS) apache2-bin $(NODE)
DEMO_PACKAGES_teams := $(PODS) slapd $(CEPH_SERVERS)
DEMO_PACKAGES_workload := $(PODS)

.PHONY: help demo demo-packages marker-index unit coverage format dist test e2e installed conformance servers guards contract acceptance record cluster kolla images soak mutants check bench docs generate cases lock clean debian

help:  ## list the targets
	@grep -hE '^[a-z0-9]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 14

demo:  ## run a demo from scratch (DEMO=NAME: ldap, active-directory, sign-on, federation, existing, adoption, cinder, teams, pocketid, delegation, glance, heat, horizon, workload or cloud; KEEP=1, VERBOSE=1, CEPH=20)
	@$(MAKE) --silent --no-print-directory --jobs=2 .venv/.ready demo-packages
ifneq ($(filter $(DEMO),active-directory adoption cloud existing federation glance heat horizon pocketid sign-on workload),)
	@$(PY) demos/$(subst -,_,$(DEMO)).py
else
	@.venv/bin/moorage demo $(DEMO) $(if $(CEPH),--ceph $(CEPH)) $(if $(KEEP),--keep) $(if $(VERBOSE),--verbose)
endif

demo-packages:
	@$(APT) $(DEMO_PACKAGES_$(DEMO))

# One process imports every test file and caches its bytecode. With MARKER_INDEX, later workers import only their files.
marker-index: .venv/.ready
	@$(PY) -m pytest --collect-only -qq --write-marker-index=$(MARKER_INDEX) tests | sed '/^tests.*: [0-9]*$$/d'

unit: .venv/.ready  ## run the quick, synchronous part of `make test`
	@$(PYTEST) -m "$(LOCAL) and not asyncio and not integration$(if $(TESTS),, and not slow)" $(NOT_UNIT:%=--ignore=tests/%) $(or $(TESTS),tests)

test: .venv/.ready  ## run the tests that need no root and no external server (SLOW=1 or TESTS=PATH includes the slow ones)
	@$(PYTEST) -m "$(LOCAL)$(if $(SLOW)$(TESTS),, and not slow)" $(or $(TESTS),tests)

coverage: .venv/.ready  ## run `make test SLOW=1` with branch coverage, and write a report to htmlcov/
	@$(PYTEST) -m "$(LOCAL)" --cov=moorage --cov=moorage_auth --cov-branch --cov-report=html $(or $(TESTS),tests)
	@echo "lines and branches covered: $$($(PY) -m coverage report --format=total --precision=1)%"

e2e: .venv/.ready  ## run the tests on real Keystone, OpenLDAP, Apache, databases and sandboxes (needs root)
	@$(APT) $(TEST_SERVERS)
	@$(PY) tools/testbeds/conformance.py helm
	@$(PYTEST) -m "e2e and not conformance and not soak and not acceptance" $(or $(TESTS),tests)

installed: .venv/.ready  ## test the wheels outside the checkout, with the newest and the oldest dependencies (needs root)
	@$(APT) $(PODS) slapd curl python3-venv uidmap
	@$(PY) -m pytest -m "not acceptance" $(or $(TESTS),tests/installed)

conformance: .venv/.ready  ## run the tests on kube-apiserver, etcd, SPIRE, OPA and Keycloak (installed once, cached)
	@$(APT) $(PODS) slapd mariadb-server memcached apache2-bin $(APACHE_AUTH) chromium curl jq lua5.1 $(JAVA)
	@$(PY) tools/testbeds/conformance.py
	@$(PY) tools/testbeds/keycloak.py
	@$(PYTEST) -m "conformance and not record and not soak and not acceptance" $(or $(TESTS),tests/conformance tests/delegation tests/e2e/drill tests/e2e/federation tests/e2e/kubernetes tests/e2e/pocketid tests/keystone tests/pocketid tests/real tests/schema)

servers: .venv/.ready  ## run e2e, conformance and the README on the installed wheels, in one session that shares servers
	@$(APT) $(TEST_SERVERS) python3-venv uidmap jq lua5.1 $(JAVA)
	@$(PY) tools/testbeds/conformance.py
	@$(PY) tools/testbeds/keycloak.py
	@$(PYTEST) -m "(e2e or conformance) and not record and not soak and not acceptance" $(or $(TESTS),--with-installed $(FURTHER_INSTALLATIONS:%=--ignore=tests/installed/test_%.py) tests)

guards: .venv/.ready  ## test each of Cinder's patches on its real code, and with that patch turned off (needs root; not in CI)
	@$(APT) $(PODS) $(CEPH_SERVERS)
	@$(PY) -m pytest $(or $(TESTS),tests/e2e/cinder/test_guards.py)

contract: .venv/.ready  ## test an empty, disposable Pocket-ID; WRITES to it (environment: POCKETID_URL, POCKETID_API_KEY_FILE)
	@echo "These tests create and delete users, groups, clients and APIs on the server at POCKETID_URL."
	@MOORAGE_CONTRACT=1 $(PY) -m pytest -v --tb=short tests/pocketid/contract/test_operations.py

acceptance: .venv/.ready  ## run the slow suites, and the tests on other releases (needs root; not in CI)
	@$(APT) $(TEST_SERVERS) python3-venv uidmap haproxy iproute2 nftables libfaketime $(SWIFT) $(JAVA) $(NFS_VM) $(DIRSRV) $(LEMONLDAP)
	@$(PY) tools/testbeds/conformance.py spire rabbitmq helm etcd kubernetes gophercloud cinder-csi opentofu tofu-provider
	@$(PY) tools/testbeds/conformance.py neighbours cert-manager-crds flux flux-crds
	@$(PY) tools/testbeds/keycloak.py
	@$(PYTEST) -m acceptance $(or $(TESTS),tests)
	@$(if $(TESTS),,$(PY) -m pytest tests/installed)
	@$(if $(TESTS),,for version in $(OLDER_POCKETIDS); do MOORAGE_TEST_POCKETID_VERSION=$$version $(MAKE) --no-print-directory test TESTS="$(POCKETID_TESTS)"; done)

record: .venv/.ready  ## compare the embedded API server with kube-apiserver 1.36 (built once), and renew the recordings
	@$(PY) tools/testbeds/conformance.py etcd reference
	@$(PYTEST) -m "record and not acceptance" $(or $(TESTS),tests/conformance)

cluster: .venv/.ready  ## test the images and the chart on a real kubelet (needs root; LDAP=1 runs only that part; KEEP=1)
	@$(APT) mmdebstrap slapd $(if $(LDAP),,$(CEPH_SERVERS) $(JAVA) mariadb-server jq)
	@tools/testbeds/cluster/run.sh $(TESTS)

kolla: .venv/.ready  ## follow the guides on a cloud that kolla-ansible deploys (needs root; not in CI; KEEP=1; UP=1 only starts it)
	@$(APT) mmdebstrap procps $(NODE)
	@tools/testbeds/kolla/run.sh $(TESTS)

images:  ## build the container images (REGISTRY=HOST/PATH, PUSH=1, IMAGES="moorage keystone", ENGINE=docker, BASE=IMAGE, PYTHON_BASE=IMAGE, CEPH_SOURCES=FILE)
	@python3 tools/images.py --engine="$(ENGINE)" --registry="$(REGISTRY)" --base="$(BASE)" --python-base="$(PYTHON_BASE)" --ceph-sources="$(CEPH_SOURCES)" --flags="$(BUILD_FLAGS)" $(if $(PUSH),--push) $(IMAGES)

soak: .venv/.ready  ## fuzz the delegation service, and run the longest end-to-end tests
	@$(APT) $(PODS) slapd mariadb-server apache2-bin $(CEPH_SERVERS) $(JAVA)
	@$(UV) pip install -q --compile-bytecode --python .venv --require-hashes -r locks/soak.txt
	@$(PY) tools/testbeds/keycloak.py
	@$(PY) -m pytest -m "soak and not acceptance" $(or $(TESTS),tests/delegation/soak tests/e2e tests/gate)

mutants: .venv/.ready  ## check that tests catch faults in the code that guards data and access (MODULE=PATH checks one module)
	@$(UV) pip install -q --compile-bytecode --python .venv --require-hashes -r locks/mutants.txt
	@$(PY) -m tools.mutants $(MODULE)

check: .venv/.ready  ## check formatting, lint, types, import layers and generated files
	@.venv/bin/ruff format --check --quiet . && echo "format: ok"
	@.venv/bin/ruff check --quiet . && echo "lint: ok"
	@.venv/bin/mypy --no-error-summary && echo "types: ok"
	@.venv/bin/lint-imports >.venv/imports.log 2>&1 || { cat .venv/imports.log; exit 1; } && echo "import contract: ok"
	@$(PY) tools/import_cycles.py && echo "import cycles: none"
	@$(PY) tools/pure_modules.py && echo "pure modules: ok"
	@$(PY) tools/generators/generate.py --check && echo "generated files: ok"
	@$(PY) tools/cases.py --check && echo "case ids: ok"

format: .venv/.ready  ## format the code, and apply ruff's safe fixes
	@.venv/bin/ruff check --quiet --fix-only .
	@.venv/bin/ruff format --quiet .

dist: .venv/.ready  ## build the wheels, the agent's file and the chart package in dist/ (REGISTRY=HOST/PATH, as for `make images`)
	@$(PY) tools/generators/generate.py --check
	@rm -f "$(DIST)"/moorage[-_]*.whl "$(DIST)"/moorage-*.tgz
	@for project in . packages/moorage-auth packages/moorage-agent; do $(UV) build -q --wheel --python $(PY) --out-dir "$(DIST)" $$project; done
	@cp packages/moorage-agent/moorage_agent.py "$(DIST)"
	@command -v helm >/dev/null || $(PY) tools/testbeds/conformance.py helm
	@PATH="$$PATH:$${MOORAGE_CACHE:-$$HOME/.cache/moorage}/helm-3.19.0/bin" $(PY) tools/package_chart.py --registry="$(REGISTRY)" "$(DIST)"
	@ls "$(DIST)"

bench: .venv/.ready  ## measure speed and memory as ratios against other tools
	@$(APT) $(PODS) slapd apache2-bin $(DATABASES) rabbitmq-server chromium
	@$(UV) pip install -q --compile-bytecode --python .venv --require-hashes -r locks/bench.txt
	@$(PY) tools/testbeds/conformance.py etcd kubernetes hydra peer-operator opentofu tofu-provider
	@$(PY) -m bench

docs: .tools/docs/.ready  ## build the searchable manual in site/ (SERVE=1 serves it on 127.0.0.1:8000)
	@.tools/docs/bin/mkdocs $(if $(SERVE),serve,build --site-dir "$(or $(SITE),site)") --strict

generate: .venv/.ready  ## regenerate CRDs, reference pages and Containerfiles
	@$(PY) tools/generators/generate.py

cases: .venv/.ready  ## list the case IDs that no test covers
	@$(PY) tools/cases.py

lock: .tools/bin/uv  ## update the lock files (UPGRADE=1 takes the newest allowed versions)
	@$(COMPILE_OWN) pyproject.toml --group dev -o locks/dev.txt
	@$(COMPILE_OWN) pyproject.toml --group dev --group bench --constraint locks/dev.txt -o locks/bench.txt
	@$(COMPILE_OWN) pyproject.toml --group image --no-emit-package uv --constraint locks/dev.txt -o locks/image.txt
	@# Schemathesis needs an older jsonschema-rs than the other tests use.
	@grep -oP '^(?!jsonschema-rs=)\S+==\S+' locks/dev.txt | $(COMPILE_OWN) --group soak --constraint - -o locks/soak.txt
	@$(COMPILE_OWN) --group mutants --constraint locks/dev.txt -o locks/mutants.txt
	@$(COMPILE_OPENSTACK) --group glance -o locks/glance.txt
	@$(COMPILE_OPENSTACK) --group heat -o locks/heat.txt
	@$(COMPILE_OWN) --group docs -o locks/docs.txt
	@for input in locks/*.in; do $(COMPILE_OPENSTACK) $$input -o $${input%.in}.txt; done
	@echo "uv==$$($(UV) --version | cut -d' ' -f2)" | $(COMPILE_OWN) - -o locks/uv.txt

debian:  ## install the Debian packages of all tests, without starting or enabling their services
	@$(APT) $(TEST_SERVERS) jq

clean:  ## remove environments and caches from this checkout
	rm -rf dist site htmlcov .coverage .venv .tools .mypy_cache .ruff_cache .pytest_cache .hypothesis .import_linter_cache

.tools/bin/uv: locks/uv.txt
	@python3 -m venv .tools || { $(APT) python3-venv && rm -rf .tools && python3 -m venv .tools; }
	@.tools/bin/python -m pip install -q --disable-pip-version-check --require-hashes -r locks/uv.txt
	@touch $@

.tools/docs/.ready: .tools/bin/uv locks/docs.txt
	@$(UV) venv -q --clear --python "$(PYTHON)" .tools/docs
	@$(UV) pip sync -q --python .tools/docs --require-hashes locks/docs.txt
	@touch $@

.venv/.ready: .tools/bin/uv .python-version locks/dev.txt pyproject.toml packages/moorage-auth/pyproject.toml
	@echo "python environment: installing from locks/dev.txt"
	@[ .venv/pyvenv.cfg -nt .python-version ] || $(UV) venv -q --clear --python "$(PYTHON)" .venv
	@$(UV) pip sync -q --compile-bytecode --python .venv --require-hashes locks/dev.txt
	@$(UV) pip install -q --python .venv --no-deps -e . -e packages/moorage-auth
	@touch $@
