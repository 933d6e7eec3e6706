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
      # Version 3 reads some valid Compose files differently.
      - dependency-name: org.snakeyaml:snakeyaml-engine
        update-types: [version-update:semver-major]
      # Later versions don't run on Maven 3.8, which Debian 12 ships.
      - dependency-name: org.codehaus.plexus:plexus-compiler-eclipse

  - package-ecosystem: npm
    directory: /dashboard
    schedule:
      interval: weekly
    groups:
      dashboard:
        update-types: [minor, patch]
    ignore:
      # openapi-typescript requires TypeScript 5.
      - dependency-name: typescript
        update-types: [version-update:semver-major]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
