/// Pure queries about networks and fixed addresses.
@NullMarked
package dev.skein.manager.network;

import org.jspecify.annotations.NullMarked;
