# Runs the merge gate on GitHub. This file is checked with actionlint, by `.ci/run lint`, but has
# not run on GitHub yet.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  gate:
    runs-on: ubuntu-24.04
    # The gate takes up to 60 minutes on two cores, and here it must first install every program.
    timeout-minutes: 90
    container:
      image: debian:12
      # The tests create network namespaces and mount file systems. They also leave orphans, which
      # would stay as zombies without an init process. The container's root is an overlay, which
      # has no inode generations, so the temporary folder is a volume: some tests would skip.
      options: --privileged --init --volume /tmp
      env:
        LANG: C.UTF-8
    steps:
      # This comes first: without git, the checkout is an archive that has no history.
      - name: Install what the gate expects of a machine
        env:
          DEBIAN_FRONTEND: noninteractive
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git tzdata

      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # The tests of upgrades run earlier releases.
          persist-credentials: false

      # The workspace belongs to the runner's user. The gate has a home directory of its own, so
      # git would not see a global setting.
      - name: Let root use the repository
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"

      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none

      - name: Run the gate
        run: .ci/run
