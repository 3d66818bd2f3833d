#!/bin/sh
# Debian has eetcd only inside RabbitMQ. The packages are unpacked here and not installed, so no service starts.
set -e
rm -rf debian
apt-get download rabbitmq-server erlang-base erlang-crypto erlang-ssl erlang-public-key erlang-asn1
for package in *.deb; do dpkg-deb --extract "$package" debian; done
rm ./*.deb
sh erl.sh -eval '{ok, load} = compile:file(load, [report]), halt().'
