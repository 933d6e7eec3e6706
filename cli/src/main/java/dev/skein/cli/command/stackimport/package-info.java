/// `skein stack import`, which moves running Compose projects and Swarm stacks into the cluster.
///
/// [dev.skein.cli.command.stackimport.SourceSurvey] reads Docker and makes an `ImportPlan`, with
/// `ComposeContainers` or `SwarmServices` for the Compose file, and `DataLayout` for the data.
/// `ImportRun` carries the plan out. All that it does on a machine is in `import.sh`.
@NullMarked
package dev.skein.cli.command.stackimport;

import org.jspecify.annotations.NullMarked;
