/// What managers know about images: which ones services name, and the logins for them.
@NullMarked
package dev.skein.manager.image;

import org.jspecify.annotations.NullMarked;
