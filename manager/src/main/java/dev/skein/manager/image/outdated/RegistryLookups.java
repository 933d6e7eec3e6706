package dev.skein.manager.image.outdated;

import dev.skein.common.time.GoDuration;
import dev.skein.manager.image.outdated.VersionTag.Updates;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.RegistryAuth;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Asks registries about images in the background, with as few requests as possible: it groups the
/// images of a repository, caches the results, and obeys rate limits. Thread-safe.
final class RegistryLookups {
  static final Duration CACHED = Duration.ofMinutes(5);
  static final Duration FAILURE_CACHED = Duration.ofMinutes(1);

  /// The repositories of one registry that are queried at the same time.
  static final int AT_ONCE_MAX = 4;

  /// Beyond this many results, a check reports the other images as unchecked.
  static final int CACHED_MAX = 20_000;

  /// The bounds of the pause after a registry has refused a request with 429.
  private static final Duration PAUSE_MIN = Duration.ofMinutes(1);

  private static final Duration PAUSE_MAX = Duration.ofDays(1);
  private static final Logger LOG = LoggerFactory.getLogger(RegistryLookups.class);

  /// The key of the cache. With the login in it, no stack learns what only another's login may see.
  /// With the pinned digest in it, a service is never compared with a result older than its pin.
  record Question(ImageName image, RegistryAuth login) {}

  /// What a registry has said of an image.
  ///
  /// @param digest that the tag has now; "" if it is unknown
  /// @param failure why a part is unknown, or ""
  /// @param skipped why the versions are unknown although nothing has failed, or ""
  record Finding(String digest, Updates updates, String failure, String skipped) {
    static Finding failed(String failure) {
      return new Finding("", Updates.NONE, failure, "");
    }
  }

  private static final class Entry {
    final CompletableFuture<Finding> finding = new CompletableFuture<>();
    volatile Instant expires = Instant.MAX;
  }

  /// The images of one repository that have the same login.
  private record Batch(Question repository, Map<ImageName, Entry> images) {}

  /// Registries count requests by account.
  private record Account(String host, RegistryAuth login) {}

  private static final class Backlog {
    final Queue<Batch> waiting = new ArrayDeque<>();
    int threads;
  }

  private final Registries registries;
  private final Executor threads;
  private final InstantSource steadyClock;

  // All guarded by `this`, which is never held during a request.
  private final Map<Question, Entry> cache = new HashMap<>();
  private final Map<String, Backlog> backlogs = new HashMap<>();
  private final Map<Account, Instant> pausedUntil = new HashMap<>();

  /// @param threads runs each task on a thread of its own
  RegistryLookups(Registries registries, Executor threads, InstantSource steadyClock) {
    this.registries = registries;
    this.threads = threads;
    this.steadyClock = steadyClock;
  }

  /// Returns a result for each question, without blocking. Each completes normally.
  synchronized Map<Question, CompletableFuture<Finding>> ask(Collection<Question> questions) {
    var now = steadyClock.instant();
    cache.values().removeIf(entry -> !now.isBefore(entry.expires));
    pausedUntil.values().removeIf(until -> !now.isBefore(until));
    var results = new HashMap<Question, CompletableFuture<Finding>>();
    var batches = new LinkedHashMap<Question, Map<ImageName, Entry>>();
    for (var question : questions) {
      var entry = cache.get(question);
      if (entry == null && cache.size() >= CACHED_MAX) {
        entry = new Entry();
        entry.finding.complete(Finding.failed("too many images were checked: try again later"));
      } else if (entry == null) {
        entry = new Entry();
        cache.put(question, entry);
        var image = question.image;
        var repository = new ImageName(image.host(), image.repository(), "", "");
        batches
            .computeIfAbsent(new Question(repository, question.login), _ -> new LinkedHashMap<>())
            .put(image, entry);
      }
      results.put(question, entry.finding);
    }
    batches.forEach((repository, images) -> enqueue(new Batch(repository, images)));
    return results;
  }

  private void enqueue(Batch batch) {
    var host = batch.repository.image.host();
    var backlog = backlogs.computeIfAbsent(host, _ -> new Backlog());
    backlog.waiting.add(batch);
    if (backlog.threads < AT_ONCE_MAX) {
      backlog.threads++;
      threads.execute(() -> work(host, backlog));
    }
  }

