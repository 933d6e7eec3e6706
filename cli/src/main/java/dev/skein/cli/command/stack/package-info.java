/// `skein stack`. A deployment reads the files on the client, and takes these steps before it calls
/// the leader:
///
/// 1. `cli.compose` converts the project to specs. The managers' rules run on them
///    (`OfflineSpecCheck`), so that an error has its line.
/// 2. `DeploymentImagePinner` pins each image to a digest. A build is skipped if the cluster has an
///    image with the same digest of inputs.
/// 3. A relative bind travels as an image too. `BindLayout` chooses its volume, and
///    `BindConflictCheck` asks that volume's node what the `SeedRule` would do to its files.
@NullMarked
package dev.skein.cli.command.stack;

import org.jspecify.annotations.NullMarked;
