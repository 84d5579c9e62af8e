# The tests that take too long for each commit.
name: Long runs

on:
  schedule:
    - cron: '17 2 * * 6'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        script:
          - test:long -- --shard=1/4
          - test:long -- --shard=2/4
          - test:long -- --shard=3/4
          - test:long -- --shard=4/4
          - test:failures
          - test:mutations
    runs-on: ubuntu-latest
    timeout-minutes: 350
    # The tests are written against Debian 12's packages. In a container, installing them starts no services.
    container:
      image: node:26-bookworm
      # Tests make machines and small disks from namespaces, which Docker's default profiles forbid
      options: --init --privileged
    env:
      REQUIRE_NAMESPACES: '1'
    steps:
      - uses: actions/checkout@v4
        with:
          # Upgrade tests run the commits of earlier releases
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - name: Prepare the container
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run npm run ${{ matrix.script }}
