/// Pure queries about volumes, their jobs and their repositories, for all other packages.
@NullMarked
package dev.skein.manager.volume.state;

import org.jspecify.annotations.NullMarked;
