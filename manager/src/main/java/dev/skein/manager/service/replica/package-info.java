/// Which replicas may serve without their daemon.
@NullMarked
package dev.skein.manager.service.replica;

import org.jspecify.annotations.NullMarked;
