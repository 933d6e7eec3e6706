/// What nodes are told for routes besides the mesh's table: settings, keys and password files.
@NullMarked
package dev.skein.manager.route.session;

import org.jspecify.annotations.NullMarked;
