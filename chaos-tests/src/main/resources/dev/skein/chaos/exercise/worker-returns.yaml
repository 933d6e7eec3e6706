title: A worker that was away comes back
goal: |
  A worker will freeze until the cluster considers it dead, then wake up with its old tasks
  still in memory. See what becomes of them. Then put it back to work: "shop" has all six
  replicas, and some run on that worker.
par: 2m
setup: {victim: worker, replicas: 6}
trouble: [{fault: pause, for: 35s}]
raises: node-down
check: {also: [ready, runs_replicas]}
predict: replicas
diagnose:
  question: What happens to the old tasks when the worker wakes up?
  choices:
    - they go on, and the new ones elsewhere are ended
    - "they are ended: their slots run elsewhere by now"
    - both go on until somebody removes one of them
    - they are moved back with what they hold in memory
  answer: 2
hints:
  - skein service ps shop shows old and new tasks of a slot.
  - A returning node gets no tasks by itself, because running tasks stay where they are.
  - skein swarm rebalance --help; or skein service update --force shop.
explanation: |
  After a few missed heartbeats a node counts as dead, and its replicas start elsewhere. When
  it returns, it learns that it should run none of them and ends them. A slot runs twice only
  until then. Nothing moves back by itself, because moving a healthy replica costs more than
  an uneven spread.
