name: ci

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
  - cron: "17 4 * * *" # make nightly; new vulnerabilities also appear without a commit
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # The README promises that this needs only Go, and no root.
  unit:
    name: go test ./...
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
    - uses: actions/setup-go@v6
      with:
        go-version-file: go.mod
    - run: go test ./...

  # The suites are listed in one place, test/suites.mk. A scheduled or manual run takes the parts of `make nightly`.
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      commands: ${{ steps.list.outputs.commands }}
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
    - id: list
      env:
        LIST: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 'list-nightly' || 'list-suites' }}
      run: |
        commands=$(make --silent "$LIST" | jq --compact-output --raw-input '[".ci/run"] + (split(" ") | map("make " + .))')
        echo "commands=$commands" >>"$GITHUB_OUTPUT"

  test:
    name: ${{ matrix.command }}
    needs: plan
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        command: ${{ fromJSON(needs.plan.outputs.commands) }}
    steps:
    - uses: actions/checkout@v5
      with:
        fetch-depth: 0 # some suites build a released version from the history
        persist-credentials: false
    - uses: actions/cache@v5
      with:
        path: ~/tools
        key: tools-${{ matrix.command }}-${{ hashFiles('go.mod', 'go.tools.mod', 'test/tools/**') }}
    - name: Allow many network namespaces
      run: |
        sudo sysctl -w net.ipv{4,6}.neigh.default.gc_thresh{2,3}=65536 fs.inotify.max_user_instances=8192
    # The tests need Debian and root. /tmp is a volume, because they put overlays there.
    # The image has no micromamba, so these jobs build the pinned Kubernetes, and keep it in the cache.
    # Prometheus, a static program, comes from its own image.
    - name: Run in Debian
      env:
        COMMAND: ${{ matrix.command }}
      run: |
        mkdir -p ~/tools
        [ -e ~/tools/prometheus ] || docker cp "$(docker create prom/prometheus:v2.34.0):/bin/prometheus" ~/tools/prometheus
        trap 'sudo chown -R "$(id -u)" . ~/tools' EXIT
        sudo chown -R root . ~/tools
        docker run --rm --init --privileged --cgroupns host --volume /tmp --volume "$PWD:/src" --workdir /src \
          --volume ~/tools:/root/.cache/allod --env PROMETHEUS=/root/.cache/allod/prometheus \
          "golang:$(sed -n 's/^go //p' go.mod)-bookworm" bash -c "$COMMAND"

  release:
    name: make release (${{ matrix.runner }})
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
    - uses: actions/setup-go@v6
      with:
        go-version-file: go.mod
        cache: false # both machines compile everything
    - env:
        VERSION: ${{ github.ref_type == 'tag' && github.ref_name || format('v0.0.0-g{0}', github.sha) }}
      run: |
        make release VERSION="$VERSION" IMAGE="ghcr.io/${GITHUB_REPOSITORY,,}" REPOSITORY="$GITHUB_REPOSITORY"
    - uses: actions/upload-artifact@v6
      with:
        name: release-${{ matrix.runner }}
        path: bin/release
        if-no-files-found: error
        retention-days: 7

  same-bytes:
    needs: release
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
    - uses: actions/download-artifact@v7
      with:
        pattern: release-*
    - run: |
        diff release-ubuntu-24.04-arm/SHA256SUMS release-ubuntu-24.04/SHA256SUMS
        for dir in release-*; do (cd "$dir" && sha256sum --check --strict SHA256SUMS); done

  vulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
    - uses: actions/setup-go@v6
      with:
        go-version-file: go.mod
    - run: make vulncheck

  site:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
    - name: Build in Debian
      run: |
        docker run --rm --volume "$PWD:/src" --workdir /src \
          "golang:$(sed -n 's/^go //p' go.mod)-bookworm" make site REPOSITORY="$GITHUB_REPOSITORY"
    - uses: actions/upload-pages-artifact@v5
      with:
        path: bin/site

  # The repository's settings must name GitHub Actions as the source of its pages.
  publish-site:
    if: github.event_name == 'push' && github.ref == 'refs/heads/main'
    needs: site
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
    - id: deploy
      uses: actions/deploy-pages@v5

  # A tag publishes the files that two machines have built alike, once all suites have passed.
  publish:
    if: github.event_name == 'push' && github.ref_type == 'tag'
    needs: [unit, test, same-bytes, vulncheck]
    runs-on: ubuntu-24.04 # It has skopeo, helm and gh.
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
    - uses: actions/download-artifact@v7
      with:
        name: release-ubuntu-24.04
        path: bin/release
    - env:
        GH_TOKEN: ${{ github.token }}
      run: |
        docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
        make publish
