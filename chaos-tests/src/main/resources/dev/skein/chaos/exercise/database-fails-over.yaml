title: "A database's node is cut off: fail over to its standby"
goal: |
  The database keeps its records in a volume on $VICTIM, and customers add two records a second.
  The volume will get a standby on another node, with a round every 30 seconds. 10 to 20 seconds
  after the first round, $VICTIM will be cut off from all other nodes, but will keep running.
  Bring the database back on another node, with every record that the standby has.
par: 2m
setup: {victim: worker, isolated: true, database: true}
trouble: [{cut_off: database}]
raises: node-down
check: {managers: all}
predict: lost_records
diagnose:
  question: The node is down already. Why does the failover wait 12 seconds before it starts the database?
  choices:
    - it fetches the last records from the old node
    - the managers have to elect a new leader
    - the old database may still answer clients, until its lease has run out
    - it compares the standby's checksums with a backup
  answer: 3
hints:
  - skein volume ls --cluster shows where the standby is, and how old.
  - "Once skein node ls shows the node as down, see what would happen: skein volume failover --dry-run VOLUME"
  - "skein volume failover VOLUME asks, and then starts the database on the standby's node."
explanation: |
  A standby is a copy of one instant, so the database starts from it as after a power failure, and
  lacks what it acknowledged since. --standby-every decides how much that can be. Waiting for the
  node loses nothing, which is why the leader fails over by itself only with --standby-failover.
  Nobody could tell the old node to stop. It runs the database only on a lease of 10 seconds, which
  the standby's node or the leader renews, and it froze the database when that ran out. The failover
  waited for that, so two copies never served at once. When the node returns, it keeps its data as
  an old copy, which has the lost records. The failover has printed that copy's id:
  skein cp --old volume:ID:/records .
