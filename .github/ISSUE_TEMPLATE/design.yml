name: Missing design, fault or rule
description: A behavior or failure of real systems that holdover cannot test yet
body:
  - type: textarea
    id: what
    attributes:
      label: Scenario
      description: Describe the behavior and where it has occurred, with a link if you have one.
    validations:
      required: true
  - type: textarea
    id: design
    attributes:
      label: Closest design or plan
      description: A design file (`holdover design` lists the settings), or a plan file with the most similar fault.
      render: toml
