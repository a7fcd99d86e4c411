# Compares the locked dependencies with the published security advisories.
name: Dependency audit

on:
  pull_request:
    paths: [Cargo.lock, viewer/package-lock.json]
  # An advisory can appear without any change to the repository.
  schedule:
    - cron: "43 5 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  crates:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: cargo install --locked cargo-audit
      - run: cargo audit

  page:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # Only the packages that are bundled into the run page reach users.
      - run: npm audit --omit=dev
        working-directory: viewer
