/// Tests of the ACME duty against Pebble, without a daemon.
@NullMarked
package dev.skein.system.acme;

import org.jspecify.annotations.NullMarked;
