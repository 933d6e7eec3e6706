title: "Every machine is lost: restore the cluster from a backup"
goal: |
  All nodes will be destroyed, with their disks and volumes, and replaced by empty daemons.
  A backup is made just before, with the passphrase "only an exercise":
      $BACKUP
  Bring "shop" and the customers' orders back, with as many managers as before.
par: 4m
trouble: [{destroy: cluster}]
raises: silence
check: {managers: all}
predict: write_gap_seconds
diagnose:
  question: What does the restore of this file not bring back?
  choices:
    - the secrets
    - the networks and published ports
    - the data in volumes, and changes after the backup
    - the services' numbers of replicas
  answer: 3
hints:
  - skein swarm init would make an empty cluster. See skein swarm restore --help.
  - "No old node comes back, so don't wait for any. On m1, with its address from skein dev ps:
    skein swarm restore --drop-nodes --listen-addr OWN FILE"
  - "The empty daemons join as new nodes: skein swarm join-token manager (or worker), then on each:
    skein swarm join --token TOKEN --listen-addr OWN OTHER:2377"
  - All replicas start on the first node. skein swarm rebalance spreads them.
explanation: |
  More managers protect against the loss of some machines. Only a backup protects against the
  loss of all, and only if you keep the file and its passphrase elsewhere. This backup was
  seconds old. A real one lacks every change since its schedule was last due, and no such
  file holds images or the data in volumes: for those, back up to a repository. Had workers survived, you would have restored without
  --drop-nodes: they then rejoin and keep their tasks. Here customers waited for the restore, so
  expect few points for availability.
