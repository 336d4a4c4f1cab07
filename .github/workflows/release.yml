# Publishes a release when its tag is pushed (CONTRIBUTING.md, "Making a release"). The jobs that run the repository's code and its
# dependencies can only read; each of the others can write to one place.
name: release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+', 'v[0-9]+.[0-9]+.[0-9]+-rc.[0-9]+']

permissions: {}

concurrency: release

jobs:
  ci:
    uses: ./.github/workflows/ci.yml
    permissions:
      contents: read

  long:
    uses: ./.github/workflows/long.yml
    permissions:
      contents: read

  build:
    needs: [ci, long]
    # The archive and the system packages contain the Node and the addons of the machine that builds them.
    strategy:
      matrix:
        include:
          - { runner: ubuntu-24.04, artifact: release }
          - { runner: ubuntu-24.04-arm, artifact: arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    permissions:
      contents: read
    outputs:
      image: ${{ steps.names.outputs.image }}
      version: ${{ steps.names.outputs.version }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 26.15.1
          package-manager-cache: false
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with:
          go-version: stable
          cache: false
      # For the toolchain that compiles lmdb's addon.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: ${{ runner.temp }}/micromamba/micromamba
          init-shell: none
      - run: echo "$RUNNER_TEMP/micromamba" >> "$GITHUB_PATH"
      - id: names
        run: |
          echo "image=ghcr.io/${GITHUB_REPOSITORY,,}" >> "$GITHUB_OUTPUT"
          echo "version=${GITHUB_REF_NAME#v}" >> "$GITHUB_OUTPUT"
      - run: npm run release -- --image "$IMAGE"
        env:
          IMAGE: ${{ steps.names.outputs.image }}
      # The command skips what its machine cannot build.
      - run: ls dist/release/etcd-ts-v*.{tar.gz,deb,rpm} dist/release/etcd-ts-standalone-*
      - run: dpkg-deb --field dist/release/*.deb Depends | grep -F 'libc6 (>= 2.28)'
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: ${{ matrix.artifact }}
          path: dist/release
          if-no-files-found: error

  image:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 90
    environment: release
    permissions:
      contents: read
      packages: write
    env:
      IMAGE: ${{ needs.build.outputs.image }}
      VERSION: ${{ needs.build.outputs.version }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@634f93cb2916e3fdff6788551b99b062d0335ce0 # v5.0.0
        with:
          name: release
          path: dist/release
      - uses: docker/setup-qemu-action@c7c53464625b32c7a7e944ae62b3e17d2b600130 # v3.7.0
      - uses: docker/setup-buildx-action@e468171a9de216ec08956ac3ada2f0791b6bd435 # v3.11.1
      - uses: docker/login-action@5e57cd118135c172c3672efd75eb46360885c0ef # v3.6.0
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - name: Refuse a version that has been released
        run: |
          if found=$(npm view "etcd-ts@$VERSION" version 2>&1) || ! grep -q E404 <<< "$found"; then
            echo "etcd-ts $VERSION may be on npm already, and its image and chart must not change: $found"
            exit 1
          fi
      - name: Start the image of each platform
        run: |
          for platform in linux/amd64 linux/arm64; do
            docker buildx build --load --platform "$platform" --tag trial .
            docker run --detach --platform "$platform" --name trial trial
            docker exec trial etcdctl --dial-timeout=120s --command-timeout=120s put greeting hello
            test "$(docker exec trial etcdctl --command-timeout=60s get greeting --print-value-only)" = hello
            docker rm --force --volumes trial
          done
      # The layers come from the builder's cache, so these are the images that have run.
      - run: >
          docker buildx build --push --platform linux/amd64,linux/arm64 --tag "$IMAGE:$VERSION"
          --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
      # helm uses Docker's credentials.
      - run: helm push "dist/release/etcd-ts-chart-$VERSION.tgz" "oci://$IMAGE/charts"

  # After the image, because a version on npm can never be replaced.
  npm:
    needs: [build, image]
    runs-on: ubuntu-latest
    timeout-minutes: 10
    environment: release
    strategy:
      fail-fast: false
      # One job each, so that a failed one can be repeated alone.
      matrix:
        package: [etcd-ts, etcd-ts-client]
    steps:
      - uses: actions/download-artifact@634f93cb2916e3fdff6788551b99b062d0335ce0 # v5.0.0
        with:
          name: release
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 26.15.1
          registry-url: https://registry.npmjs.org
      - run: npm publish "./$TARBALL" --tag "$DIST_TAG"
        env:
          DIST_TAG: ${{ contains(github.ref_name, '-rc.') && 'next' || 'latest' }}
          TARBALL: ${{ matrix.package }}-${{ needs.build.outputs.version }}.tgz
          NODE_AUTH_TOKEN: ${{ secrets.NPM_TOKEN }}

  github:
    needs: npm
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@634f93cb2916e3fdff6788551b99b062d0335ce0 # v5.0.0
        with:
          name: release
      - uses: actions/download-artifact@634f93cb2916e3fdff6788551b99b062d0335ce0 # v5.0.0
        with:
          name: arm64
          path: arm64
      - name: Add the files for arm64
        run: |
          mv arm64/*-linux-arm64.* .
          grep -e -linux-arm64 arm64/SHA256SUMS >> SHA256SUMS
          rm -r arm64
          sha256sum -c SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --prerelease="$IS_CANDIDATE" --notes-file RELEASE-NOTES.md ./*
        env:
          IS_CANDIDATE: ${{ contains(github.ref_name, '-rc.') }}
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
