# A tag v1.2.3 makes a release: see docs/release.md.
name: release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+*']

permissions:
  contents: write # the release and its files

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true
          cache-dependency-path: '**/go.sum'
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - name: The tag is the version
        run: test "$(make -s version)" = "$GITHUB_REF_NAME"
      - run: make test-reproducible test-install release
      - run: make image
      - name: Publish the images
        # The variable is a repository of images, such as host/owner/weft.
        if: vars.IMAGE_REPOSITORY != ''
        env:
          IMAGE: ${{ vars.IMAGE_REPOSITORY }}
          IMAGE_USER: ${{ secrets.IMAGE_USER }}
          IMAGE_PASSWORD: ${{ secrets.IMAGE_PASSWORD }}
        run: |
          docker login "${IMAGE%%/*}" --username "$IMAGE_USER" --password-stdin <<<"$IMAGE_PASSWORD"
          for arch in amd64 arm64; do
            make image IMAGE_ARCH=$arch
            docker tag weft:latest "$IMAGE:$GITHUB_REF_NAME-$arch"
            docker push "$IMAGE:$GITHUB_REF_NAME-$arch"
          done
          tags=(--tag "$IMAGE:$GITHUB_REF_NAME")
          case $GITHUB_REF_NAME in *-*) ;; *) tags+=(--tag "$IMAGE:latest") ;; esac # v1.2.3-rc.1 is not the latest
          docker buildx imagetools create "${tags[@]}" "$IMAGE:$GITHUB_REF_NAME-amd64" "$IMAGE:$GITHUB_REF_NAME-arm64"
      - name: Publish the files
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          case $GITHUB_REF_NAME in *-*) pre=--prerelease ;; *) pre= ;; esac
          gh release create "$GITHUB_REF_NAME" --verify-tag $pre --title "$GITHUB_REF_NAME" \
            --notes "See CHANGELOG.md." dist/*
