/// What users ask of the leader about the volumes of all nodes.
@NullMarked
package dev.skein.manager.volume.service;

import org.jspecify.annotations.NullMarked;
