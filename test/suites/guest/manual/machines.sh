#!/bin/bash
# Makes three machines in the guest, at 10.0.0.1 to 10.0.0.3. Each is a container with its own systemd, /etc and /var, and lets root in
# by ssh. They share the guest's /usr and /srv/backup, and boot with the guest.
set -e
ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519
printf 'StrictHostKeyChecking accept-new\nLogLevel ERROR\n' >~/.ssh/config
mkdir -p /srv/backup

for n in 1 2 3; do
  root=/var/lib/machines/machine-$n
  mkdir -p $root/{usr/lib,var,root/.ssh}
  cp -a /{bin,etc,lib,lib64,sbin} $root
  cp /usr/lib/os-release $root/usr/lib
  cp ~/.ssh/id_ed25519.pub $root/root/.ssh/authorized_keys
  echo machine-$n >$root/etc/hostname
  systemd-id128 new >$root/etc/machine-id
  rm $root/etc/systemd/system/multi-user.target.wants/suite.service
  ln -s /usr/lib/systemd/system/ssh.service $root/etc/systemd/system/multi-user.target.wants
done

cat >/etc/systemd/system/bridge.service <<'END'
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -ec 'ip link add name lan up type bridge; ip address add 10.0.0.100/24 dev lan'
END
cat >/etc/systemd/system/machine@.service <<'END'
[Unit]
Requires=bridge.service
After=bridge.service
[Service]
ExecStartPre=sh -ec 'ip netns add m%i; ip link add name m%i up master lan type veth peer name eth0 netns m%i'
ExecStartPre=sh -ec 'ip -n m%i link set lo up; ip -n m%i link set eth0 up; ip -n m%i address add 10.0.0.%i/24 dev eth0'
ExecStart=systemd-nspawn --boot --keep-unit --register=no --directory=/var/lib/machines/machine-%i \
  --bind=/usr --bind=/srv/backup --network-namespace-path=/run/netns/m%i
Type=notify
KillMode=mixed
Delegate=yes
TimeoutSec=300
[Install]
WantedBy=multi-user.target
END
systemctl enable --now machine@{1,2,3}
