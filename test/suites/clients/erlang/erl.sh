#!/bin/sh
# Starts the Erlang that install.sh has unpacked. Debian's own script works only in /usr/lib.
here=$(cd "$(dirname "$0")" && pwd)
ROOTDIR=$here/debian/usr/lib/erlang
BINDIR=$(echo "$ROOTDIR"/erts-*/bin)
ERL_LIBS=$(echo "$here"/debian/usr/lib/rabbitmq/lib/*/plugins)
export ROOTDIR BINDIR ERL_LIBS EMU=beam PROGNAME=erl ERL_CRASH_DUMP_SECONDS=0
# Without busy waiting, Erlang leaves the cores to the members.
exec "$BINDIR/erlexec" +S 1 +sbwt none +sbwtdcpu none +sbwtdio none -noshell -kernel logger_level none -pa "$here" "$@"
