package dev.skein.api.dashboard;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonPrimitive;
import dev.skein.api.backend.DaemonMonitor;
import dev.skein.api.http.Response;
import dev.skein.proto.v1.Principal;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class SharedWatchesTest {
  private final AtomicLong millis = new AtomicLong();
  private final AtomicLong index = new AtomicLong();
  private volatile @Nullable String noLeader;
  private final SharedWatches watches =
      new SharedWatches(
          index::get, () -> List.of(new DaemonMonitor.Check("raft", noLeader)), millis::get);
  private final Semaphore news = new Semaphore(0);
  private final List<SharedWatches.Watch> joined = new ArrayList<>();

  @AfterEach
  void leave() {
    joined.forEach(watch -> watch.leave(news));
  }

  @Test
  void onlyTabsWithEqualRightsShareACall() throws Exception {
    var first = join("shop", () -> Response.json(new JsonPrimitive("shop")));
    var other = join("blog", () -> Response.json(new JsonPrimitive("blog")));
    news.acquire(2);

    assertThat(join("shop", () -> new Response.Empty(500))).isSameAs(first);
    assertThat(answer(first).body().getAsString()).isEqualTo("shop");
    assertThat(answer(other).body().getAsString()).isEqualTo("blog");
  }

  @Test
  void aCommitRepeatsTheCallBeforeAnyTimeHasPassed() throws Exception {
    var watch = join("shop", () -> Response.json(new JsonPrimitive(index.get())));
    news.acquire();
    index.set(9);
    news.acquire();

    assertThat(answer(watch).body().getAsInt()).isEqualTo(9);
  }

  @Test
  void aCallThatWaitsForALeaderAnswers503AfterASecond() throws Exception {
    var elected = new CompletableFuture<Response>();
    noLeader = "no leader";
    var watch = join("shop", elected::join);
    millis.set(1_000);
    news.acquire();
    assertThat(answer(watch).status()).isEqualTo(503);
    assertThat(answer(watch).body().toString()).contains("no leader", "skein doctor");

    elected.complete(new Response.Empty(200));
    news.acquire();
    assertThat(answer(watch).status()).isEqualTo(200);
  }

  private SharedWatches.Watch join(String stack, Supplier<Response> call) {
    var rights = Principal.newBuilder().addStacks(stack).build();
    joined.add(watches.join(new SharedWatches.Topic("/path", 0, rights), call, news));
    return joined.getLast();
  }

  private static CallResponse answer(SharedWatches.Watch watch) {
    return requireNonNull(watch.latest()).answer();
  }
}
