title: The leader dies
goal: |
  One of the managers will lose power: its daemon and all its tasks die at once. Watch what
  the cluster does by itself. Then restore it: every manager reachable, every replica of
  "shop" running.
par: 1m
setup: {victim: leader}
trouble: [{fault: crash}]
raises: node-down
check: {managers: all}
predict: write_gap_seconds
diagnose: {question: "Which node died? (its name)"}
hints:
  - skein node ls shows the leader and the unreachable managers; ask a node that runs.
  - skein dev ps shows which daemons run on this machine.
  - skein dev start NODE restores its power; it catches up by itself.
explanation: |
  When the leader is silent for about a second, the other two elect a new one: they are a
  majority. Writes wait that long. No acknowledged write is lost, because a majority stored it
  first. The dead node's replicas start elsewhere once it has missed its heartbeats. The
  cluster can't lose another manager now, so bring the dead one back or replace it soon.
