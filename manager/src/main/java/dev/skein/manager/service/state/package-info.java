/// Pure queries about services, slots, jobs and updates, for all other packages.
@NullMarked
package dev.skein.manager.service.state;

import org.jspecify.annotations.NullMarked;
