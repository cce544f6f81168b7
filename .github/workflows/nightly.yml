# Runs 4,000 fresh simulator seeds in eight shards, and merges their reports. See docs/simulation.md.
# This workflow passes actionlint, but has not run on GitHub yet.
name: Nightly seeds

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: make static
      - uses: actions/upload-artifact@v4
        with:
          name: binary
          path: build/millrace

  seeds:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: binary
      # Each night has seeds of its own, and a repeated job has the same ones.
      - name: Run shard ${{ matrix.shard }}
        env:
          SHARD: ${{ matrix.shard }}
          SHARDS: ${{ strategy.job-total }}
        run: |
          chmod +x millrace
          first=$((1000000000 + GITHUB_RUN_NUMBER * 4000))
          ./millrace sim --seeds "$first-$((first + 3999))" --shard "$SHARD/$SHARDS" --jobs "$(nproc)" \
            --plans plans --json >"shard-$SHARD.json"
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v4
        with:
          name: shard-${{ matrix.shard }}
          overwrite: true
          path: |
            shard-*.json
            plans

  merge:
    needs: [build, seeds]
    if: ${{ !cancelled() && needs.build.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/download-artifact@v4
        with:
          merge-multiple: true
      # This fails if a seed has failed, and also if a shard is missing.
      - run: |
          chmod +x millrace
          ./millrace sim merge shard-*.json
