title: "The quorum is lost for good: recover the cluster"
goal: |
  Two of three managers will be destroyed, with their disks. The survivor has every
  acknowledged write but no majority, so it can decide nothing. Recover the cluster from it,
  with "shop" as it was, and make it safe again: three reachable managers.
par: 4m
setup: {victim: manager, managers: 3}
trouble: [{destroy: other_managers}]
raises: quorum-lost
check: {managers: 3}
predict: write_gap_seconds
diagnose:
  question: Why does the surviving manager refuse to write?
  choices:
    - its disk is damaged as well
    - "one of three is no majority: others might have decided otherwise"
    - its certificate has expired
    - it waits until the tasks have ended
  answer: 2
hints:
  - Starting the destroyed managers again gives you empty daemons.
  - skein swarm init --help covers a lost quorum. Give it the node's address from skein dev ps.
  - "The empty daemons can join again: skein swarm join-token manager, then on each: skein swarm
    join --token TOKEN --advertise-addr OWN --listen-addr OWN OTHER:2377. Or promote workers."
  - skein node rm --force NODE forgets a node that does not come back.
explanation: |
  Only a majority makes an acknowledgement safe. A minority must not write, because the others
  may be alive and decide otherwise. Only you can know that they are gone, and init
  --force-new-cluster says so: the node keeps its state and becomes the only manager. If
  another part of the cluster still lives, you now have two clusters. Add managers at once
  afterwards: a single manager survives no failure.
