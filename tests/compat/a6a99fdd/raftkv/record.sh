#!/usr/bin/env bash
# Records a cluster's data and backup in ../files/raftkv. The argument is the absolute path of `raftkv`, built at a6a99fdd.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
raftkv=$1
rm -rf "$here/../files/raftkv"
mkdir -p "$here/../files/raftkv"
cd "$here/../files/raftkv"
cp "$here/cluster.toml" "$here/secret" .
export RAFTKV_ENDPOINTS=127.0.0.1:17802,127.0.0.1:17805,127.0.0.1:17808 RAFTKV_SECRET_FILE=secret
servers=()
start() { "$raftkv" server --config cluster.toml --id "$1" & servers+=($!); }
trap 'kill $(jobs -p) 2>/dev/null || true; rm cluster.toml secret' EXIT
client() { "$raftkv" "$@" --timeout 30 --json; }

start 1
start 2
start 3
sleep 2
for n in $(seq 40); do client put "key$((n % 8))" "value $n" > /dev/null; done
client delete key0 > /dev/null
client txn --if 'version(key1) = 5' --then 'put lock taken' --then 'get key1' > /dev/null
client transfer > /dev/null
timeout 3 "$raftkv" watch --prefix '' --since 1 --json > watch.json || true
# Server 3 misses the last write.
kill -TERM "${servers[2]}"
wait "${servers[2]}"
client put last 'without server 3' > /dev/null

# A lease, and the user `app`, who may use only `lock`. Keys are in base64.
etcd() { curl --silent --show-error --fail-with-body --noproxy '*' "http://127.0.0.1:17803/v3/$1" --data "${@:2}"; }
etcd lease/grant '{"ID": 7, "TTL": 3600}'
for name in root app; do
    etcd auth/role/add "{\"name\": \"$name\"}"
    etcd auth/user/add "{\"name\": \"$name\", \"password\": \"password of $name\"}"
    etcd auth/user/grant "{\"user\": \"$name\", \"role\": \"$name\"}"
done
etcd auth/role/grant '{"name": "app", "perm": {"permType": "READWRITE", "key": "bG9jaw=="}}'
etcd auth/enable '{}'

token=$(etcd auth/authenticate '{"name": "root", "password": "password of root"}' | sed -E 's/.*"token":"([^"]*)".*/\1/')
etcd maintenance/snapshot '{}' --header "Authorization: $token" | python3 -c '
import base64, json, sys
for line in sys.stdin:
    sys.stdout.buffer.write(base64.b64decode(json.loads(line)["result"]["blob"]))' > backup.db
kill -TERM "${servers[0]}" "${servers[1]}"
wait
