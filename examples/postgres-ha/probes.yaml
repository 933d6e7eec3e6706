# For `skein chaos drill --probes probes.yaml postgres-ha`, after: skein exec postgres-ha_db sql 'create table drill (n int)'
steadyState:
  - {probe: command, service: postgres-ha_db, command: [sql, select pg_is_in_recovery()], text: f}
ledger:
  write: {service: postgres-ha_db, command: "sql 'insert into drill values ({n})'"}
  list: {service: postgres-ha_db, command: "sql 'select n from drill'"}
