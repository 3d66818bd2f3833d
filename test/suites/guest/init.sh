#!/bin/sh
# The guest's first process. It prepares the service that runs the suite's commands, and becomes systemd.
set -e
mkdir -p /share
mount -t hostfs none /share
if [ ! -e /etc/systemd/system/suite.service ]; then
  echo guest >/etc/hostname
  echo '127.0.0.1 localhost guest' >/etc/hosts
  : >/etc/resolv.conf
  cat >/etc/systemd/system/suite.service <<'END'
[Service]
User=root
OOMPolicy=continue
ExecStart=bash /share/keel/test/suites/guest/shell.sh
[Install]
WantedBy=multi-user.target
END
  ln -s ../suite.service /etc/systemd/system/multi-user.target.wants/
  # Every process is slow here, and nobody logs in.
  for unit in getty.target timers.target e2scrub_reap.service systemd-logind.service ldconfig.service; do
    ln -s /dev/null /etc/systemd/system/$unit
  done
  sync
fi
exec /sbin/init
