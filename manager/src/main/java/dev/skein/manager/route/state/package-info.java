/// Pure queries about routes, their ports and their certificates, for all other packages.
@NullMarked
package dev.skein.manager.route.state;

import org.jspecify.annotations.NullMarked;
