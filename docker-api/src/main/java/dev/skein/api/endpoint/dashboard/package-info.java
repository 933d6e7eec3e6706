/// The operations of the page: summaries of the cluster, and changes that need no whole spec.
@NullMarked
package dev.skein.api.endpoint.dashboard;

import org.jspecify.annotations.NullMarked;
