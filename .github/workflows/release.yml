# docs/internals/publishing.md lists the settings that this workflow needs.
name: Release
on:
  push:
    tags: ["v[0-9]*"]
  # For a branch, the workflow builds and installs the packages, and publishes nothing.
  workflow_dispatch:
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
          node-version: 26
          package-manager-cache: false
      - run: npm ci
      - run: agent/package/build-release "$RUNNER_TEMP/files"
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        with:
          name: files
          path: ${{ runner.temp }}/files
          overwrite: true
  # These two jobs have never run. AlmaLinux is a clone of RHEL, and runs here in a container with systemd but without SELinux.
  install:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu, almalinux]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131 # v7.0.0
        with:
          name: files
          path: ${{ runner.temp }}/files
      - if: matrix.system == 'ubuntu'
        run: sudo .ci/try-package "$RUNNER_TEMP"/files/*_amd64.deb
      - if: matrix.system == 'almalinux'
        run: |
          docker run --detach --name host --privileged --volume "$PWD/.ci:/ci:ro" --volume "$RUNNER_TEMP:$RUNNER_TEMP:ro" almalinux/9-init
          docker exec host dnf install --assumeyes libatomic
          docker exec host /ci/try-package "$RUNNER_TEMP"/files/*.x86_64.rpm
  # This job can read the signing key, so it installs nothing from npm, restores no cache and starts no container.
  publish:
    needs: install
    if: github.ref_type == 'tag'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: github-pages
    permissions:
      contents: write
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
      - run: .ci/publish "$RUNNER_TEMP/files" "$RUNNER_TEMP/site"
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
  # This job follows `publish`, so that nothing is public before a maintainer has approved that job.
  image:
    needs: publish
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131 # v7.0.0
        with:
          name: files
          path: ${{ runner.temp }}/files
      # The jobs that run code from npm can write to the cache.
      - uses: docker/setup-qemu-action@c7c53464625b32c7a7e944ae62b3e17d2b600130 # v3.7.0
        with:
          cache-image: false
      - uses: docker/setup-buildx-action@8d2750c68a42422c14e847fe6c8ac0403b4cbd6f # v3.12.0
        with:
          cache-binary: false
      # A second run keeps the image, because its base image may have changed.
      - run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          image=ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}
          docker buildx imagetools inspect "$image" ||
            docker buildx build --push --platform linux/amd64,linux/arm64 --tag "$image" --file agent/package/Containerfile "$RUNNER_TEMP/files"
        env:
          GH_TOKEN: ${{ github.token }}
