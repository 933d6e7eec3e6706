title: "A database's node is lost: restore its volume"
goal: |
  The database keeps its records in a volume on $VICTIM, and customers add two records a second.
  The volume will be backed up. 10 to 20 seconds later, $VICTIM will be destroyed with its disk.
  Bring the database back on another node, with every record that the backup has.
par: 2m
setup: {victim: worker, isolated: true, database: true}
trouble: [{destroy: database}]
raises: node-down
check: {managers: all}
predict: lost_records
diagnose:
  question: Why does the database not start on another node by itself, as the shop's replicas do?
  choices:
    - no other node has its image
    - it would start empty there, so it waits for the node that has its volume
    - its restart policy forbids that
    - the lost node still holds its published port
  answer: 2
hints:
  - skein service ps --no-trunc exercise-db says what the replica waits for.
  - Starting the node again brings an empty disk, and --volume-roaming starts an empty database.
    See skein volume ls --cluster, and skein volume snapshots.
  - "Once skein node ls shows the node as down: skein volume restore --lost NODE"
  - "If the database already runs without its records, tie it to its node again with
    skein service update --volume-roaming=false exercise-db. Then: skein volume restore --overwrite VOLUME"
explanation: |
  A volume is on one node's disk, and more managers do not protect it. Its replica waits for
  that node, because an empty database that answers is worse than one that does not. Only you
  can know that the node is lost for good, so the restore needs your command. It returns to the
  moment of the backup: the schedule (--backup-schedule) decides how much you can lose, and a
  database that may lose nothing must replicate itself. Keep the repository and its password
  outside the cluster, and practise the restore.
