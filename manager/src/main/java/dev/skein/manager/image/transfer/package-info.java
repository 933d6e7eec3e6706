/// The leader's part in transfers between nodes: who has a blob, and who may get it.
@NullMarked
package dev.skein.manager.image.transfer;

import org.jspecify.annotations.NullMarked;
