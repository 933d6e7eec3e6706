title: Consolidate five lightly loaded nodes into three
goal: |
  Five machines are on, and have little to do. Measure what the services use, move them onto
  three nodes, and switch the other two off with: skein dev kill NODE
  The managers stay. You fail if a request to "shop" fails, or if you switch off a machine that
  still has a replica.
par: 3m
setup: {managers: 3, workers: 2, replicas: 5, database: true}
raises: none
check: {managers: all, nodes: 3}
predict: failed_calls
diagnose:
  question: Why does the plan want a day of measurements, unless you give --min-history?
  choices:
    - the nodes report their use only once a day
    - replicas may move only once a day
    - a short history misses the peaks, so the nodes that stay could be overloaded
    - the managers need that long to agree on a plan
  answer: 3
hints:
  - skein capacity shows what services and nodes use. Here a minute of history has to do, so add
    --min-history 1m, and wait until the services are that old.
  - skein swarm consolidate --by usage --min-history 1m shows a plan, and changes nothing.
  - Add --apply, and wait until the command names the machines that may be switched off.
  - skein dev kill w1 w2
explanation: |
  Measure, plan, move, and only then switch off. The plan adds up what the replicas were
  measured to use, keeps the managers for the quorum, and leaves room for the loss of one more
  node. A replica without a volume serves on its new node before the old task leaves the mesh,
  so no request fails. One with a volume stops for the last part of the copy. A machine that is
  switched off too early takes its replicas along, and the mesh calls them until the leader
  notices. In production, measure for weeks: a minute knows nothing of Monday morning.
