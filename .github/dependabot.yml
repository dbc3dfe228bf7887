# Python's dependencies are not listed, because `make lock` writes their lock files. The weekly workflow tests the newest ones.
version: 2
updates:
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
