/// The control API that lists the volumes of all nodes, and begins moves and migrations.
@NullMarked
package dev.skein.manager.volume.service;

import org.jspecify.annotations.NullMarked;
