package dev.skein.cli.image;

import com.google.gson.JsonObject;
import dev.skein.cli.framework.FailureException;
import dev.skein.common.crypto.Sha256;
import dev.skein.host.oci.ArchiveWriter;
import dev.skein.host.oci.Blob;
import dev.skein.host.oci.PackedImage;
import dev.skein.host.oci.SpoolFile;
import dev.skein.model.stack.SeedManifests;
import dev.skein.proto.v1.SeedManifest;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/// The files of a [BindImage]. The same content gives the same image on any computer, so its layer
/// is not compressed.
public final class BindImageFiles {
  private static final long BYTES_MAX = 100L << 20;
  private static final int FILES_MAX = 50_000;

  /// The limits of one shipment, for messages.
  public static final String LIMITS = (BYTES_MAX >> 20) + " MiB or " + FILES_MAX + " files";

  private static final char REPLACEMENT = 0xFFFD;
  private static final int PERMISSIONS = 01777;

  private final BindImage bind;
  private final List<SourceFile> files = new ArrayList<>();
  private final List<String> warnings = new ArrayList<>();
  private final SeedManifest.Builder manifest = SeedManifest.newBuilder();
  private long bytes;

  /// Lists the files without reading them.
  public BindImageFiles(BindImage bind) throws IOException {
    this(bind, _ -> false);
  }

  private BindImageFiles(BindImage bind, Predicate<SourceFile> isLeftOut) throws IOException {
    this.bind = bind;
    var seeding = bind.seeding();
    if (seeding != null) {
      addSeed(seeding);
      return;
    }
    var real = bind.source().toRealPath();
    var top = SourceFile.of(real, Files.isDirectory(real) ? SourceFile.ROOT : BindImage.FILE);
    if (!top.isDirectory() && !top.isRegular()) {
      throw new FailureException("cannot ship " + bind.source() + ": it is no file or directory");
    }
    add(top, isLeftOut);
  }

  /// Whether a file or folder can be listed, and is within the limits without the paths `apart`.
  public static boolean fits(Path source, Set<Path> apart) {
    try {
      var _ =
          new BindImageFiles(
              new BindImage("", source), file -> apart.contains(source.resolve(file.name())));
      return true;
    } catch (IOException e) {
      // Other failures are reported when the files are shipped.
      return !(e instanceof AccessDeniedException || e.getCause() instanceof LimitExceeded);
    }
  }

  private static final class LimitExceeded extends Exception {
    private static final long serialVersionUID = 1;
  }

  private void addSeed(BindImage.Seeding seeding) throws IOException {
    manifest.mergeFrom(seeding.layout());
    var tracked = new HashSet<String>();
    for (var part : seeding.parts().entrySet()) {
      if (!Files.exists(part.getValue())) {
        continue;
      }
      var name = part.getKey();
      var top =
          SourceFile.of(part.getValue().toRealPath(), name.isEmpty() ? SourceFile.ROOT : name);
      var own = tracked(top);
      if (!own.isEmpty() || !GitIndex.tracked(seeding.project()).isEmpty()) {
        manifest.addCheckouts(name);
      }
      tracked.addAll(own);
      Predicate<SourceFile> isHole = file -> seeding.holes().contains(file.name());
      Predicate<SourceFile> isCopied =
          file -> SeedManifests.isWithin(path(file), seeding.layout().getRequiredList());
      var before = files.size();
      var bytesBefore = bytes;
      try {
        add(top, isHole.or(isCopied.and(file -> !own.contains(path(file)))));
      } catch (FailureException _) {
        // The tracked files of a copied folder may exceed the limits too.
        files.subList(before, files.size()).clear();
        bytes = bytesBefore;
        add(top, isHole.or(isCopied));
      }
    }
    files.stream()
        .map(BindImageFiles::path)
        .filter(tracked::contains)
        .forEach(manifest::addTracked);
  }

  /// The paths at or below `top` that git tracks, with their directories.
  private static Set<String> tracked(SourceFile top) throws IOException {
    var tracked = new HashSet<String>();
    if (top.isDirectory()) {
      var prefix = path(top).isEmpty() ? "" : path(top) + "/";
      for (var name : GitIndex.tracked(top.path())) {
        for (var at = prefix + name; tracked.add(at); ) {
          at = SeedManifests.parent(at);
        }
      }
    } else if (GitIndex.tracked(top.path().resolveSibling("."))
        .contains(String.valueOf(top.path().getFileName()))) {
      tracked.add(path(top));
    }
    return tracked;
  }

  private static String path(SourceFile file) {
    return file.name().equals(SourceFile.ROOT) ? "" : file.name();
  }

