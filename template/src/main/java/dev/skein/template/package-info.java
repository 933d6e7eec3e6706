/// Go templates, for `--format` and for tasks. The client loads this package: it uses no protobuf.
@NullMarked
package dev.skein.template;

import org.jspecify.annotations.NullMarked;
