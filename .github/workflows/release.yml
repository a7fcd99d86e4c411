# Builds `mpcal-build` and `raftkv` for a version tag, and attaches them to a draft release.
name: Release binaries

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  build:
    strategy:
      matrix:
        include:
          - { runner: ubuntu-24.04, target: x86_64-unknown-linux-gnu }
          - { runner: ubuntu-24.04-arm, target: aarch64-unknown-linux-gnu }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/rust
      - name: Check that the tag is the workspace's version
        run: grep --fixed-strings --line-regexp "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      # Separate builds keep one program's features out of the other's dependencies.
      - run: cargo build --locked --profile dist --package mpcal-build
      - run: cargo build --locked --profile dist --package raftkv
      - name: Try the binaries
        run: |
          target/dist/mpcal-build verify examples/dqueue/dqueue.tla
          target/dist/raftkv --help
      - name: Pack the archive
        env:
          ARCHIVE: mpcal-${{ github.ref_name }}-${{ matrix.target }}
        run: |
          mkdir "$ARCHIVE"
          cp target/dist/mpcal-build target/dist/raftkv LICENSE CHANGELOG.md "$ARCHIVE"
          tar -czf "$ARCHIVE.tar.gz" "$ARCHIVE"
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.target }}
          path: mpcal-*.tar.gz
          if-no-files-found: error

  draft:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          merge-multiple: true
      - run: sha256sum mpcal-*.tar.gz >SHA256SUMS
      - name: Create the draft
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          # A downloaded binary has neither a checkout nor cargo's record of its installation.
          NOTES: >-
            `init`, `run` and `verify --compiled` need the crates' sources. With these binaries, set
            `MPCAL_SOURCE=${{ github.server_url }}/${{ github.repository }}#${{ github.sha }}`.
        run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "$NOTES" mpcal-*.tar.gz SHA256SUMS
