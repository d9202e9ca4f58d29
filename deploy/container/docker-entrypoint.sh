#!/bin/sh
# Starts a drop-in image. Testcontainers' LocalStack module for Java calls it by this name.
# Its arguments are options of `meridian up`.
set -eu

# The moto image also takes the arguments of moto_server.
tls='' certificate='' key=''
if [ "${MERIDIAN_EMULATE:-}" = moto ]; then
  while [ $# -gt 0 ]; do
    case $1 in
      -p | --port) export MOTO_PORT="${2:?$1 needs a port}" && shift ;;
      --port=*) export MOTO_PORT="${1#*=}" ;;
      -p*) export MOTO_PORT="${1#-p}" ;;
      -H | --host) export MERIDIAN_HOST="${2:?$1 needs an address}" && shift ;;
      --host=*) export MERIDIAN_HOST="${1#*=}" ;;
      -H*) export MERIDIAN_HOST="${1#-H}" ;;
      -s | --ssl) tls=1 ;;
      -c | --ssl-cert) certificate=${2:?$1 needs a file} && shift ;;
      --ssl-cert=*) certificate=${1#*=} ;;
      -k | --ssl-key) key=${2:?$1 needs a file} && shift ;;
      --ssl-key=*) key=${1#*=} ;;
      -r | --reload) echo "warning: ignoring $1: Meridian has no such setting" >&2 ;;
      *) break ;;
    esac
    shift
  done
  if [ -n "$certificate$key" ]; then
    set -- --tls-certificate "$certificate" --tls-key "$key" "$@"
  elif [ -n "$tls" ]; then
    set -- --tls "$@"
  fi
  # The health check does not see this environment.
  echo "${MOTO_PORT:-5000}" >/tmp/moto-port
fi

# Whoever publishes the port decides who reaches it.
exec /meridian up --public "$@"
