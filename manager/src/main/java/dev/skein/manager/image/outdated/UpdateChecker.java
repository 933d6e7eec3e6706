package dev.skein.manager.image.outdated;

import static java.util.Objects.requireNonNull;

import dev.skein.common.text.UserText;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.image.outdated.RegistryLookups.Finding;
import dev.skein.manager.image.outdated.RegistryLookups.Question;
import dev.skein.model.image.ImageName;
import dev.skein.model.image.OutdatedImageText;
import dev.skein.model.image.RegistryAuths;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.OutdatedImage;
import dev.skein.proto.v1.OutdatedImageList;
import dev.skein.state.ClusterState;
import dev.skein.state.ImageTags;
import dev.skein.state.Kinds;
import dev.skein.state.Owners;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/// Lists the services whose images have updates, and those that it could not check. Thread-safe.
public final class UpdateChecker {
  /// A registry can put any text into its errors.
  private static final int REASON_CHARACTERS_MAX = 400;

  private static final Comparator<OutdatedImage> ORDER =
      Comparator.comparing((OutdatedImage row) -> !OutdatedImageText.hasUpdate(row))
          .thenComparing(row -> !OutdatedImageText.hasUpdate(row) && !row.getFailed())
          .thenComparing(OutdatedImage::getService);

  private final RegistryLookups lookups;

  /// @param threads runs each task on a thread of its own
  public UpdateChecker(Registries registries, Executor threads, InstantSource steadyClock) {
    lookups = new RegistryLookups(registries, threads, steadyClock);
  }

  /// Checks the services of a scope, without blocking.
  ///
  /// @param limit after which the result lists the remaining services as unchecked. Their lookups
  ///   continue, so the next check finds them in the cache.
  public CompletableFuture<OutdatedImageList> check(ReadScope scope, Duration limit) {
    var pushed = new HashMap<String, Image>();
    for (var image : scope.state().objects(Kinds.IMAGE).values()) {
      ImageTags.all(image).forEach(tag -> pushed.put(tag, image));
    }
    var skipped = new ArrayList<OutdatedImage>();
    var asked = new TreeMap<String, Question>();
    for (var service : scope.state().services().values()) {
      var task = service.getSpec().getTaskTemplate();
      var text = task.getContainerSpec().getImage();
      if (!scope.sees(service) || !RuntimeKind.of(task).hasImage() || !ImageName.isValid(text)) {
        continue;
      }
      var name = service.getSpec().getName();
      var image = ImageName.parse(text);
      var tagged = pushed.get(image.withDigest("").toString());
      if (image.tag().isEmpty()) {
        skipped.add(row(name, image).setUnchecked("the image has a digest but no tag").build());
      } else if (tagged != null || wasPushed(scope.state(), image)) {
        var row = row(name, image).setUnchecked("a cluster image has no registry to ask");
        if (tagged != null && scope.sees(Kinds.IMAGE, tagged) && hasMoved(image, tagged.getId())) {
          row.setMovedTo(tagged.getId());
        }
        skipped.add(row.build());
      } else {
        var login = service.getRegistryAuthsOrDefault(image.host(), RegistryAuths.NONE);
        asked.put(name, new Question(image, login));
      }
    }
    var findings = lookups.ask(asked.values());
    return CompletableFuture.allOf(findings.values().toArray(CompletableFuture<?>[]::new))
        .thenApply(_ -> true)
        .completeOnTimeout(false, limit.toNanos(), TimeUnit.NANOSECONDS)
        .thenApply(_ -> list(skipped, asked, findings));
  }

  /// A cluster image may have lost its tag. Its name must still not go to Docker Hub.
  private static boolean wasPushed(ClusterState state, ImageName name) {
    var image = state.objects(Kinds.IMAGE).get(name.digest());
    return image != null && Owners.repositories(image).contains(name.fullRepository());
  }

  private static boolean hasMoved(ImageName image, String digest) {
    return !image.digest().isEmpty() && !image.digest().equals(digest);
  }

  private static OutdatedImageList list(
      List<OutdatedImage> skipped,
      Map<String, Question> asked,
      Map<Question, CompletableFuture<Finding>> findings) {
    var rows = new ArrayList<>(skipped);
    var upToDate = 0;
    for (var service : asked.entrySet()) {
      var image = service.getValue().image();
      var late = Finding.failed("still waiting for " + image.host() + ": try again in a minute");
      var finding = requireNonNull(findings.get(service.getValue())).getNow(late);
      var row = row(service.getKey(), image, finding);
      if (OutdatedImageText.hasUpdate(row) || !row.getUnchecked().isEmpty()) {
        rows.add(row);
      } else {
        upToDate++;
      }
    }
    rows.sort(ORDER);
    return OutdatedImageList.newBuilder().addAllServices(rows).setUpToDate(upToDate).build();
  }

  private static OutdatedImage row(String service, ImageName image, Finding finding) {
    var row =
        row(service, image)
            .setNewer(finding.updates().newer())
            .setNewerMajor(finding.updates().newerMajor());
    if (image.digest().isEmpty()) {
      row.setUnchecked("the service is not pinned to a digest, so a moved tag goes unnoticed");
    } else if (hasMoved(image, finding.digest())) {
      row.setMovedTo(finding.digest());
    }
    if (!finding.failure().isEmpty()) {
      var reason = UserText.shortened(UserText.oneLine(finding.failure()), REASON_CHARACTERS_MAX);
      row.setUnchecked(reason).setFailed(true);
    } else if (!finding.skipped().isEmpty()) {
      row.setUnchecked(finding.skipped());
    }
    return row.build();
  }

  private static OutdatedImage.Builder row(String service, ImageName image) {
    var shown = image.tag().isEmpty() ? image : image.withDigest("");
    return OutdatedImage.newBuilder().setService(service).setImage(shown.familiar());
  }
}
