version: 2

updates:
  - package-ecosystem: maven
    directory: /
    schedule:
      interval: weekly
    groups:
      java:
        update-types: [minor, patch]
    ignore:
      # The tests use JUnit 5.
      - dependency-name: org.junit*
        update-types: [version-update:semver-major]
      # Later versions don't run on Maven 3.8, which Debian 12 ships.
      - dependency-name: org.codehaus.plexus:plexus-compiler-eclipse
      - dependency-name: io.github.ascopes:protobuf-maven-plugin
        update-types: [version-update:semver-major]

  - package-ecosystem: npm
    directory: /dashboard
    schedule:
      interval: weekly
    groups:
      dashboard:
        update-types: [minor, patch]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
