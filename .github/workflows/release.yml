name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  tests:
    uses: ./.github/workflows/tests.yml

  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          # The version counts the commits, and some tests build earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: "25"
          cache: maven
      - uses: actions/setup-node@v4
        with:
          node-version: "26"
      - name: Install Maven
        run: .github/install-maven
      - name: Build the packages
        run: |
          sudo apt-get update -qq
          sudo apt-get install -y -qq --no-install-recommends binutils-aarch64-linux-gnu debian-archive-keyring
          dist/build amd64 arm64
      - name: Check that the tag is their version
        run: ls "dist/target/skein_${GITHUB_REF_NAME#v}_amd64.deb"
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: |
            dist/target/skein*
            dist/target/SHA256SUMS
          compression-level: 0
          if-no-files-found: error

  # Only this job may write, and it runs none of the project's code.
  publish:
    needs: [tests, packages]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      # To sign the attestation, and to store it.
      id-token: write
      attestations: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: packages
      - name: Check the checksums
        run: sha256sum --check SHA256SUMS
      - name: Attest the checksums
        uses: actions/attest-build-provenance@v3
        with:
          subject-path: SHA256SUMS
      - name: Attach the packages to the tag
        run: |
          gh release view "$GITHUB_REF_NAME" >/dev/null ||
            gh release create "$GITHUB_REF_NAME" --verify-tag --title "Skein ${GITHUB_REF_NAME#v}" --notes 'See CHANGELOG.md.'
          gh release upload "$GITHUB_REF_NAME" --clobber ./skein* SHA256SUMS
