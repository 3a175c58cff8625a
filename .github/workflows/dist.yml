# Builds and tests the wheels and archives. It publishes nothing: they are attached to the workflow's run.
name: Wheels and archives
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read

jobs:
  build:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { architecture: x86_64, runner: ubuntu-24.04 }
          - { architecture: aarch64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - run: rustup default 1.100
      - run: .ci/dist ${{ matrix.architecture }}
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/package/wheel target/dist/*.whl
      - uses: actions/upload-artifact@v6
        with:
          name: holdover-${{ matrix.architecture }}
          path: target/dist
