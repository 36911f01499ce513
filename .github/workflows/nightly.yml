name: Long tests

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: nightly

jobs:
  long:
    runs-on: ubuntu-latest
    timeout-minutes: 330
    # The tests make network namespaces and loop devices, which takes root's full rights.
    container:
      image: node:26-bookworm
      options: --privileged --init --volume /dev:/dev
      env:
        # The workspace belongs to another user than root.
        GIT_CONFIG_COUNT: 1
        GIT_CONFIG_KEY_0: safe.directory
        GIT_CONFIG_VALUE_0: '*'
    steps:
      - uses: actions/checkout@v7
        with:
          # Releases are built from the history.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v3
      - uses: actions/setup-go@v7
        with:
          go-version: '1.27'
          cache: false
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: '25'
      # The cache has the peers, and the time of each part's last pass. So a night goes on where the last one stopped.
      - uses: actions/cache/restore@v6
        with:
          path: ~/.cache/millrace
          key: nightly-${{ github.run_id }}
          restore-keys: nightly-
      - run: .ci/long --minutes 180
      - uses: actions/cache/save@v6
        if: always()
        with:
          path: ~/.cache/millrace
          key: nightly-${{ github.run_id }}
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: test-logs
          path: .cache/test-logs
          include-hidden-files: true
