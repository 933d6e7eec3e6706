# Copy this file to .gitlab-ci.yml. docs/guides/ci.md lists its variables.
# Its scripts are tested against a cluster, but it has not run on GitLab.

# There are no pipelines for merge requests, so the code of a fork never runs with the variables.
workflow:
  rules:
    - if: $CI_COMMIT_BRANCH

variables:
  PRODUCTION_STACK: shop
  PRODUCTION_DOMAIN: shop.example.com
  PREVIEW_PREFIX: pr
  PREVIEW_DOMAIN: preview.example.net
  PREVIEW_EXPIRES: 7d

default:
  # The runner needs Linux with bash, curl, git, and Docker or Buildah for builds.
  tags: [skein]
  before_script:
    # Install the client outside the checkout, which is the build context.
    - |
      client=$(mktemp -d)
      trap 'rm -rf "$client"' EXIT
      curl --fail --silent --show-error --location --max-time 300 --output "$client/tar.gz" "${SKEIN_CLIENT_URL:?}"
      echo "${SKEIN_CLIENT_SHA256:?}  $client/tar.gz" | sha256sum --check --quiet
      tar -xzf "$client/tar.gz" -C "$client"
      export PATH="$client/skein/bin:$PATH"
    # The digest keeps apart the branches whose names differ only in case, in punctuation or near the end.
    - |
      words=$(printf %s "$CI_COMMIT_REF_SLUG" | tr -s - | cut -c1-20 | sed 's/-$//')
      digest=$(printf %s "$CI_COMMIT_BRANCH" | sha256sum | cut -c1-8)
      PREVIEW_STACK=$PREVIEW_PREFIX-${words:+$words-}$digest

production:
  stage: deploy
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  resource_group: production
  timeout: 30m
  environment:
    name: production
    url: https://$PRODUCTION_DOMAIN
  script:
    - export SKEIN_TOKEN="${SKEIN_PRODUCTION_TOKEN:?}" DOMAIN="$PRODUCTION_DOMAIN"
    # This fails if it would remove a protection, empty a variable or prune a service that has data.
    - skein stack deploy --prune --rollback-on-failure "$PRODUCTION_STACK"

preview:
  stage: deploy
  rules:
    - if: $CI_COMMIT_BRANCH != $CI_DEFAULT_BRANCH
  resource_group: preview/$CI_COMMIT_REF_SLUG
  timeout: 30m
  environment:
    name: preview/$CI_COMMIT_REF_SLUG
    on_stop: remove-preview
    auto_stop_in: 7 days
  script:
    - export SKEIN_TOKEN="${SKEIN_PREVIEW_TOKEN:?}" DOMAIN="$PREVIEW_STACK.$PREVIEW_DOMAIN"
    # The data of a preview is disposable.
    - skein stack deploy --prune --accept-losses prune --expires "$PREVIEW_EXPIRES" --expire-volumes "$PREVIEW_STACK"

# GitLab runs this job when the branch is deleted, or when you stop the environment.
remove-preview:
  stage: deploy
  rules:
    - if: $CI_COMMIT_BRANCH != $CI_DEFAULT_BRANCH
      when: manual
      allow_failure: true
  resource_group: preview/$CI_COMMIT_REF_SLUG
  timeout: 30m
  variables:
    GIT_STRATEGY: none
  environment:
    name: preview/$CI_COMMIT_REF_SLUG
    action: stop
  script:
    - export SKEIN_TOKEN="${SKEIN_PREVIEW_TOKEN:?}"
    # The stack may have expired already.
    - |
      stacks=$(skein stack ls --quiet)
      if grep -qxF -- "$PREVIEW_STACK" <<<"$stacks"; then
        skein stack rm --volumes "$PREVIEW_STACK"
      fi
