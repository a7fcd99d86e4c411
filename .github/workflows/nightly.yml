# The checks that are too slow for every change.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  # Incremental state and debug information would fill the runner's disk.
  CARGO_INCREMENTAL: "0"
  CARGO_PROFILE_DEV_DEBUG: "0"

jobs:
  nightly:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/rust
      - uses: ./.github/actions/test-tools
      - run: rustup target add x86_64-pc-windows-msvc aarch64-apple-darwin
      - run: cargo xtask nightly --minutes 240

  # The tests workflow runs one shard for each commit.
  all-shards:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/rust
      - uses: ./.github/actions/test-tools
      - run: .ci/run all
        env:
          # The script would otherwise install a missing Chromium, which needs root.
          CHROMIUM: /usr/bin/google-chrome
