/// The table of all operations. Each noun has a package below, which translates HTTP and JSON to
/// the control API.
@NullMarked
package dev.skein.api.endpoint;

import org.jspecify.annotations.NullMarked;
