/// Pure queries about migrations and kept disks, for all other packages.
@NullMarked
package dev.skein.manager.vm.state;

import org.jspecify.annotations.NullMarked;
