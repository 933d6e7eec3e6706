/// Planners for the cluster object: its feature level, and the rotation of its root certificate.
@NullMarked
package dev.skein.manager.plan.cluster;

import org.jspecify.annotations.NullMarked;
