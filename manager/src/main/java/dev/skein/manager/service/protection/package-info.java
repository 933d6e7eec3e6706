/// What deployments and rollbacks keep: access control, backup schedules and standbys.
@NullMarked
package dev.skein.manager.service.protection;

import org.jspecify.annotations.NullMarked;
