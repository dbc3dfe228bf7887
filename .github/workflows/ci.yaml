# The hosted workflow. The real-server suites need Debian 12 and root, so they run through .ci/run instead.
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
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: make check test SLOW=1

  newest-dependencies:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Audit the locked dependencies of the operator's image
        run: pipx run pip-audit --disable-pip --requirement locks/image.txt
      - name: Test with the newest allowed dependencies
        if: ${{ !cancelled() }}
        run: make lock UPGRADE=1 && make test SLOW=1

  release:
    if: github.event_name == 'push' && github.ref_type == 'tag'
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v5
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
