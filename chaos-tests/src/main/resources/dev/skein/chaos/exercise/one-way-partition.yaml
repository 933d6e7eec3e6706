title: A manager that hears nobody
goal: |
  A broken switch will drop every packet to one manager, but deliver those that it sends. You
  can't repair the switch. Find the node and make the cluster safe without it: it is no longer
  a manager, three other managers are reachable, and "shop" runs.
par: 2m
setup: {victim: follower, isolated: true}
trouble: [{fault: partition.in}]
raises: node-down
check: {managers: 3, also: [not_manager]}
predict: write_gap_seconds
diagnose: {question: "Which node hears nobody? (its name)"}
hints:
  - Run skein node ls on different managers, and compare which nodes are unreachable.
  - skein node promote makes a worker a manager. Do that first; two managers survive no failure.
  - skein node demote NODE works even if the node does not answer.
explanation: |
  A half-open network is worse than a cut cable, because the node seems to be there.
  Connections need both directions, so it neither votes nor follows. Raft's pre-vote keeps it
  from disturbing the others with ever higher terms. To replace a sick manager, add the new
  one first, then remove the old one.
