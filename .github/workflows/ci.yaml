# The hosted workflow. It runs the local tests and one real login. .ci/run has the other real-server suites.
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - run: make check test SLOW=1

  login:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    container:
      image: debian:12
      options: --privileged --init # pods need namespaces and mounts
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git make python3-venv
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - name: Log in to a real Keystone as a user of a real directory
        run: make demo

  cinder-guards:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    container:
      image: debian:12
      options: --privileged --init # pods need namespaces and mounts
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git make python3-venv
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - name: Test each patch on Cinder's real code, and with that patch turned off
        run: make guards

  newest-dependencies:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - name: Audit the locked dependencies of the operator's image
        run: pipx run pip-audit --disable-pip --requirement locks/image.txt
      - name: Test with the newest allowed dependencies
        if: ${{ !cancelled() }}
        run: make lock UPGRADE=1 && make test SLOW=1

  release:
    if: github.event_name == 'push' && github.ref_type == 'tag'
    needs: [test, login]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - name: Choose the registry
        run: echo "REGISTRY=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" >>"$GITHUB_ENV"
      - name: Build the wheels and the chart
        run: make dist REGISTRY="$REGISTRY"
      - name: Check that the tag names this version
        run: test -f "dist/moorage-${GITHUB_REF_NAME#v}.tgz"
      - name: Build and push the images
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          make images ENGINE=docker REGISTRY="$REGISTRY" PUSH=1
      # The chart has the name and the tag of the operator's image, so it needs a path of its own.
      - name: Push the chart
        run: |
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm push "dist/moorage-${GITHUB_REF_NAME#v}.tgz" "oci://$REGISTRY/charts"
      - name: Draft the release
        run: gh release create "$GITHUB_REF_NAME" dist/* --draft --verify-tag --notes "See CHANGELOG.md."
