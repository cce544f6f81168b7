# Runs every section of the gate, of all turns, as parallel jobs. `.ci/run --list SECTION` prints a section's commands.
# This workflow passes actionlint, but has not run on GitHub yet.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  sections:
    name: ${{ matrix.name }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        include:
          - {name: lint, sections: lint generated scripts docs lint-tools}
          - {name: test, sections: test}
          - {name: simulator, sections: seeds beyond large long-tests}
          - {name: mutants, sections: mutants mutants-shard mutants-store mutants-node}
          - {name: durability, sections: durability power-cuts upgrade}
          - {name: race, sections: race race-cli}
          - {name: packages, sections: readme package importing containers dist-darwin dist-windows}
          - {name: platforms, sections: portable wine}
          - {name: deployments, sections: alerts chart kubernetes console}
          - {name: applications, sections: fixtures examples clients tables}
          - {name: oracles, sections: oracle avro-oracle answers}
          - {name: clients, sections: compat compat-systems}
          - {name: scenarios, sections: compat-scenarios}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the section upgrade builds old releases
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache: false # the sections run as root, which has caches of its own
      # Several sections mount file systems or create namespaces, and skip without root. The section kubernetes skips
      # on hosted runners, which lack cgroup v1. The mode release continues after a failure.
      - name: .ci/run release install ${{ matrix.sections }}
        env:
          SECTIONS: ${{ matrix.sections }}
        run: |
          read -ra sections <<<"$SECTIONS"
          sudo --set-home env "PATH=$PATH" .ci/run release install "${sections[@]}"
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.name }}
          path: |
            build/ci/*.log
            build/plans
