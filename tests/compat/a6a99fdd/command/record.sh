#!/usr/bin/env bash
# Records checkpoints and outputs in ../files. The argument is the absolute path of `mpcal-build`, built at a6a99fdd.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
files=$here/../files
scratch=$(mktemp -d)
trap 'rm -r "$scratch"' EXIT
cd "$scratch"
cp "$here"/faults.* "$files/stored.steps" .
mkdir -p "$files/json" "$files/distributed"
"$1" trace show stored.steps --message-format json > "$files/json/steps.json"
"$1" verify faults.tla --message-format json > "$files/json/holds.json"
"$1" verify --threads 1 --max-states 20 --checkpoint faults.checkpoint faults.tla
cp faults.checkpoint "$files"
"$1" verify --processes 2 --threads 1 --max-states 20 --checkpoint search faults.tla
cp -r search search.parts "$files/distributed"
