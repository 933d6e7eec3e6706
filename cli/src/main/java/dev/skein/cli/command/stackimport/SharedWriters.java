package dev.skein.cli.command.stackimport;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.cli.command.stackimport.SourceStack.Mount;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Declares in an imported file which services have several writers on their data, as the leader
/// requires.
final class SharedWriters {
  private static final JsonPrimitive START_FIRST = new JsonPrimitive("start-first");

  private SharedWriters() {}

  static void declare(SourceStack stack) {
    stack.mounts.stream()
        .filter(DataLayout::mayHoldData)
        .collect(Collectors.groupingBy(Mount::service, TreeMap::new, Collectors.toList()))
        .forEach((name, mounts) -> {
          var service = findMember(stack.file.json().get("services"), name);
          var volumes = stack.file.json().get("volumes");
          if (mounts.stream().anyMatch(mount -> isShared(service, volumes, mount, mounts))) {
            SourceStack.inner(stack.entry("services", name), "x-skein")
                .put("volume_together", true);
          } else if (mounts.stream().anyMatch(Mount::writes) && replaceStartFirst(service)) {
            stack.notes.add(
                "service %s gets the order stop-first, because start-first would give its data a second writer"
                    .formatted(name));
          }
        });
  }

  /// An import has the writers of a volume or path on one machine, where they have shared it. That
  /// also holds for replicas that don't run now.
  private static boolean isShared(
      @Nullable JsonElement service, @Nullable JsonElement volumes, Mount mount, List<Mount> all) {
    var isSeenTwice =
        all.stream()
            .filter(other -> other.slot() != mount.slot())
            .anyMatch(other ->
                other.volume().equals(mount.volume()) && other.path().equals(mount.path()));
    var hasSlotInName = (findMember(service, "volumes") + " " + volumes).contains(".Task.Slot");
    var replicas = findMember(findMember(service, "deploy"), "replicas");
    var isForAll =
        replicas instanceof JsonPrimitive count
            && count.isNumber()
            && count.getAsLong() > 1
            && all.stream().allMatch(other -> other.slot() == mount.slot())
            && !mount.isAnonymous()
            && !hasSlotInName;
    return mount.writes() && (isSeenTwice || isForAll);
  }

  private static boolean replaceStartFirst(@Nullable JsonElement service) {
    var isChanged = false;
    for (var key : List.of("update_config", "rollback_config")) {
      if (findMember(findMember(service, "deploy"), key) instanceof JsonObject config
          && START_FIRST.equals(config.get("order"))) {
        config.addProperty("order", "stop-first");
        isChanged = true;
      }
    }
    return isChanged;
  }

  private static @Nullable JsonElement findMember(@Nullable JsonElement parent, String key) {
    return parent instanceof JsonObject object ? object.get(key) : null;
  }
}
