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
      # It must match the version that maven-compiler-plugin uses.
      - dependency-name: org.codehaus.plexus:plexus-compiler-eclipse
      # Later versions restrict who may use them.
      - dependency-name: net.jqwik:jqwik

  - package-ecosystem: npm
    directory: /dashboard
    schedule:
      interval: weekly
    groups:
      dashboard:
        update-types: [minor, patch]
    ignore:
      # openapi-typescript requires TypeScript 5. The type check uses the alias typescript-7.
      - dependency-name: typescript
        update-types: [version-update:semver-major]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
