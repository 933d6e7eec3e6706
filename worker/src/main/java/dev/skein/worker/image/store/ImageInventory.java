package dev.skein.worker.image.store;

import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.host.file.DiskCaches;
import dev.skein.host.file.DiskCaches.Amount;
import dev.skein.host.file.DiskSpace;
import dev.skein.model.image.ImageFilter;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.Filter;
import dev.skein.proto.v1.ImageInfo;
import dev.skein.proto.v1.ImageRemoval;
import dev.skein.worker.image.store.ImageRecords.Stored;
import dev.skein.worker.local.BlockingCalls;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The node's images at one moment, to list and to remove them. For one thread.
public final class ImageInventory {
  private static final Logger LOG = LoggerFactory.getLogger(ImageInventory.class);

  /// Under disk pressure an image stays this long, so that it can be used after its pull. This and
  /// the margin are kubelet's.
  private static final Duration AGE_MIN = Duration.ofMinutes(2);

  private static final int MARGIN_PERCENT = 5;

  private final ImageRecords records;
  private final WantedImages demand;
  private final List<String> containers;
  private final Map<String, Entry> images = new LinkedHashMap<>();
  private final Map<String, Amount> layerSizes = new HashMap<>();
  private final ImageRemoval.Builder removed = ImageRemoval.newBuilder();

  private record Entry(Stored stored, JsonObject document, List<String> layers) {}

  public ImageInventory(ImageRecords records, WantedImages demand) throws IOException {
    this.records = records;
    this.demand = demand;
    containers = records.ofContainers();
    for (var stored : records.all()) {
      images.put(stored.id(), read(stored));
    }
  }

  private Entry read(Stored stored) {
    var name = stored.names().getFirst();
    try {
      var document = records.document(name, stored.id());
      var layers = Manifests.chain(document, name);
      for (var layer : layers) {
        if (!layerSizes.containsKey(layer)) {
          layerSizes.put(layer, records.size(layer));
        }
      }
      return new Entry(stored, document, layers);
    } catch (IOException e) {
      // An incomplete image must still be removable.
      LOG.warn("the image {} is incomplete: {}", name, e.getMessage());
      return new Entry(stored, new JsonObject(), List.of());
    }
  }

  /// The images that pass the filters, the newest first.
  public List<ImageInfo> list(List<Filter> filters, Instant now) {
    var all =
        images.values().stream()
            .map(this::info)
            .sorted(Comparator.comparingLong(ImageInfo::getCreated))
            .toList()
            .reversed();
    return all.stream().filter(ImageFilter.of(filters, all, now)).toList();
  }

  /// An image with its configuration.
  public ImageInfo get(String ref) throws IOException {
    var image = find(ref);
    return info(image).toBuilder().setDocument(image.document.toString()).build();
  }

  private Entry find(String ref) throws IOException {
    return records
        .find(ref)
        .map(found -> images.get(found.id()))
        .orElseThrow(() -> BlockingCalls.notFound("No such image: " + ref));
  }

  private ImageInfo info(Entry image) {
    var id = image.stored.id();
    var info =
        ImageInfo.newBuilder()
            .setId(id)
            .setCreated(created(image).getEpochSecond())
            .setSize(bytes(image.layers.stream()))
            .setSharedSize(bytes(image.layers.stream().filter(this::isShared)))
            .setContainers(users(image));
    image.stored.tags().forEach(tag -> info.addRepoTags(tag.familiar()));
    image.stored.names().stream()
        .map(name -> name.withDigest(id).canonical().familiar())
        .distinct()
        .forEach(info::addRepoDigests);
    if (image.document.get("config") instanceof JsonObject config
        && config.get("Labels") instanceof JsonObject labels) {
      labels
          .asMap()
          .forEach((key, value) ->
              info.putLabels(key, value.isJsonPrimitive() ? value.getAsString() : ""));
    }
    return info.build();
  }

  private static Instant created(Entry image) {
    try {
      return image.document.get("created") instanceof JsonPrimitive time
          ? Instant.parse(time.getAsString())
          : image.stored.pulledAt();
    } catch (DateTimeParseException e) {
      return image.stored.pulledAt();
    }
  }

  private long bytes(Stream<String> layers) {
    return size(layers).bytes();
  }

  private Amount size(Stream<String> layers) {
    return layers
        .map(layer -> layerSizes.getOrDefault(layer, Amount.NONE))
        .reduce(Amount.NONE, Amount::plus);
  }

  private boolean isShared(String layer) {
    return images.values().stream().filter(image -> image.layers.contains(layer)).count() > 1;
  }

  private long users(Entry image) {
    return containers.stream().filter(name -> name.endsWith("@" + image.stored.id())).count();
  }

