name: Bug report
description: An incorrect run, verdict or message
body:
  - type: markdown
    attributes:
      value: |
        Include a plan file if you can. It lets us replay your run exactly.
  - type: textarea
    id: plan
    attributes:
      label: Plan file
      description: >
        A failing sweep prints the path of its saved plan. Paste that file. If your system is private, a plan that shows
        the problem in the reference system or a small example is just as useful. If you have no plan, write `none`.
      render: toml
    validations:
      required: true
  - type: textarea
    id: said
    attributes:
      label: Command and output
      description: The command that you ran and its complete output.
      render: text
    validations:
      required: true
  - type: textarea
    id: expected
    attributes:
      label: Expected behavior
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: Version
      description: The output of `holdover --version`, and your operating system.
    validations:
      required: true
