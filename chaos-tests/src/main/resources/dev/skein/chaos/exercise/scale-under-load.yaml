title: Scale out, then empty a node, while customers call
goal: |
  Customers call "shop" all the time. Scale it to eight replicas, then empty the node $VICTIM
  for a repair: no replica runs there, and eight run elsewhere. No call may fail.
par: 1m
setup: {victim: worker, replicas: 2}
raises: none
check: {replicas: 8, also: [drained]}
predict: failed_calls
diagnose:
  question: Why does no call fail while a replica moves?
  choices:
    - clients repeat failed calls
    - the replica is frozen and thawed on the other node
    - the new one serves before the old one is drained of its connections
    - the mesh keeps the calls until the new one is there
  answer: 3
hints:
  - skein service scale shop=8
  - skein node update --availability drain NODE
  - Give the drain a moment, and watch skein service ps shop.
explanation: |
  A drain removes replicas only as fast as the service's budget allows. Each replica first
  leaves every node's mesh: it gets no new connection, and stops when its last one has ended.
  The order matters: add capacity first, then drain.
