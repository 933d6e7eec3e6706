title: "Writes are slow: the leader's disk hangs again and again"
goal: |
  Writes will become slow, because one manager's disk keeps hanging. You can't repair the disk
  now. Find the node and make the cluster independent of its disk: another manager leads, and
  no write is lost.
par: 1m
setup: {victim: leader, isolated: true}
trouble: [{fault: disk.slow, options: {ms: 600}}]
raises: slow-writes
check: {also: [not_leader]}
predict: write_gap_seconds
diagnose: {question: "Whose disk is slow? (the node's name)"}
hints:
  - A slow follower slows nobody down, because two of three are enough.
  - So which disk does every write wait for?
  - skein node lead NODE hands leadership over without an election.
explanation: |
  A write is acknowledged when a majority has stored it, and that always includes the leader.
  Every write waits for the leader's disk, but not for a slow follower's. Handing leadership
  over takes milliseconds. Then you have time to repair or replace the machine.
