#!/bin/bash
# base.sh FILE: packs a minimal system with make and git, from the distribution and the mirror that apt uses.
# Together with Go, it replaces the Dockerfile's base image. It needs root. FILE is complete or absent.
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin
# In namespaces of its own, no mount and no process of a package outlives this script.
[ $$ = 1 ] || exec unshare --mount --pid --fork --kill-child --mount-proc "$0" "$@"
mkdir -p "$(dirname "$1")"
work=$(mktemp -d "$1.XXXXXX")
trap 'rm -rf --one-file-system "$work"' EXIT
trap 'exit 130' INT TERM HUP

suite=$(. /etc/os-release && echo "$VERSION_CODENAME")
mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' "Release: $suite" 'Component: main' | sed -n 1p)
# Cloud images keep a list of mirrors in a file.
[[ $mirror != mirror+file:* ]] || mirror=$(awk '/^[a-z]/ { print $1; exit }' "$(realpath "${mirror#mirror+file:}")")
[ -n "$mirror" ] || { echo "apt has no source for $suite: add one to /etc/apt/sources.list" >&2; exit 1; }

debootstrap --variant=minbase --include=make,git "$suite" "$work/root" "$mirror" >"$work/log" 2>&1 </dev/null ||
  { tail -n 30 "$work/log" >&2; exit 1; }
tar -C "$work/root" --numeric-owner --exclude=./var/{cache,lib}/apt --exclude=./usr/share/{doc,locale,man} --exclude='./dev/*' -cf "$work/base.tar" .
mv "$work/base.tar" "$1"
