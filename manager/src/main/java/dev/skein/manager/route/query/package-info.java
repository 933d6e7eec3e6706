/// Lists routes, and explains why a route is not served.
@NullMarked
package dev.skein.manager.route.query;

import org.jspecify.annotations.NullMarked;
