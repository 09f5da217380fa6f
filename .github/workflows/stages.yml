# Runs the stages of the workflows ci and nightly as parallel jobs.
name: stages

on:
  workflow_call:
    inputs:
      list:
        description: the make target that prints the stages
        type: string
        default: list-stages
      programs:
        description: the make target that installs their programs
        type: string
        default: programs

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      stages: ${{ steps.list.outputs.stages }}
    steps:
      - uses: actions/checkout@v5
      - id: list
        run: echo "stages=$(make -s "$LIST" | jq -Rc 'split(" ")')" >>"$GITHUB_OUTPUT"
        env:
          LIST: ${{ inputs.list }}

  run:
    name: ${{ matrix.stage }}
    needs: list
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.list.outputs.stages) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # As root on a Debian with micromamba, where .ci/run installs what it needs; privileged, to run a Docker daemon.
    container:
      image: mambaorg/micromamba:2
      options: --privileged --user root
    steps:
      - run: apt-get update -qq && apt-get install -y -qq git
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the version is the last tag's, and a fault test builds the last release
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true
          cache-dependency-path: '**/go.sum'
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: .ci/run "$PROGRAMS" build-shared "$STAGE"
        env:
          PROGRAMS: ${{ inputs.programs }}
          STAGE: ${{ matrix.stage }}
