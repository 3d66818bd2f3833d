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
    # A change runs the gate. The nightly run adds parts of the release check.
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(contains(fromJSON('["push", "pull_request"]'), github.event_name) && '["gate"]' || '["gate", "store", "e2e", "sim", "client", "cli", "cluster", "kube", "deploy", "ui", "docs", "nodes", "faults", "seeds", "mutants", "fuzz", "memory", "kube-faults"]') }}
    name: ${{ matrix.part }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.part == 'gate' && 45 || 240 }}
    # The parts install Debian's packages, and the tests make network namespaces.
    container:
      image: node:24-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests build the previous release from the history.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-go@v6
        with:
          go-version: '1.26'
          cache: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: apt-get update && apt-get install --yes --no-install-recommends iproute2 maven default-jdk-headless
      - uses: actions/cache@v4
        with:
          path: ~/.cache/keel/tools
          key: tools-${{ matrix.part }}-${{ hashFiles('scripts/tools.mjs', 'scripts/generate/kubernetes.json') }}
          restore-keys: tools-
      - if: matrix.part == 'gate'
        run: bash .ci/run
      - if: matrix.part != 'gate'
        run: npm run check:release -- ${{ matrix.part }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: findings-${{ matrix.part }}
          path: |
            fuzz-findings/
            sim-ledger.jsonl
          if-no-files-found: ignore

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
      - run: npm run suite -- package
      - run: npm test

  mutation:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: npm run mutate -- src/store/raft src/store/storage/wal src/store/storage/backend src/store/mvcc --sample 200
      - run: npm run mutate -- src/store/server src/client/concurrency --sample 100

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
