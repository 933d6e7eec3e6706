/// The RPCs that change the records of the cluster's images.
@NullMarked
package dev.skein.manager.image.service;

import org.jspecify.annotations.NullMarked;
