#!/usr/bin/env bash
# Records a cluster's data and outputs in ../files/raftkv. The argument is the absolute path of `raftkv`, built at fe91360a.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
raftkv=$1
rm -rf "$here/../files/raftkv"
mkdir -p "$here/../files/raftkv"
cd "$here/../files/raftkv"
cp "$here/cluster.toml" "$here/secret" .
export RAFTKV_ENDPOINTS=127.0.0.1:54695,127.0.0.1:43831,127.0.0.1:33617 RAFTKV_SECRET_FILE=secret
servers=()
start() { "$raftkv" server --config cluster.toml --id "$1" & servers+=($!); }
trap 'kill $(jobs -p) 2>/dev/null || true; rm cluster.toml secret' EXIT
client() { "$raftkv" "$@" --timeout 30 --json; }

start 1
start 2
start 3
sleep 2
for n in $(seq 40); do client put "key$((n % 8))" "value $n" > put.json; done
client delete key0 > delete.json
client txn --if 'version(key1) = 5' --then 'put lock taken' --then 'get key1' > txn.json
client get key1 > get.json
client members > members.json
client transfer > transfer.json
timeout 3 "$raftkv" watch --prefix '' --since 1 --json > watch.json || true
# Server 3 crashes and misses the last write.
kill -KILL "${servers[2]}"
client put last 'without server 3' > /dev/null
client status > status.json

# A lease, and the user `app`, who may use only `lock`. Keys are in base64.
etcd() { curl --silent --show-error --fail-with-body --noproxy '*' "http://127.0.0.1:51403/v3/$1" --data "${@:2}"; }
etcd lease/grant '{"ID": 7, "TTL": 3600}'
for name in root app; do
    etcd auth/role/add "{\"name\": \"$name\"}"
    etcd auth/user/add "{\"name\": \"$name\", \"password\": \"password of $name\"}"
    etcd auth/user/grant "{\"user\": \"$name\", \"role\": \"$name\"}"
done
etcd auth/role/grant '{"name": "app", "perm": {"permType": "READWRITE", "key": "bG9jaw=="}}'
etcd auth/enable '{}'

kill -TERM "${servers[0]}" "${servers[1]}"
wait

# The benchmark writes keys of its own, so it runs on a copy.
cp -r data kept
start 1
start 2
sleep 2
client bench --commands 10 --keys 2 --clients 1 > bench.json
kill -TERM "${servers[3]}" "${servers[4]}"
wait
rm -r data
mv kept data
