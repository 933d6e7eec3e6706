/// The leader's part in transfers between nodes: who has a blob, and who may get it.
@NullMarked
package dev.skein.manager.session.transfer;

import org.jspecify.annotations.NullMarked;
