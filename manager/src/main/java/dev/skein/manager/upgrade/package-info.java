/// The leader's part in an upgrade. `UpgradeSteps` advances `Cluster.upgrade`, and the leader keeps
/// sending each node its instruction. On the node, `UpgradeInstaller` starts `install.sh`. That
/// script outlives the daemon, and restores the previous version unless the leader accepts the new
/// daemon.
///
/// A reboot of nodes shares the order, the judgement of health and the driver. `RebootSteps`
/// advances `Cluster.reboot`, and `HostReboot` follows the order on the node.
@NullMarked
package dev.skein.manager.upgrade;

import org.jspecify.annotations.NullMarked;
