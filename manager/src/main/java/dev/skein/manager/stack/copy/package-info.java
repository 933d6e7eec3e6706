/// Plans a deployment on a copy of another stack's data (`--data-from`). All classes are pure.
///
/// 1. `CopyIsolation` takes the source's routes, ports and networks out of the request, and
///    `SharedStorage` refuses mounts that lead to the source's files.
/// 2. `SourceVolumes` lists the live volumes or the backups, and `TargetGroups` the volumes that
///    the deployment's replicas need together. `VolumeMatcher` pairs them.
/// 3. `CopyPlacement` chooses the nodes, and `CopyJobs` drafts the volume jobs, which the revision
///    stores. `CopySecrets` passes on the generated secrets.
@NullMarked
package dev.skein.manager.stack.copy;

import org.jspecify.annotations.NullMarked;
