name: Nightly
on:
  schedule: [{ cron: "0 3 * * *" }]
  workflow_dispatch:
permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      suites: ${{ steps.list.outputs.suites }}
    steps:
      - uses: actions/checkout@v5
      - id: list
        shell: bash
        # ci.yml runs `release` and `slurm` for every change.
        run: |
          suites=$(.ci/nightly --list | jq --raw-input --null-input --compact-output '[inputs | split(" ")[0]] - ["release", "slurm"]')
          echo "suites=$suites" >>"$GITHUB_OUTPUT"

  suite:
    needs: list
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.list.outputs.suites) }}
    container:
      image: rust:1.100-bookworm
      options: --privileged
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: "26" }
      - uses: mamba-org/setup-micromamba@v3
      - run: rustup component add clippy rustfmt
      - run: git config --global --add safe.directory '*'
      - run: echo 0 >/proc/sys/kernel/apparmor_restrict_unprivileged_userns
      - run: .ci/nightly ${{ matrix.suite }}
      # The workflow cannot push, so a maintainer commits this line.
      - run: sed -n '/^${{ matrix.suite }} /p' .ci/nightly-passes.txt >>"$GITHUB_STEP_SUMMARY"
