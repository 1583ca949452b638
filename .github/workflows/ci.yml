# Runs the first stage and every part of the second stage, side by side. Together they equal `.ci/run --all`.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    name: ${{ matrix.part }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      # A newcomer's Node.js. pnpm installs the version that Distri needs.
      image: node:20-bookworm
      # Tests create network namespaces and mount small volumes. --init reaps the processes that they kill.
      options: --privileged --init
    defaults:
      run:
        shell: bash
    strategy:
      fail-fast: false
      matrix:
        part:
          - test
          - long
          - postgres
          - commands
          - releases
          - previous
          - upgrade
          - torture
          - costs
          - e2e
          - installing
          - tutorial
          - packages
          - template
          - runtimes
          - proxy
          - fuzz
          - benchmarks
          - limits
          - repair
          - archive
          - conformance
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - name: Run ${{ matrix.part }}
        env:
          PART: ${{ matrix.part }}
          DISTRI_DATA: /tmp/third-party
        run: |
          git config --global --add safe.directory '*'
          npm install --global npm@11
          .ci/fetch-data "$DISTRI_DATA"
          source .ci/setup
          if [[ $PART == benchmarks ]]; then
            apt-get install -y -qq --no-install-recommends etcd-server
          fi
          if [[ $PART == test ]]; then
            npx -y pnpm@12 test
          else
            npx -y pnpm@12 test-release "$PART" --all
          fi
