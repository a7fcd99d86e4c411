#!/usr/bin/env bash
# Records the outputs of `mpcal-build` in ../files. The argument is the absolute path of that program, built at fe91360a.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
files=$here/../files
scratch=$(mktemp -d)
trap 'rm -r "$scratch"' EXIT
cd "$scratch"
cp "$here"/*.{tla,cfg} "$here"/../../stored.{tla,cfg} "$files/stored.steps" .
mkdir -p "$files/json"
while IFS=: read -r name arguments; do
    rm -f out.json
    { "$1" $arguments --message-format json 2>&1 || true; cat out.json 2>/dev/null || true; } > "$files/json/$name.json"
done < <(cat "$here"/{json,proofs}.txt)
