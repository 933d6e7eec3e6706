/// The manager and the worker that a node runs in its role.
@NullMarked
package dev.skein.node.member;

import org.jspecify.annotations.NullMarked;
