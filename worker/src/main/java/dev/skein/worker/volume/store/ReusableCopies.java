package dev.skein.worker.volume.store;

import dev.skein.proto.v1.RetiredVolume;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Offers a node's retired copies as [BaseCopies].
record ReusableCopies(VolumeStaging staging, DurableChanges disk) implements BaseCopies {
  @Override
  public boolean exist(List<String> names) throws IOException {
    return staging.spares().retired().stream().anyMatch(copy -> names.contains(copy.getName()));
  }

  @Override
  public boolean take(String name, long createdMillis, Path into) throws IOException {
    var roots = staging.store().roots();
    var spare =
        of(name, createdMillis)
            .filter(RetiredVolume::getSpare)
            .filter(copy -> roots.around(Path.of(copy.getPath())).equals(roots.around(into)))
            .findFirst();
    if (spare.isPresent()) {
      disk.makeDirectory(Objects.requireNonNull(into.getParent()));
      disk.rename(Path.of(spare.get().getPath()), into);
      staging.store().disksChanged();
    }
    return spare.isPresent();
  }

  @Override
  public @Nullable Path find(String name, long createdMillis) throws IOException {
    return of(name, createdMillis).map(copy -> Path.of(copy.getPath())).findFirst().orElse(null);
  }

  private Stream<RetiredVolume> of(String name, long createdMillis) throws IOException {
    return staging.spares().retired().stream()
        .filter(copy -> createdMillis != 0 && copy.getName().equals(name))
        .filter(copy -> StandbyDirectories.createdMillis(Path.of(copy.getPath())) == createdMillis);
  }
}
