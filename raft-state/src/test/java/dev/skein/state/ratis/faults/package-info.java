/// Real members on faulty disks and a faulty network. `docs/contributing/raft-faults.md` describes
/// the faults and the checks.
package dev.skein.state.ratis.faults;
