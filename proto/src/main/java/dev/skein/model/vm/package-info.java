/// A virtual machine's image, hardware and identity.
@NullMarked
package dev.skein.model.vm;

import org.jspecify.annotations.NullMarked;
