#!/bin/sh
# Checks MC.tla on the machines in hosts.txt. Each machine has the same files in the directory `model`.
index=0
for host in $(sed 's/:[0-9]*$//' hosts.txt); do
  ssh -n "$host" "cd model && mpcal-build verify --hosts hosts.txt --process $index MC.tla" &
  if [ "$index" = 0 ]; then first=$!; fi
  index=$((index + 1))
done
wait "$first"