  /// Removes a tag, and the image with its last tag.
  ///
  /// @param force also if the image has several tags, or a service names it
  public ImageRemoval remove(String ref, boolean force) throws IOException {
    var image = find(ref);
    var name = ImageName.parse(ref);
    var tags = image.stored.tags();
    if (tags.size() > 1 && tags.contains(name)) {
      untag(name);
    } else if (users(image) > 0) {
      throw conflict(ref, "(cannot be forced): a container uses it");
    } else if (!force && tags.size() > 1) {
      throw conflict(ref, "(must be forced): it has several tags");
    } else if (!force && unneeded(List.of(image)).isEmpty()) {
      throw conflict(ref, "(must be forced): a service names it");
    } else {
      delete(image);
    }
    return removed.build();
  }

  private static RuntimeException conflict(String ref, String why) {
    return BlockingCalls.conflict("conflict: unable to remove " + ref + " " + why);
  }

  /// Removes the unneeded images that pass the filters: those without a tag, or all with
  /// `dangling=false`.
  public ImageRemoval prune(List<Filter> filters, Instant now) throws IOException {
    var all = list(List.of(), now);
    var chosen =
        all.stream().filter(ImageFilter.ofPrune(filters, all, now)).map(ImageInfo::getId).toList();
    for (var image :
        unneeded(
            images.values().stream().filter(each -> chosen.contains(each.stored.id())).toList())) {
      delete(image);
    }
    return removed.build();
  }

  /// Removes unneeded images, the oldest pull first, until the disk is well below a mark. An image
  /// that can't be pulled again is removed only for lack of bytes, not of inodes.
  public void relieve(int percent, Instant now) throws IOException {
    var disk = records.layersDirectory();
    var lacksBytes = DiskSpace.of(disk).bytes().percent() > percent;
    for (var image : unneeded(old(now))) {
      var full = records.diskPercent();
      if (full <= percent - MARGIN_PERCENT) {
        return;
      }
      lacksBytes &= DiskSpace.of(disk).bytes().percent() > percent - MARGIN_PERCENT;
      if (lacksBytes || isPulled(image)) {
        LOG.info(
            "the disk is {} % full: removing the unused image {}",
            Math.round(full), image.stored.names().getFirst());
        delete(image);
      }
    }
  }

  /// Removes unneeded images that can be pulled again, the oldest pull first, until the goal is
  /// reached.
  ///
  /// @return whether it has removed any
  public boolean reclaim(DiskCaches.Goal goal, Instant now) throws IOException {
    for (var image : unneeded(old(now))) {
      if (goal.isReached()) {
        break;
      }
      if (isPulled(image)) {
        LOG.info(
            "disk space is needed: removing the unused image {}", image.stored.names().getFirst());
        delete(image);
      }
    }
    return removed.getImagesDeletedCount() > 0;
  }

  /// The disk space that only unneeded images take.
  ///
  /// @param all what a prune frees
  /// @param pulled what [#reclaim] frees, once the images are old enough
  public record Unused(Amount all, Amount pulled) {
    public static final Unused NONE = new Unused(Amount.NONE, Amount.NONE);
  }

  public Unused unused() throws IOException {
    var unneeded = unneeded(List.copyOf(images.values()));
    return new Unused(
        freedBy(unneeded), freedBy(unneeded.stream().filter(this::isPulled).toList()));
  }

  private Amount freedBy(List<Entry> removable) {
    var ids = removable.stream().map(image -> image.stored.id()).collect(Collectors.toSet());
    var layers = new HashSet<>(layerSizes.keySet());
    images.values().stream()
        .filter(image -> !ids.contains(image.stored.id()))
        .forEach(image -> image.layers.forEach(layers::remove));
    return size(layers.stream());
  }

  private boolean isPulled(Entry image) {
    try {
      return !records.isOnlyCopy(image.stored);
    } catch (IOException e) {
      LOG.debug("the origin of {} is not known: {}", image.stored.id(), e.getMessage());
      return false;
    }
  }

  private List<Entry> old(Instant now) {
    return images.values().stream()
        .filter(image -> image.stored.pulledAt().plus(AGE_MIN).isBefore(now))
        .toList();
  }

  /// The candidates that no container uses and no service names.
  private List<Entry> unneeded(List<Entry> candidates) throws IOException {
    var unused = candidates.stream().filter(image -> users(image) == 0).toList();
    if (unused.isEmpty()) {
      return unused;
    }
    var named = Set.copyOf(demand.named(unused.stream().flatMap(ImageInventory::names).toList()));
    return unused.stream().filter(image -> names(image).noneMatch(named::contains)).toList();
  }

  private static Stream<String> names(Entry image) {
    return image.stored.names().stream().map(name -> name.canonical().toString());
  }

  private void delete(Entry image) throws IOException {
    for (var name : image.stored.names()) {
      untag(name);
    }
    removed.addImagesDeletedBuilder().setDeleted(image.stored.id());
    removed.setSpaceReclaimed(
        removed.getSpaceReclaimed()
            + bytes(image.layers.stream().filter(layer -> !isShared(layer))));
    images.remove(image.stored.id());
  }

  private void untag(ImageName name) throws IOException {
    records.delete(name);
    removed.addImagesDeletedBuilder().setUntagged(name.familiar());
  }
}
