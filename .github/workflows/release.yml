# For a tag such as v0.3.0: builds and tests everything, and then publishes the images, the chart and the packages.
# test/release/README.md describes the result, and what to do if a job fails.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

env:
  SOURCE_URL: ${{ github.server_url }}/${{ github.repository }}
  REGISTRY: ghcr.io/${{ github.repository_owner }}

defaults:
  run:
    shell: bash

jobs:
  tag:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: scripts/publish/check-tag.sh "$GITHUB_REF_NAME"

  test:
    needs: tag
    uses: ./.github/workflows/ci.yml

  build:
    needs: tag
    strategy:
      matrix:
        include:
          - { runner: ubuntu-24.04, architecture: amd64 }
          - { runner: ubuntu-24.04-arm, architecture: arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - run: npm ci
      - run: npm run package
      - name: Run the package under systemd, and upgrade it
        run: |
          sudo apt-get install -y ./dist-packages/promhive_*.deb
          openssl rand -hex 16 | sudo promhive init --service --yes --no-notifications --ports= --password-file=/dev/stdin
          before=$(systemctl show --property=MainPID promhive)
          sudo dpkg --install dist-packages/promhive_*.deb
          test "$(systemctl show --property=MainPID promhive)" != "$before"
          timeout 60 sh -c 'until sudo promhive tool check ready --url=http://127.0.0.1:9090 --http.config.file=/etc/promhive/client.yml; do sleep 1; done'
          sudo systemctl reload promhive
          sudo apt-get purge -y promhive
      - run: scripts/publish/build-images.sh ${{ matrix.architecture }} "$RUNNER_TEMP/images" dist-packages
      - run: npm run test:containers
      - name: Package what is the same for both processors
        if: matrix.architecture == 'amd64'
        run: |
          npm pack --pack-destination=dist-packages
          cp dist/libraries.cdx.json "dist-packages/promhive-libraries-${GITHUB_REF_NAME#v}.cdx.json"
          scripts/publish/package-chart.sh dist-packages
      # The next job lists the checksums of both processors together
      - run: rm dist-packages/sha256sums.txt
      - uses: actions/upload-artifact@v4
        with:
          name: packages-${{ matrix.architecture }}
          path: dist-packages/
          overwrite: true
      - uses: actions/upload-artifact@v4
        with:
          name: images-${{ matrix.architecture }}
          path: ${{ runner.temp }}/images/
          compression-level: 0
          overwrite: true

  # Only this job may write, so it installs and runs none of the project's dependencies
  publish:
    needs: [test, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
      id-token: write
      attestations: write
    env:
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/checkout@v4
        with:
          # The other tags decide whether this release is the latest
          fetch-depth: 0
          persist-credentials: false
      - name: Refuse to replace a published release
        run: |
          published=$(gh release list --exclude-drafts --limit=1000 --json=tagName --jq='.[].tagName')
          if grep -qxF "$GITHUB_REF_NAME" <<<"$published"; then
            echo "::error::$GITHUB_REF_NAME is published already. Release a new version instead."
            exit 1
          fi
        env:
          GH_TOKEN: ${{ github.token }}
      - uses: actions/download-artifact@v4
        with:
          pattern: packages-*
          path: packages
          merge-multiple: true
      - uses: actions/download-artifact@v4
        with:
          pattern: images-*
          path: images
          merge-multiple: true
      - name: List the checksums of the packages
        working-directory: packages
        run: sha256sum -- *.deb *.tar.gz *.tgz *.cdx.json > sha256sums.txt
      # skopeo uses Docker's login
      - name: Log in to the registry
        run: |
          docker login "${REGISTRY%%/*}" --username="$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm registry login "${REGISTRY%%/*}" --username="$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: scripts/publish/push-images.sh images | tee pushed.txt
      - run: scripts/publish/push-chart.sh packages | tee --append pushed.txt
      - run: cat pushed.txt packages/sha256sums.txt > subjects.txt
      # Most plans of GitHub sign only for public repositories. The images have unsigned provenance in any case
      - name: Sign the provenance of the images, the chart and the packages
        if: ${{ !github.event.repository.private }}
        uses: actions/attest-build-provenance@v3
        with:
          subject-checksums: subjects.txt
      - run: scripts/publish/create-release.sh packages
        env:
          GH_TOKEN: ${{ github.token }}
      # GitHub may create a package as private, and has no API to change that
      - name: Check that everybody can pull
        if: ${{ !github.event.repository.private }}
        run: |
          while read -r digest name; do
            skopeo inspect --raw --no-creds "docker://$name@sha256:$digest" >/dev/null ||
              echo "::warning::$name cannot be pulled without a login. Make it public in the package's settings."
          done < pushed.txt
