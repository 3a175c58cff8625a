#!/usr/bin/env bash
# Regenerates the README's timeline image from a saved plan. Requires Chromium.
set -euo pipefail
cd "$(dirname "$0")/.."
page=$(mktemp --suffix .html)
trap 'rm -f "$page"' EXIT
# Exit code 1: the run still fails, as it should.
cargo run --release -- replay seeds/highest-seen-no-stale-effect-0.toml --html "$page" >/dev/null || [ $? = 1 ]
chromium --headless --no-sandbox --disable-gpu --hide-scrollbars --force-device-scale-factor=1.5 \
  --window-size=1180,810 --screenshot="$PWD/docs/timeline.png" "file://$page"
