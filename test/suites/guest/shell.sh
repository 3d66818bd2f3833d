#!/bin/bash
# Runs the files 0.sh, 1.sh, ... of /share/commands as they appear. Each leaves its output and then its status beside it.
cd /share/commands || exit
# A read from a pipe that stays empty pauses without a new process.
exec 9<> <(:)
for ((n = 0; ; n++)); do
  until [ -e $n.sh ]; do read -rt 0.05 -u 9; done
  (cd; set -eo pipefail; . /share/commands/$n.sh) </dev/null >$n.out 2>&1 9<&-
  echo $? >$n.status
done
