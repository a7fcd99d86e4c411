# The checks that must pass before a change is merged.
name: Tests

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: tests-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/rust
      - uses: ./.github/actions/test-tools
      - run: .ci/run
        env:
          # The script would otherwise install a missing Chromium, which needs root.
          CHROMIUM: /usr/bin/google-chrome
