name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        # Together, these are all parts of .ci/run.
        parts: [npm-test types style, simulations slow, network npm-git, hosts, e2e, kubernetes]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # The tests install packages of Debian 12, and create namespaces, mounts and control groups.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          # The upgrade test builds the previous release.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@add3a49764cedee8ee24e82dfde87f5bc2914462 # v2.0.7
      - run: .ci/run ${{ matrix.parts }}
        env:
          # The clone belongs to the user of the runner, and the tests run as root.
          GIT_CONFIG_COUNT: 1
          GIT_CONFIG_KEY_0: safe.directory
          GIT_CONFIG_VALUE_0: "*"
  # This job has never run. Tests that need Linux are skipped here.
  macos:
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 26
          package-manager-cache: false
      - run: npm ci
      - run: npm test
      - run: npm run demo -- --script
      - run: npx vitest run test/e2e/first-steps/quick-start.test.ts test/e2e/first-steps/npm-git.test.ts
      - run: npm pack && npm install --global ./rollcall-*.tgz && rollcall --version
