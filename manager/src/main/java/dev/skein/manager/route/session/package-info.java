/// Sends nodes the settings, keys and password files of routes.
@NullMarked
package dev.skein.manager.route.session;

import org.jspecify.annotations.NullMarked;
