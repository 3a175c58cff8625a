name: Nightly
on:
  schedule: [{ cron: "0 3 * * *" }]
  workflow_dispatch:
permissions:
  contents: read

jobs:
  suite:
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        # ci.yml runs `release` and `slurm` for every change.
        suite: [bare, wheel, arm64, macos, field, long, user, examples, edits, sweeps, known-bugs, servers, images, mcp-servers, sdks, providers, applications, fuzz, turmoil, licenses, advisories]
    container:
      image: rust:1.95-bookworm
      options: --privileged
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: "22" }
      - uses: mamba-org/setup-micromamba@v3
      - run: rustup component add clippy rustfmt
      - run: git config --global --add safe.directory '*'
      - run: echo 0 >/proc/sys/kernel/apparmor_restrict_unprivileged_userns
      - run: .ci/nightly ${{ matrix.suite }}
