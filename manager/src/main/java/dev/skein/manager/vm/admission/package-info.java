/// Validates the settings of virtual machines, and warns of changes that discard a disk.
@NullMarked
package dev.skein.manager.vm.admission;

import org.jspecify.annotations.NullMarked;
