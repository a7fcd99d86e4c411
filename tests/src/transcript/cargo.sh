# A stand-in for cargo in the manual's sessions, where the real one would spend minutes on dependencies.
# BUILT is the directory of the workspace's executables, and DEPENDENCIES is the argument with which rustc finds its libraries.
set -eu

# The crates of `mpcal-build init` are already built.
if test "$*" != "build --bins --examples"; then
    program=$BUILT/first-queue
    if test -f counter.tla; then program=$BUILT/first; fi
    if test "$1" = build; then
        printf '{"executable": "%s"}\n' "$program"
        exit
    fi
    shift
    if test "${1-}" = --; then shift; fi
    exec "$program" "$@"
fi

# The tutorial's crate is compiled from the reader's files, against the workspace's libraries. A library may have
# several builds, whose traits differ. Those that fit together are the ones whose hashes `mpcal_tests` records.
tests=$(ls -t "$BUILT"/build/mpcal-tests/*/out/libmpcal_tests-*.rmeta | while read -r metadata; do
    if test -f "${metadata%.rmeta}.rlib"; then echo "$metadata"; break; fi
done)

# Runs rustc with the dependencies in the table $1 of the manifest.
compile() {
    table=$1
    shift
    for name in $(sed -n "/^\[$table\]/,/^\$/s/ = .*//p" Cargo.toml | tr - _); do
        for library in "$BUILT"/build/*/*/out/"lib$name"-*.rlib; do
            hash=${library##*-}
            if LC_ALL=C grep -qF "${hash%.rlib}" "$tests"; then set -- "$@" --extern "$name=$library"; fi
        done
    done
    rustc --edition 2024 -D warnings -C strip=debuginfo -C codegen-units=1 "$DEPENDENCIES" "$@"
}

for path in $(sed -n 's/.*path = "\([^"]*\)".*/\1/p' Cargo.toml); do
    ls "$path/Cargo.toml" > /dev/null
done

export CARGO_MANIFEST_DIR="$PWD" OUT_DIR="$PWD/target/out"
mkdir -p "$OUT_DIR" target/debug/examples
test target/build -nt build.rs || compile build-dependencies build.rs -o target/build
target/build > /dev/null
compile dependencies src/main.rs -o "target/debug/$(sed -n 's/^name = "\(.*\)"/\1/p' Cargo.toml)"
for example in examples/*.rs; do
    compile dependencies "$example" --out-dir target/debug/examples
done
