#!/bin/sh
# Runs Portolan with the Node.js in its archive. Link to this file from a directory on your PATH.
self=$0
case $self in */*) ;; *) self=./$self ;; esac
while [ -L "$self" ]; do
  target=$(command -p readlink "$self") || exit 2
  case $target in /*) self=$target ;; *) self=${self%/*}/$target ;; esac
done
home=${self%/*}
if [ ! -f "$home/bin/portolan.js" ]; then
  echo "portolan: $self needs the other files of its archive; link to it with ln -s instead of copying it" >&2
  exit 2
fi
exec "$home/runtime/node" "$home/bin/portolan.js" "$@"
