# Builds and tries the packages on four platforms. For a tag such as v0.5.0 it attaches them to a
# GitHub release. It publishes to no registry.
name: Release

on:
  push:
    tags: ["v[0-9]*"]
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  build:
    name: ${{ matrix.target }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        include:
          - { target: x86_64-unknown-linux-gnu, runner: ubuntu-24.04 }
          - { target: aarch64-unknown-linux-gnu, runner: ubuntu-24.04-arm }
          - { target: x86_64-apple-darwin, runner: macos-15-intel }
          - { target: aarch64-apple-darwin, runner: macos-15 }
    env:
      TARGET: ${{ matrix.target }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.12"
      - uses: actions/setup-node@v5
        with:
          node-version: 24

      - name: Check that the tag is the version
        if: github.ref_type == 'tag'
        run: |
          if ! grep -qxF "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml; then
            echo "::error::the tag $GITHUB_REF_NAME is not the version in Cargo.toml"
            exit 1
          fi

      - name: Install the project's version of Rust
        run: |
          version=$(sed -n 's/^rust-version = "\(.*\)"$/\1/p' Cargo.toml)
          rustup toolchain install "$version" --profile minimal
          rustup override set "$version"

      - name: Build the packages
        run: deploy/packages/build

      - name: Install and try each package
        run: MERIDIAN_PACKAGES=target/packages tests/packages -k "test_built_packages or test_installer or test_notices"

      - name: Install with the action
        uses: ./
        with:
          url: file://${{ github.workspace }}/target/packages
      - run: meridian demo rotation

      - name: Build the images, and wait for their health checks
        if: runner.os == 'Linux'
        env:
          CONTAINER_ENGINE: docker
        run: |
          deploy/container/build --all --archive "target/packages/meridian-$TARGET.tar.gz"
          for image in meridian:{latest,localstack,moto,local-kms}; do
            id=$(docker run --detach "$image")
            timeout 60 sh -c "until docker inspect -f '{{.State.Health.Status}}' $id | grep -x healthy; do sleep 1; done"
            docker rm --force "$id"
          done
          docker save meridian:{latest,localstack,moto,local-kms} meridian-{localstack,moto,local-kms}:latest |
            gzip >"target/packages/images-$TARGET.tar.gz"

      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.target }}
          path: target/packages
          if-no-files-found: error

  release:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          path: artifacts
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          # Every platform has built the same meridian-kms-VERSION.tgz.
          mkdir files
          for folder in artifacts/*; do cp "$folder"/* files; done
          gh release create "$GITHUB_REF_NAME" files/* --verify-tag --title "Meridian ${GITHUB_REF_NAME#v}" \
            --notes "See [the changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
