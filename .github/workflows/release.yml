# This workflow has been checked with actionlint, but has never run.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: write
  packages: write

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    env:
      REGISTRY: ghcr.io
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - uses: azure/setup-helm@v4
        with:
          version: v4.2.0
      # The install scripts of dependencies run before any credentials are on the machine.
      - run: npm ci
      - name: Log in to the repository's own registry
        env:
          TOKEN: ${{ github.token }}
        run: |
          docker login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm registry login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
      # The name of an image must be in lower case.
      - run: npm run release -- --tag "$GITHUB_REF_NAME" --builder docker --registry "$REGISTRY/${GITHUB_REPOSITORY_OWNER,,}"
      - name: Attach the files
        env:
          GH_TOKEN: ${{ github.token }}
        # The release exists already if the tag was made on its web page, or if this job is repeated.
        run: |
          if gh release view "$GITHUB_REF_NAME" >/dev/null 2>&1; then
            gh release upload "$GITHUB_REF_NAME" release/* --clobber
          else
            gh release create "$GITHUB_REF_NAME" release/* --verify-tag \
              --notes "See [the changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
          fi
