title: "A bad release: stop it and roll back"
goal: |
  A colleague will roll out a broken release of "shop". Catch it before all replicas are gone,
  and go back: all three replicas run the release that worked.
par: 45s
trouble:
  - release: echo 'schema 12 expected, the database has 11' >&2; sleep 1; exit 3
raises: replicas-failing
check: {also: [original_release]}
predict: failed_calls
diagnose:
  question: What is wrong with the release?
  choices:
    - it needs more memory than there is
    - it listens on another port
    - it expects another schema of the database
    - its health check is too strict
  answer: 3
hints:
  - skein service ps shop shows which tasks failed; so does skein service explain shop.
  - skein service logs shop shows what the failing tasks print.
  - skein service rollback --help
explanation: |
  An update replaces one replica after another and monitors each for a while. Its failure
  action decides what happens when one fails. This one said "continue", so only a person could
  stop it. With --update-failure-action rollback the cluster would have gone back by itself.
  With --update-order start-first no replica would have stopped before its successor ran. A
  service keeps its previous spec, and a rollback restores it.
