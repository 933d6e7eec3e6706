/// Says what services and nodes need according to their history of usage, and serves the plans of
/// consolidations by usage.
@NullMarked
package dev.skein.manager.capacity.report;

import org.jspecify.annotations.NullMarked;
