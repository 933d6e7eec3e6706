/// Writes messages in the formats of their receivers, and sends them.
@NullMarked
package dev.skein.manager.alert.send;

import org.jspecify.annotations.NullMarked;
