/// Finds out why a guest is silent. [GuestWatcher] looks at a guest from each boot until it uses
/// its cards: [CardEvidence] judges its frames, and [BootMessages] its firmware's output.
@NullMarked
package dev.skein.worker.vm.watch;

import org.jspecify.annotations.NullMarked;
