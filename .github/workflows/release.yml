# See docs/developing/releasing.md.
name: release

on:
  push:
    tags: ['v[0-9]*']

permissions: {}

concurrency: release-${{ github.ref }}

jobs:
  # The build runs the server to create its AOT cache, so each architecture needs its own runner.
  build:
    strategy:
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false

      # No cache, because other workflows could write to it.
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25

      - run: packaging/release "--tag=$GITHUB_REF_NAME"

      - run: packaging/release-image

      - uses: actions/upload-artifact@v5
        with:
          name: release-${{ matrix.os }}
          path: target/release
          if-no-files-found: error
          overwrite: true
          retention-days: 7

  # Only this job can write the release. It runs neither the build nor its output.
  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    env:
      REGISTRY: ghcr.io
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false

      - uses: actions/download-artifact@v5
        with:
          pattern: release-*
          path: target/platforms

      - name: Log in and publish
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          podman login --username "$GITHUB_ACTOR" --password-stdin "$REGISTRY" <<<"$GH_TOKEN"
          helm registry login --username "$GITHUB_ACTOR" --password-stdin "$REGISTRY" <<<"$GH_TOKEN"
          packaging/publish "$GITHUB_REPOSITORY" "$REGISTRY" target/platforms/*

  build-site:
    if: ${{ !contains(github.ref_name, '-') }}
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false

      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25

      - id: pages
        uses: actions/configure-pages@v5

      - run: site/run --build
        env:
          SITE_BASE: ${{ steps.pages.outputs.base_path }}
          SITE_SOURCE_URL: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.ref_name }}

      - uses: actions/upload-pages-artifact@v4
        with:
          path: site/target/html

  # The site describes a release only once that release can be downloaded.
  publish-site:
    needs: [publish, build-site]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v4
