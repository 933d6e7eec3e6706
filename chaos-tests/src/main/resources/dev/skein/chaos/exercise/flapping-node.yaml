title: A node that comes and goes
goal: |
  A worker with a bad power supply will keep dying and coming back. You can't repair it from
  here. Find it and take it out of service: "shop" has all its replicas, none of them on that
  node, and the node gets no new ones.
par: 1m
setup: {victim: worker, replicas: 4}
trouble:
  - {fault: crash, for: 3s, jitter: 3s}
  - {wait: 6s, jitter: 5s}
repeat: true
raises: node-down
check: {also: [drained]}
predict: failed_calls
diagnose: {question: "Which node is it? (its name)"}
hints:
  - skein events --filter type=node, or skein node ls now and then.
  - skein service ps shop shows the node on which tasks fail.
  - skein node update --availability drain NODE
explanation: |
  The node looks healthy each time it returns, so it gets tasks and loses them again.
  Availability "drain" says what heartbeats can't: do not use it. The node stays in the
  cluster, and one command activates it after the repair.
