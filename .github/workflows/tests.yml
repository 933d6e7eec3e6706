name: Tests

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  verify:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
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
      - name: Prepare the runner
        run: .github/prepare-runner
      - name: Run the tests
        run: sudo env "PATH=$PATH" "JAVA_HOME=$JAVA_HOME" .ci/run
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: verify-logs
          path: target/verify

  guests:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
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
      - name: Look for KVM
        id: kvm
        run: |
          if [ -c /dev/kvm ]; then
            echo found=true >>"$GITHUB_OUTPUT"
          else
            echo '::notice::This runner has no /dev/kvm, so the stories of guests are left out.'
          fi
      - name: Run the stories of guests
        if: steps.kvm.outputs.found
        run: |
          .github/prepare-runner
          sudo env "PATH=$PATH" "JAVA_HOME=$JAVA_HOME" tools/kvm-report
      - uses: actions/upload-artifact@v4
        if: ${{ !cancelled() && steps.kvm.outputs.found }}
        with:
          name: kvm-report
          path: target/kvm-report.tar.gz
