/// `skein doctor` and `skein support-bundle`.
@NullMarked
package dev.skein.cli.command.doctor;

import org.jspecify.annotations.NullMarked;
