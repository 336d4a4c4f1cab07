# Users cannot update the packages that a release bundles, so an advisory may call for a new release (SECURITY.md).
name: audit

on:
  schedule:
    - cron: '43 5 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      # Some development dependencies are bundled.
      - run: npm audit --package-lock-only --include=dev
