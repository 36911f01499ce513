name: Bug report
description: Something does not work as the manual says, or as it does on Apache Kafka.
body:
  - type: markdown
    attributes:
      value: Do not report a vulnerability here. `SECURITY.md` says what counts as one.
  - type: textarea
    id: steps
    attributes:
      label: What you did
      description: The commands or a short program, and the settings that you changed.
    validations:
      required: true
  - type: textarea
    id: outcome
    attributes:
      label: What happened, and what you expected
      description: Include the exact messages. Say so if an acknowledged record is missing.
    validations:
      required: true
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: The output of `millrace --version` and `node --version`, your system, and your Kafka client.
    validations:
      required: true
  - type: textarea
    id: bundle
    attributes:
      label: Support bundle
      description: >-
        If a broker is involved, run `millrace bundle --log FILE` with the broker's log, and attach the file that it
        writes. It has no records and no passwords, but it names your hosts, topics, groups and users.
