# This workflow has been checked with actionlint, but none of its jobs has ever run, and that includes the nightly ones.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 3 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  linux:
    name: .ci/run
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # The script installs Debian's packages, and the tests make network namespaces.
    container:
      image: node:24-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests build the earlier releases from the history.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-go@v6
        with:
          go-version: '1.26'
          cache: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: ~/.cache/keel/tools
          key: tools-${{ hashFiles('scripts/tools.mjs', 'scripts/generate/kubernetes.json') }}
          restore-keys: tools-
      - run: bash .ci/run

  systems:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: npm run test:package
      - run: npm test

  nightly:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        script:
          - sim -- --seeds 2000
          - sim:mutants
          - test:faults -- --seconds 1800
          - suite -- kube-faults --runs 1000
          - suite -- memory-mixes
          - mutate -- src/store/raft src/store/storage/wal src/store/storage/backend src/store/mvcc --sample 200
          - mutate -- src/store/server src/client/concurrency --sample 100
          - suite -- fuzz --minutes 2
          - test:package -- --git
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - name: Allow the network namespaces in which whole servers are fuzzed
        run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: npm run ${{ matrix.script }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: findings-${{ strategy.job-index }}
          path: |
            fuzz-findings/
            sim-ledger.jsonl
          if-no-files-found: ignore

  guest:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # The guest's kernel is a package of Debian, and keeps the guest's memory in /dev/shm.
    container:
      image: node:24-bookworm
      options: --privileged --init --tmpfs /dev/shm:exec,size=5g
    steps:
      - uses: actions/checkout@v5
      - run: apt-get update && apt-get install --yes --no-install-recommends mmdebstrap user-mode-linux qemu-user buildah iproute2 gcc libc6-dev
      # buildah needs a folder that is not on the container's own overlay file system.
      - run: XDG_CACHE_HOME="$RUNNER_TEMP" npm run suite -- guest
