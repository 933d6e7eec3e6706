/// Planners for the cluster object, which raise its feature level and rotate its root certificate.
///
/// A build's feature level is the highest `Feature` in `options.proto`. The cluster's level is the
/// lowest level of its managers, and it never falls. Admission refuses newer features. A manager
/// that finds something unknown in the log or in a snapshot stops instead of skipping it.
@NullMarked
package dev.skein.manager.plan.cluster;

import org.jspecify.annotations.NullMarked;
