name: Gate

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: gate-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 90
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
          # The last release is built from the history.
          fetch-depth: 0
      - uses: actions/cache@v6
        with:
          path: ~/.cache/millrace
          key: gate-${{ hashFiles('scripts/install-peers.ts', 'test/verify/lib/releases.ts') }}
      - run: .ci/run
