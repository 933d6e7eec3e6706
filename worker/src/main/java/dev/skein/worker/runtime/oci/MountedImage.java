package dev.skein.worker.runtime.oci;

import java.nio.file.Path;
import java.util.List;

/// The image of a mount or a seed, with a writable layer that only this mount has.
///
/// @param id the image's digest
/// @param layers the highest first
/// @param options those of the overlay file system that shows the layers
public record MountedImage(String id, List<Path> layers, List<String> options) {}
