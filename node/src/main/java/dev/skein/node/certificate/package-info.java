/// Renews the node's certificate, and locks its keys.
@NullMarked
package dev.skein.node.certificate;

import org.jspecify.annotations.NullMarked;
