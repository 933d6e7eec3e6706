/// Which replicas of a service can stand in for each other, and which may serve without their
/// daemon.
@NullMarked
package dev.skein.manager.service.replica;

import org.jspecify.annotations.NullMarked;
