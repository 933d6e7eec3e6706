/// The problems of virtual machines.
@NullMarked
package dev.skein.manager.vm.query;

import org.jspecify.annotations.NullMarked;
