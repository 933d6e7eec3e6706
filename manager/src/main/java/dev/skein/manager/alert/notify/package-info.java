/// Decides what each channel is told and when, and delivers it.
@NullMarked
package dev.skein.manager.alert.notify;

import org.jspecify.annotations.NullMarked;
