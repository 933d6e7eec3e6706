/// Validates routes, their secrets and the cluster's settings for routes.
@NullMarked
package dev.skein.manager.route.admission;

import org.jspecify.annotations.NullMarked;
