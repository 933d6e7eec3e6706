/// The rounds of a volume standby: `RoundSender` reads the owner's directories, and `StandbyCopy`
/// keeps the copy. `docs/internals/standby-copy.md` explains the passes and the formats.
@NullMarked
package dev.skein.worker.volume.standby;

import org.jspecify.annotations.NullMarked;
