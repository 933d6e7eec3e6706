/// Validates what nodes report about virtual machines.
@NullMarked
package dev.skein.manager.vm.session;

import org.jspecify.annotations.NullMarked;
