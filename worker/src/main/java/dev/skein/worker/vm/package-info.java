/// Runs tasks as virtual machines, by driving QEMU through QMP.
@NullMarked
package dev.skein.worker.vm;

import org.jspecify.annotations.NullMarked;
