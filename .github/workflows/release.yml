# "Publish on GitHub" in CONTRIBUTING.md lists the settings that this workflow needs.
name: Release
on:
  push:
    tags: ["v[0-9]*"]
# Of two runs at the same time, each would lack the release of the other.
concurrency: release
permissions:
  contents: write
  packages: write
  pages: write
  id-token: write
jobs:
  publish:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    environment: github-pages
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          package-manager-cache: false
      - run: npm ci
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - run: .ci/publish "$RUNNER_TEMP/site"
        env:
          GH_TOKEN: ${{ github.token }}
          ROLLCALL_SECRET_KEY: ${{ secrets.ROLLCALL_SECRET_KEY }}
      - uses: actions/upload-pages-artifact@v4
        with:
          name: pages-${{ github.run_attempt }}
          path: ${{ runner.temp }}/site
      - uses: actions/deploy-pages@v4
        with:
          artifact_name: pages-${{ github.run_attempt }}
