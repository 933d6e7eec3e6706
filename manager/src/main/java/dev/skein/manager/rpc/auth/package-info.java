/// Identifies callers by certificate, and checks which role may call which RPC.
@NullMarked
package dev.skein.manager.rpc.auth;

import org.jspecify.annotations.NullMarked;
