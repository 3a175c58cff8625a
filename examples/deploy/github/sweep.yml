# Copy to .github/workflows. It expects holdover.toml, requirements.txt and the wheel (docs/start/install.md) in vendor/.
name: Sweep
on:
  schedule: [{ cron: "0 2 * * *" }]
  workflow_dispatch:
permissions:
  contents: read

jobs:
  shard:
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with: { python-version: "3.12" }
      - run: sudo apt-get update && sudo apt-get install --yes postgresql redis-server
      # Ubuntu restricts the user namespaces that contain each host.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: pip install -r requirements.txt vendor/holdover-*_"$(uname -m)".whl
      - run: holdover sweep holdover.toml --seeds 10000 --shard ${{ matrix.shard }}/${{ strategy.job-total }} --store results
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: shard-${{ matrix.shard }}
          path: results
          overwrite: true

  merge:
    needs: shard
    if: always()
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - run: pipx install vendor/holdover-*_"$(uname -m)".whl
      - uses: actions/download-artifact@v7
        with: { pattern: shard-*, path: results, merge-multiple: true }
      - run: holdover merge results --strict --html report.html --junit report.xml
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: report
          overwrite: true
          path: |
            report.*
            seeds/
            holdover-seeds/
