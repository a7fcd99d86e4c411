#!/bin/sh
# A stand-in for a generated node program. It counts its starts in its data directory, and obeys a few requests.
if [ "$1" = --print-cluster ]; then
  printf '[[node]]\nname = "%s"\naddress = "127.0.0.1:%s"\n' a "$3" b $(($3 + 1))
  exit
fi
name=$4 data=${6:-own-$4}
mkdir -p "$data" && echo >> "$data/starts"
if [ "$name" = broken ]; then
  echo "address already in use" >&2
  sleep 0.2
  exit 1
fi
trap 'echo draining; exit 0' TERM
echo "start $(grep -c '' "$data/starts")"
echo "$name is ready" >&2
while read -r request; do
  case $request in
    '"finish"') printf 'last words'; exit 0 ;;
    '"fail"') exit 3 ;;
    '"hang"') trap '' TERM; sleep 60 & echo "hanging $$ $!"; wait ;;
    *) echo "got $request" ;;
  esac
done