  private void add(SourceFile file, Predicate<SourceFile> isLeftOut) throws IOException {
    if (isLeftOut.test(file)) {
      return;
    }
    if (file.baseName().equals(".git")) {
      // Git changes the file at every command, and each change would replace the tasks.
      warnings.add(file.path() + " is not shipped");
      return;
    }
    if (!file.isDirectory() && !file.isRegular() && !file.isLink()) {
      warnings.add(file.path() + " is not shipped: it is a socket, a pipe or a device");
      return;
    }
    if (file.name().indexOf(REPLACEMENT) >= 0 || file.baseName().startsWith(".wh.")) {
      throw new FailureException(
          "cannot ship %s: a name in an image must be UTF-8, and can't begin with .wh."
              .formatted(file.path()));
    }
    if (file.baseName().equals(".env") && file.isRegular()) {
      warnings.add(file.path() + " is shipped unencrypted: keep passwords in secrets");
    }
    files.add(file);
    bytes += file.isRegular() ? file.size() : 0;
    if (bytes > BYTES_MAX || files.size() > FILES_MAX) {
      var failure =
          new FailureException(
              ("cannot ship %s: it has more than %s. Copy it into the service's image with a"
                      + " Dockerfile, or use a named volume or an absolute path on the nodes")
                  .formatted(
                      bind.source(),
                      bytes > BYTES_MAX ? (BYTES_MAX >> 20) + " MiB" : FILES_MAX + " files"));
      failure.initCause(new LimitExceeded());
      throw failure;
    }
    if (file.isDirectory()) {
      for (var child : file.children()) {
        add(child, isLeftOut);
      }
    }
  }

  List<String> warnings() {
    return warnings;
  }

  /// Whether other users than its owner may not read one of the files.
  public boolean hasPrivateFiles() {
    return files.stream().anyMatch(file -> SeedManifests.isPrivate(file.mode()));
  }

  /// A seed's manifest with the contents of its files, for a preview. Reads the files.
  public SeedManifest manifest() throws IOException {
    var _ = NativeCrypto.useFor(bytes);
    var whole = manifest.clone();
    for (var file : files) {
      var path = path(file);
      for (var at = path; !at.isEmpty(); at = SeedManifests.parent(at)) {
        whole.putContents(at, SeedManifests.DIRECTORY);
      }
      if (file.isLink()) {
        whole.putContents(path, SeedManifests.link(file.linkTarget()));
      } else if (file.isRegular()) {
        var digest = Blob.hashed("", () -> Files.newInputStream(file.path())).hex();
        whole.putContents(path, file.size() + " " + digest);
      }
    }
    return whole.build();
  }

  String inputs(UserCache cache) throws IOException {
    var inputs = new InputDigest(cache);
    var form = new ArrayList<String>();
    form.add(Sha256.hex(manifest.build().toByteArray()));
    for (var file : files) {
      form.add(owner(file).toString());
    }
    inputs.add("shipment", form);
    inputs.addFiles("shipment\n" + bind.source(), files);
    return inputs.digest();
  }

  /// Reads the files once, so that the digest is that of the bytes which are uploaded.
  SpoolFile pack(Path scratch) throws IOException {
    var _ = NativeCrypto.useFor(bytes);
    return SpoolFile.written(this::write, scratch);
  }

  static PackedImage image(SpoolFile packed) throws IOException {
    var config = new JsonObject();
    config.add("config", new JsonObject());
    var layer = Blob.hashed(Blob.LAYER, packed.content());
    return PackedImage.of(List.of(PackedImage.Manifest.ofLayers(config, List.of(layer))));
  }

  /// Writes the image's only layer, a tar file.
  public void write(OutputStream out) throws IOException {
    var tar = new ArchiveWriter(out);
    var isSeed = bind.seeding() != null;
    if (isSeed) {
      var content = manifest.build().toByteString();
      tar.file(SeedManifests.MANIFEST, 0644, content.size(), content::newInput);
      if (files.isEmpty() || !path(files.getFirst()).isEmpty()) {
        tar.directory(SeedManifests.FILES, 0755);
      }
    }
    for (var file : files) {
      var name =
          isSeed ? (SeedManifests.FILES + "/" + path(file)).replaceFirst("/$", "") : file.name();
      var owner = owner(file);
      tar.ownedBy(owner.uid, owner.gid);
      if (file.isDirectory()) {
        tar.directory(name, file.mode() & PERMISSIONS);
      } else if (file.isLink()) {
        tar.link(name, file.linkTarget());
      } else {
        try {
          tar.file(
              name,
              file.mode() & PERMISSIONS,
              file.size(),
              () -> Files.newInputStream(file.path()));
        } catch (IOException e) {
          if (e instanceof FileSystemException || Files.size(file.path()) == file.size()) {
            throw e;
          }
          throw new FailureException(file.path() + " changed while it was read: try again");
        }
      }
    }
    tar.finish();
  }

  private record Owner(int uid, int gid) {}

  /// The owner matters only if others can't read the file. Other files are the same everywhere.
  private Owner owner(SourceFile file) throws IOException {
    if (!SeedManifests.isPrivate(file.mode())) {
      return new Owner(0, 0);
    }
    return new Owner(
        (int) Files.getAttribute(file.path(), "unix:uid"),
        (int) Files.getAttribute(file.path(), "unix:gid"));
  }
}
