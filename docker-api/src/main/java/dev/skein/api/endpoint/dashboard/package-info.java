/// The endpoints of the dashboard: login links, summaries, the lab, and changes that need no whole
/// spec.
@NullMarked
package dev.skein.api.endpoint.dashboard;

import org.jspecify.annotations.NullMarked;