  private void work(String host, Backlog backlog) {
    while (true) {
      Batch batch;
      synchronized (this) {
        batch = backlog.waiting.poll();
        if (batch == null) {
          if (--backlog.threads == 0) {
            backlogs.remove(host);
          }
          return;
        }
      }
      var findings = new HashMap<ImageName, Finding>();
      var failure = query(batch, findings);
      batch.images.forEach(
          (image, entry) -> complete(entry, findings.getOrDefault(image, Finding.failed(failure))));
    }
  }

  private void complete(Entry entry, Finding finding) {
    entry.expires = steadyClock.instant().plus(finding.failure.isEmpty() ? CACHED : FAILURE_CACHED);
    entry.finding.complete(finding);
  }

  /// Fills in the findings, and returns why the others are missing. The first failure ends the
  /// query, so that a wrong password is not tried for each tag.
  private String query(Batch batch, Map<ImageName, Finding> findings) {
    var account = new Account(batch.repository.image.host(), batch.repository.login);
    var paused = paused(account);
    if (!paused.isEmpty()) {
      return paused;
    }
    try (var repository = registries.open(batch.repository.image, account.login)) {
      var digests = new HashMap<String, String>();
      for (var image : batch.images.keySet()) {
        if (!image.digest().isEmpty() && !digests.containsKey(image.tag())) {
          digests.put(image.tag(), repository.digest(image.tag()));
        }
      }
      List<String> tags = List.of();
      var unlisted = "";
      var skipped = "";
      if (batch.images.keySet().stream().anyMatch(it -> VersionTag.parse(it.tag()).isPresent())) {
        try {
          tags = repository.tags();
        } catch (Registries.TooManyTags e) {
          skipped = e.getMessage() + ", so newer versions go unnoticed";
        } catch (IOException e) {
          unlisted = "the tags could not be listed: " + reason(account, e);
        }
      }
      for (var image : batch.images.keySet()) {
        findings.put(
            image, finding(image, digests.getOrDefault(image.tag(), ""), tags, unlisted, skipped));
      }
      return "";
    } catch (IOException e) {
      return reason(account, e);
    } catch (RuntimeException bug) {
      // Otherwise the batch would stay in the cache unanswered forever.
      LOG.error("cannot check {} for updates", batch.repository.image, bug);
      return "the check failed with " + bug.getClass().getName() + ": see the leader's log";
    }
  }

  private static Finding finding(
      ImageName image, String digest, List<String> tags, String unlisted, String skipped) {
    var version = VersionTag.parse(image.tag());
    var failure = version.isPresent() ? unlisted : "";
    if (digest.isEmpty() && !image.digest().isEmpty()) {
      failure = image.host() + " no longer has this tag";
    }
    return new Finding(
        digest,
        version.map(it -> it.updates(tags)).orElse(Updates.NONE),
        failure,
        version.isPresent() ? skipped : "");
  }

  /// Describes a failure, and begins the pause that it may ask for.
  private synchronized String reason(Account account, IOException failure) {
    if (!(failure instanceof Registries.RateLimited limit)) {
      return String.valueOf(failure.getMessage());
    }
    var seconds =
        Math.clamp(limit.pause().toSeconds(), PAUSE_MIN.toSeconds(), PAUSE_MAX.toSeconds());
    pausedUntil.merge(
        account,
        steadyClock.instant().plusSeconds(seconds),
        (earlier, asked) -> earlier.isAfter(asked) ? earlier : asked);
    return paused(account);
  }

  /// Says for how long the account's registry must not be asked; "" if it may be.
  private synchronized String paused(Account account) {
    var now = steadyClock.instant();
    var left = now.until(pausedUntil.getOrDefault(account, now));
    if (!left.isPositive()) {
      return "";
    }
    var rounded = Duration.ofSeconds(Math.ceilDiv(left.toMillis(), 1000));
    return "%s limits requests (429): try again in %s"
        .formatted(account.host, GoDuration.format(rounded.toNanos()));
  }
}
