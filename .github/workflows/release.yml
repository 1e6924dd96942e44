# "What the owner of the repository must do" in CONTRIBUTING.md lists the settings that this workflow needs.
name: Release
on:
  push:
    tags: ["v[0-9]*"]
# Of two runs at the same time, each would lack the release of the other.
concurrency: release
permissions:
  contents: read
jobs:
  # This job runs the compilers and install scripts of npm, so it gets no secret and may write nothing.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 24
          package-manager-cache: false
      - run: npm ci
      - run: agent/package/build-release "$RUNNER_TEMP/files"
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        with:
          name: files
          path: ${{ runner.temp }}/files
          overwrite: true
  # This job can read the signing key, so it installs nothing from npm.
  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: github-pages
    permissions:
      contents: write
      packages: write
      pages: write
      id-token: write
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131 # v7.0.0
        with:
          name: files
          path: ${{ runner.temp }}/files
      - uses: docker/setup-qemu-action@c7c53464625b32c7a7e944ae62b3e17d2b600130 # v3.7.0
      - uses: docker/setup-buildx-action@8d2750c68a42422c14e847fe6c8ac0403b4cbd6f # v3.12.0
      - run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          .ci/publish "$RUNNER_TEMP/files" "$RUNNER_TEMP/site"
        env:
          GH_TOKEN: ${{ github.token }}
          ROLLCALL_SECRET_KEY: ${{ secrets.ROLLCALL_SECRET_KEY }}
      - uses: actions/upload-pages-artifact@7b1f4a764d45c48632c6b24a0339c27f5614fb0b # v4.0.0
        with:
          name: pages-${{ github.run_attempt }}
          path: ${{ runner.temp }}/site
      - uses: actions/deploy-pages@d6db90164ac5ed86f2b6aed7e0febac5b3c0c03e # v4.0.5
        with:
          artifact_name: pages-${{ github.run_attempt }}
