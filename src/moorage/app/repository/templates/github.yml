# Every job runs the default branch's copy of this file, so no branch can edit a script that has a credential. See README.md.
name: Moorage

on:
  pull_request_target:
    branches: [main]
  push:
    branches: [main]
  schedule:
    - cron: "17 * * * *"

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  OS_CLOUD: "CLOUD_PLACEHOLDER"
  MOORAGE_PACKAGE: ${{ vars.MOORAGE_PACKAGE }}

jobs:
  # It takes the request's manifests as data, and runs nothing of that branch.
  request:
    if: github.event_name == 'pull_request_target'
    runs-on: ubuntu-latest
    container: python:3.14
    environment: plan
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with: {ref: main, fetch-depth: 0}
      - &prepare
        name: Prepare
        env:
          CLOUDS_YAML: ${{ secrets.CLOUDS_YAML }}
          SECRETS_YAML: ${{ secrets.SECRETS_YAML }}
        run: |
          pip install --quiet "$MOORAGE_PACKAGE"
          git config --global safe.directory '*'
          git config user.name Moorage
          git config user.email moorage@users.noreply.github.com
          printenv CLOUDS_YAML > clouds.yaml
          printenv SECRETS_YAML > secrets.yaml
      - name: Plan the result of the merge
        env:
          NUMBER: ${{ github.event.number }}
        run: |
          git fetch origin "refs/pull/$NUMBER/head:refs/request"
          git config core.symlinks false  # a link could lead to a credential
          git worktree add --detach request
          git -C request merge --no-edit refs/request
          moorage plan request/cloud --old cloud --state request/cloud.state --prune -o markdown >> "$GITHUB_STEP_SUMMARY" || [ $? = 4 ]

  merge:
    if: github.event_name == 'push'
    runs-on: ubuntu-latest
    container: python:3.14
    environment: apply
    concurrency: cloud  # one at a time, so that each job has the latest state
    steps:
      - &checkout
        uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          ref: main
          fetch-depth: 0
          ssh-key: ${{ secrets.DEPLOY_KEY }}
      - *prepare
      - &apply
        name: Apply
        run: moorage apply cloud secrets.yaml --state cloud.state --out files --prune --yes
      - &save
        name: Save the state, also after a failure
        if: always()
        run: |
          git add cloud.state
          git diff --cached --quiet || git commit --message "Save the state [skip ci]"
          save() { git pull --rebase origin main && git push origin HEAD:main; }
          save || save || save  # another request may be merged at the same moment
      - &keep
        name: Keep the state, in case it was not saved
        if: failure()
        uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with: {name: state, path: cloud.state}

  schedule:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    container: python:3.14
    environment: apply
    concurrency: cloud
    steps:
      - *checkout
      - *prepare
      - name: Look for drift
        run: moorage plan cloud secrets.yaml --state cloud.state --prune --allow-expired || touch drift
      - *apply
      - *save
      - *keep
      - name: Fail if there was drift
        run: test ! -e drift
