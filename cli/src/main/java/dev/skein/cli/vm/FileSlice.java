package dev.skein.cli.vm;

import dev.skein.cli.framework.FailureException;
import dev.skein.host.oci.SpoolFile;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;

/// A file to import, or a member of an archive, which is read where it is.
///
/// @param name for the user
record FileSlice(String name, Path file, long offset, long size) {
  static FileSlice of(String name, Path file) throws IOException {
    return new FileSlice(name, file, 0, Files.size(file));
  }

  InputStream open() throws IOException {
    return open(0, size);
  }

  private InputStream open(long at, long length) throws IOException {
    var spool = SpoolFile.inPlace(file);
    return new FilterInputStream(spool.part(offset + at, length).open()) {
      @Override
      public void close() throws IOException {
        spool.close();
      }
    };
  }

  /// The bytes of one slice after another.
  static InputStream joined(List<FileSlice> slices) throws IOException {
    var streams = new ArrayList<InputStream>();
    for (var slice : slices) {
      streams.add(slice.open());
    }
    return new SequenceInputStream(Collections.enumeration(streams));
  }

  /// The bytes at a place, with zeros for those outside the slice.
  byte[] read(long at, int length) throws IOException {
    try (var in = at < 0 || at > size ? open(0, 0) : open(at, Math.min(length, size - at))) {
      return Arrays.copyOf(in.readAllBytes(), length);
    }
  }

  /// All bytes of a descriptor or a manifest.
  byte[] document() throws IOException {
    if (size > DescriptorParser.BYTES_MAX) {
      throw refusal("it is larger than " + (DescriptorParser.BYTES_MAX >> 20) + " MiB");
    }
    return read(0, (int) size);
  }

  FailureException refusal(String problem) {
    return new FailureException("cannot import %s: %s".formatted(name, problem));
  }
}
