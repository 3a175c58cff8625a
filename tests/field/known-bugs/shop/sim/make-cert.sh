#!/bin/sh
# Writes the fake's key, and a certificate with fixed dates around the system's `start-time`.
set -eu
sim=$(cd "$(dirname "$0")" && pwd)
scratch=$(mktemp -d)
trap 'rm -r "$scratch"' EXIT
cd "$scratch"

# OpenSSL 3.0 can set a start date only in `ca`, which needs these files.
touch index
cat >config <<CONFIG
[fake]
database = index
serial = serial
copy_extensions = copy
policy = names
[names]
commonName = supplied
CONFIG
openssl genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-256 -out "$sim/key.pem"
openssl req -new -key "$sim/key.pem" -subj /CN=api.stripe.com -addext subjectAltName=DNS:api.stripe.com -out request
openssl ca -batch -notext -config config -name fake -selfsign -keyfile "$sim/key.pem" -md sha256 -create_serial \
  -startdate 20200101000000Z -enddate 20400101000000Z -in request -outdir . -out "$sim/cert.pem"
