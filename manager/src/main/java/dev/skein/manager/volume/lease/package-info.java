/// Renews the lease of a volume's owner when the standby's node does not.
@NullMarked
package dev.skein.manager.volume.lease;

import org.jspecify.annotations.NullMarked;
