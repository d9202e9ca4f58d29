# Every test, with the slow ones, the packages and the containers.
name: All tests

on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/test-tools
      - uses: ./.github/actions/cargo-cache
      - name: Free disk space for the builds and images
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      - name: Run all tests as root, which the container tests need
        run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" tests/run --all
      - name: Let the cache read what root has built
        run: sudo chown -R "$USER" target ~/.cargo
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: test-results
          path: target/test-results/*.xml
