name: holdover
description: Sweeps a system under injected faults, annotates each failure at its source line, and uploads the report.

inputs:
  system-file:
    description: The system file, relative to the working directory.
    default: holdover.toml
  args:
    description: Further arguments of `holdover sweep`. Quotes group words, and nothing is expanded.
    default: --depth effects
  working-directory:
    description: The directory in which the sweep runs and saves its plans.
    default: .
  artifact-name:
    description: The name of the artifact with the reports and the new plans. Each job of a matrix needs its own.
    default: holdover-report

outputs:
  report-directory:
    description: The directory with report.html, junit.xml and the new plans.
    value: ${{ steps.prepare.outputs.report-directory }}

runs:
  using: composite
  steps:
    - name: Set up the runner
      id: prepare
      shell: bash
      run: '"$GITHUB_ACTION_PATH/.ci/action" prepare'

    - name: Restore holdover
      id: cache
      uses: actions/cache/restore@v5
      with:
        path: ${{ steps.prepare.outputs.install-directory }}
        key: ${{ steps.prepare.outputs.cache-key }}

    - name: Build holdover
      if: steps.cache.outputs.cache-hit != 'true'
      shell: bash
      run: '"$GITHUB_ACTION_PATH/.ci/action" build'

    # `actions/cache` would save the build only if the sweep passes.
    - name: Save holdover
      if: steps.cache.outputs.cache-hit != 'true'
      uses: actions/cache/save@v5
      with:
        path: ${{ steps.prepare.outputs.install-directory }}
        key: ${{ steps.prepare.outputs.cache-key }}

    - name: Sweep
      shell: bash
      run: '"$GITHUB_ACTION_PATH/.ci/action" sweep'
      env:
        ACTION_SYSTEM_FILE: ${{ inputs.system-file }}
        ACTION_ARGS: ${{ inputs.args }}
        ACTION_WORKING_DIRECTORY: ${{ inputs.working-directory }}
        ACTION_REPORT_DIRECTORY: ${{ steps.prepare.outputs.report-directory }}

    - name: Upload the report
      if: always() && steps.prepare.outcome == 'success'
      uses: actions/upload-artifact@v6
      with:
        name: ${{ inputs.artifact-name }}
        path: ${{ steps.prepare.outputs.report-directory }}
        if-no-files-found: ignore
        overwrite: true
