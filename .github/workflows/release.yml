# For a tag such as v0.3.0: builds and tests the packages and the images, and attaches them to a draft release.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  build:
    strategy:
      matrix:
        include:
          - { runner: ubuntu-24.04, architecture: amd64 }
          - { runner: ubuntu-24.04-arm, architecture: arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - name: Compare the tag with the version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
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
      - name: Build the images
        run: |
          version=${GITHUB_REF_NAME#v}
          images=("promhive:$version")
          docker build --build-arg "REVISION=$GITHUB_SHA" --tag "promhive:$version" .
          for target in prometheus alertmanager pushgateway; do
            images+=("promhive-$target:$version")
            docker build --build-arg "REVISION=$GITHUB_SHA" --target "$target" --tag "promhive-$target:$version" .
          done
          docker save "${images[@]}" | gzip > "dist-packages/promhive-image-$version.${{ matrix.architecture }}.tar.gz"
      - run: npm run test:containers
      - if: matrix.architecture == 'amd64'
        run: npm pack --pack-destination=dist-packages
      - uses: actions/upload-artifact@v4
        with:
          name: packages-${{ matrix.architecture }}
          path: dist-packages/

  draft:
    needs: [test, build]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          path: packages
          merge-multiple: true
      - name: List the checksums of the packages and images of both processors
        working-directory: packages
        run: sha256sum *.deb *.tar.gz *.tgz > sha256sums.txt
      - run: gh release create "$GITHUB_REF_NAME" packages/* --draft --verify-tag --notes 'See CHANGELOG.md.'
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
