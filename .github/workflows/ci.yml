# Runs the three lists of .ci/run: the gate for each change, release for a tag, and explore each night.
# This workflow passes actionlint, but has not run on GitHub yet.
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      list:
        description: The list to run
        type: choice
        options: [gate, release, explore]

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}-${{ inputs.list }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    env:
      LIST: ${{ inputs.list || (github.event_name == 'schedule' && 'explore') || (github.ref_type == 'tag' && 'release') || 'gate' }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the upgrades build old releases
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
          cache: false # the sections run as root, which has caches of its own
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: "25"
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - uses: actions/setup-python@v7
        with:
          # The last one is python3. The others are for the harnesses with a .python-version.
          python-version: |
            3.12
            3.14
            3.15
      - name: Install Maven 3.10
        run: |
          mvn --quiet --batch-mode dependency:unpack -Dartifact=org.apache.maven:apache-maven:3.10.3:tar.gz:bin "-DoutputDirectory=$RUNNER_TEMP"
          echo "$RUNNER_TEMP/apache-maven-3.10.3/bin" >>"$GITHUB_PATH"
        working-directory: ${{ runner.temp }}
      # Several sections mount file systems or create namespaces, and skip without root. The section kubernetes skips
      # on hosted runners, which lack cgroup v1.
      - if: env.LIST == 'gate'
        run: sudo --set-home env "PATH=$PATH" .ci/run
      - if: env.LIST == 'release'
        run: sudo --set-home env "PATH=$PATH" .ci/run release
      - if: env.LIST == 'explore'
        run: sudo --set-home env "PATH=$PATH" SEEDS=4000 .ci/run explore
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs
          path: |
            build/ci/*.log
            build/plans
