/// The names of alert channels.
@NullMarked
package dev.skein.model.alert;

import org.jspecify.annotations.NullMarked;
