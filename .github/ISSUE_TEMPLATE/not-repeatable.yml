name: Nondeterministic run
description: A sweep or replay reported DIVERGES
body:
  - type: textarea
    id: plan
    attributes:
      label: Plan file
      description: The saved plan, or the seed and the system.
      render: toml
    validations:
      required: true
  - type: textarea
    id: difference
    attributes:
      label: First difference
      description: The line that starts with DIVERGES in the output of `sweep --check-determinism`.
      render: text
    validations:
      required: true
  - type: textarea
    id: crates
    attributes:
      label: Dependencies of the simulated code
      description: Crates that use their own threads, clocks or randomness, with their versions.
    validations:
      required: true
