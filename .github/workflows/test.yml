# The quick and ci tiers, at their short length, on each supported operating system. Tests that need real etcd or a browser are
# skipped unless the runner has them; ci.yml runs those.
name: test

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
        os: [ubuntu-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 26.15.1
          cache: npm
      # GitHub sets CI=true, which would select the full length and make a missing program a failure.
      - run: CI=false npm test -- --all
