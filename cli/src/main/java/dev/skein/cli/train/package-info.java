/// Trains the start-up caches. The build changes two libraries for them. A cache accepts no class
/// without stack maps, so `AddStackMaps` adds them to picocli. A cache accepts no class from a
/// signed jar, so `Unsign` removes Bouncy Castle's signature, and also the security provider that
/// Netty would otherwise create while a manager starts.
@NullMarked
package dev.skein.cli.train;

import org.jspecify.annotations.NullMarked;
