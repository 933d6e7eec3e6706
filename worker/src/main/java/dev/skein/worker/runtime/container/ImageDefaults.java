package dev.skein.worker.runtime.container;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.Healthcheck;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.worker.image.store.UnpackedImage;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;

/// Adds an image's `HEALTHCHECK` and `VOLUME`s to a service's spec, by Docker's rules. Pure.
final class ImageDefaults {

  // The bounds that managers set for a service's own check.
  private static final long PROBE_NANOS_MIN = Duration.ofMillis(100).toNanos();
  private static final long PROBE_NANOS_MAX = Duration.ofDays(365).toNanos();

  private ImageDefaults() {}

  static ContainerSpec fill(ContainerSpec spec, UnpackedImage image) {
    var filled = spec.toBuilder();
    if (image.config().get("Healthcheck") instanceof JsonObject check) {
      filled.setHealthcheck(healthcheck(spec.getHealthcheck(), check));
    }
    if (image.config().get("Volumes") instanceof JsonObject volumes) {
      var targets = new HashSet<Path>();
      spec.getMountsList().forEach(mount -> targets.add(Path.of(mount.getTarget()).normalize()));
      for (var path : volumes.keySet()) {
        var target = Path.of("/", path).normalize();
        if (targets.add(target)) {
          filled.addMounts(
              MountSpec.newBuilder()
                  .setType(MountType.MOUNT_TYPE_VOLUME)
                  .setTarget(target.toString()));
        }
      }
    }
    return filled.build();
  }

  /// Each field that the service leaves empty is the image's.
  private static Healthcheck healthcheck(Healthcheck own, JsonObject image) {
    var check =
        own.toBuilder()
            .setInterval(time(own.getInterval(), number(image, "Interval")))
            .setTimeout(time(own.getTimeout(), number(image, "Timeout")))
            .setStartPeriod(time(own.getStartPeriod(), number(image, "StartPeriod")))
            .setStartInterval(time(own.getStartInterval(), number(image, "StartInterval")))
            .setRetries(own.getRetries() > 0 ? own.getRetries() : number(image, "Retries"));
    // An image may only run commands in its container, not make the daemon open connections.
    if (own.getTestCount() == 0
        && image.get("Test") instanceof JsonArray test
        && test.size() > 1
        && test.get(0).getAsString().startsWith("CMD")) {
      test.forEach(word -> check.addTest(word.getAsString()));
    }
    return check.build();
  }

  private static com.google.protobuf.Duration time(com.google.protobuf.Duration own, long nanos) {
    return Times.duration(own).isPositive() || nanos <= 0
        ? own
        : Times.proto(Duration.ofNanos(Math.clamp(nanos, PROBE_NANOS_MIN, PROBE_NANOS_MAX)));
  }

  private static long number(JsonObject object, String field) {
    return object.get(field) instanceof JsonPrimitive value && value.isNumber()
        ? value.getAsLong()
        : 0;
  }
}
