/// Imports disks, OVF and OVA files and root file systems as images.
@NullMarked
package dev.skein.cli.vm;

import org.jspecify.annotations.NullMarked;
