#!/bin/sh
# Usage: certificates.sh HOST...
#
# Makes certificates for Compose and Kubernetes, whose members share one. For plain machines, use "keel init".
# Writes into the current folder:
#   ca.crt, ca.key          a CA, valid for ten years, unless there is one already
#   tls/                    ca.crt, and the members' tls.crt and tls.key for those names or addresses and 127.0.0.1
#   client.crt, client.key  a certificate for a client
# The certificates are valid for a year. Run the script again to renew them.
set -eu
case ${1:--} in -*) echo "Usage: $0 HOST..." >&2; exit 2 ;; esac

names=IP:127.0.0.1
for host; do
  case $host in
    *:*) names=$names,IP:$host ;;
    *[!0-9.]*) names=$names,DNS:$host ;;
    *) names=$names,IP:$host ;;
  esac
done

new_key() { (umask 077; openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1.key"); }

issue() { # FILE COMMON_NAME EXTENSIONS
  new_key "$1"
  printf '%b\n' "$3" >"$1.ext"
  openssl req -new -key "$1.key" -subj "/CN=$2" |
    openssl x509 -req -CA ca.crt -CAkey ca.key -CAcreateserial -days 365 -extfile "$1.ext" -out "$1.crt"
  rm "$1.ext"
}

if [ ! -e ca.crt ]; then
  new_key ca
  openssl req -x509 -key ca.key -days 3650 -subj /CN=keel-ca -out ca.crt
fi
mkdir -p tls
cp ca.crt tls/
issue tls/tls keel-member "subjectAltName=$names\nextendedKeyUsage=serverAuth,clientAuth"
issue client client 'extendedKeyUsage=clientAuth'
