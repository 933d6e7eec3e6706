title: A manager's disk is full
goal: |
  Something will fill the disk of one manager. Find it, free its disk and bring it back: every
  manager reachable, "shop" running.
par: 2m
setup: {victim: manager, isolated: true}
trouble: [{fault: disk.full}]
raises: disk-filling
check: {managers: all, also: [free_disk]}
predict: write_gap_seconds
diagnose:
  question: What does a manager do when it can't store a write?
  choices:
    - it acknowledges from memory and stores later
    - it stops, so that it never acknowledges what it has not stored
    - it deletes its oldest log entries
    - it asks another manager to store it
  answer: 2
hints:
  - skein node ls shows the unreachable manager. Its log is beside its socket.
  - df -h shows the disks of isolated nodes, mounted at .../NODE/data.
  - Remove the file that does not belong there. The manager then starts by itself.
explanation: |
  An acknowledgement means that a majority has the write on disk. A manager that can't write
  can't promise that, so it stops, and the others go on. With free space it starts and catches
  up. Monitor the managers' disks: two full disks of three lose the quorum.
