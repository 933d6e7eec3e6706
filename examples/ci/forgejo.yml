# Copy this file to .forgejo/workflows/deploy.yml. docs/guides/ci.md lists its secrets and variables.
# It has no trigger for pull requests, so the code of a fork never runs with the secrets.
# Whoever may push a branch can change this file there, and so read both tokens.
name: Deploy

on:
  push:
    branches: ["**"]
  delete:

# The runs of one branch take turns. A deletion names its branch without refs/heads/.
concurrency:
  group: deploy-${{ startsWith(github.event.ref, 'refs/') && github.event.ref || format('refs/heads/{0}', github.event.ref) }}
  cancel-in-progress: false

env:
  PRODUCTION_STACK: shop
  PRODUCTION_DOMAIN: shop.example.com
  PREVIEW_PREFIX: pr
  PREVIEW_DOMAIN: preview.example.net
  PREVIEW_EXPIRES: 7d
  # A branch's name can hold shell syntax, so scripts get it only as a variable.
  REF: ${{ github.event.ref }}

jobs:
  deploy:
    if: github.event_name == 'push' || github.event.ref_type == 'branch'
    # The runner needs Linux with bash, curl, git, Node.js for the checkout, and Docker or Buildah for builds.
    runs-on: self-hosted
    timeout-minutes: 30
    defaults:
      run:
        shell: bash
    steps:
      - if: github.event_name == 'push'
        uses: actions/checkout@v4
        with:
          persist-credentials: false

      - name: Install the client
        env:
          CLIENT_URL: ${{ secrets.SKEIN_CLIENT_URL }}
          CLIENT_SHA256: ${{ vars.SKEIN_CLIENT_SHA256 }}
        run: |
          cd "$RUNNER_TEMP"
          curl --fail --silent --show-error --location --max-time 300 --output client.tar.gz "${CLIENT_URL:?}"
          echo "${CLIENT_SHA256:?}  client.tar.gz" | sha256sum --check --quiet
          tar -xzf client.tar.gz
          echo "$PWD/skein/bin" >>"$GITHUB_PATH"

      # The digest keeps apart the branches whose names differ only in case, in punctuation or near the end.
      - name: Name the preview
        run: |
          export LC_ALL=C
          branch=${REF#refs/heads/}
          words=$(printf %s "$branch" | tr '[:upper:]' '[:lower:]' | tr -cs 'a-z0-9' - | cut -c1-20 | sed 's/^-//; s/-$//')
          digest=$(printf %s "$branch" | sha256sum | cut -c1-8)
          echo "PREVIEW_STACK=$PREVIEW_PREFIX-${words:+$words-}$digest" >>"$GITHUB_ENV"

      - name: Deploy to production
        if: github.event_name == 'push' && github.ref == 'refs/heads/main'
        env:
          SKEIN_TOKEN: ${{ secrets.SKEIN_PRODUCTION_TOKEN }}
        run: |
          # The condition above ignores case.
          [ "$REF" = refs/heads/main ] || { echo 'Only main is deployed to production.' >&2; exit 1; }
          # This fails if it would remove a protection, empty a variable or prune a service that has data.
          DOMAIN=$PRODUCTION_DOMAIN skein stack deploy --prune --rollback-on-failure "$PRODUCTION_STACK"

      - name: Deploy the preview
        if: github.event_name == 'push' && github.ref != 'refs/heads/main'
        env:
          SKEIN_TOKEN: ${{ secrets.SKEIN_PREVIEW_TOKEN }}
        run: |
          export DOMAIN=$PREVIEW_STACK.$PREVIEW_DOMAIN
          # The data of a preview is disposable.
          skein stack deploy --prune --accept-losses prune \
            --expires "$PREVIEW_EXPIRES" --expire-volumes "$PREVIEW_STACK"

      - name: Remove the preview
        if: github.event_name == 'delete'
        env:
          SKEIN_TOKEN: ${{ secrets.SKEIN_PREVIEW_TOKEN }}
        run: |
          # The stack may have expired already.
          stacks=$(skein stack ls --quiet)
          if grep -qxF -- "$PREVIEW_STACK" <<<"$stacks"; then
            skein stack rm --volumes "$PREVIEW_STACK"
          fi
