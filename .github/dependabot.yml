version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule: { interval: weekly }
    versioning-strategy: increase
    groups:
      compatible:
        update-types: [minor, patch]
        # PGlite gets a pull request of its own, because a minor release can change the format of stored data.
        exclude-patterns: ["@electric-sql/pglite*"]
  - package-ecosystem: github-actions
    directory: /
    schedule: { interval: monthly }
