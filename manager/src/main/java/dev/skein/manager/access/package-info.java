/// Users, tokens and roles. A manager's API sends the principal of a request in a header, which
/// `CallerInterceptor` believes only from managers. The leader looks the token up again in its own
/// state.
///
/// - For a change, `DeployerRights` judges the objects as they would be stored. One check therefore
///   serves `Admission`, a stack's dry run and each step of its deployment. `AllowedFields` lists
///   what a deployer may set, and `Tenant` says which names and images are a user's.
/// - For a read, the leader makes a `ReadScope`. `Redaction` lists the text fields that viewers and
///   support bundles get.
///
/// Both lists refuse or hide a new field until it is listed.
@NullMarked
package dev.skein.manager.access;

import org.jspecify.annotations.NullMarked;
