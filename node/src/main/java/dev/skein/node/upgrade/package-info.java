/// Installs a package at the leader's order: a node's part of an upgrade.
@NullMarked
package dev.skein.node.upgrade;

import org.jspecify.annotations.NullMarked;
