/// The live migration of machines: QEMU's mirrors and memory stream, carried between two nodes.
@NullMarked
package dev.skein.worker.vm.migrate;

import org.jspecify.annotations.NullMarked;
