name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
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
      - run: .ci/run

  # The job above has the Node of our packages. These are the oldest and the newest that a checkout supports.
  node:
    strategy:
      fail-fast: false
      matrix:
        version: ['26.15', latest]
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.version }}
      - run: npm ci --no-audit --no-fund
      - run: npm test

  containers:
    strategy:
      fail-fast: false
      matrix:
        engine: [docker, podman]
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - name: Use podman behind Docker's API
        if: matrix.engine == 'podman'
        run: |
          systemctl --user start podman.socket
          {
            echo "DOCKER_HOST=unix:///run/user/$(id -u)/podman/podman.sock"
            # Both need Docker itself
            echo DOCKER_BUILDKIT=0
            echo TESTCONTAINERS_RYUK_DISABLED=true
          } >> "$GITHUB_ENV"
      # The images build the program themselves
      - run: npm ci --ignore-scripts --no-audit --no-fund
      - run: npm run test:containers

  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      # The bundled libraries are among the devDependencies, so this makes them the only dependencies, in their locked versions
      - name: Audit the bundled libraries
        run: |
          npm pkg set --json "dependencies=$(npm pkg get --json inlinedDependencies)"
          npm pkg delete devDependencies
          npm install --package-lock-only --ignore-scripts --no-audit --no-fund
          npm audit
