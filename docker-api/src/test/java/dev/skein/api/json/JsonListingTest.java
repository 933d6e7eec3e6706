package dev.skein.api.json;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonPrimitive;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class JsonListingTest {
  private final List<String> written = new ArrayList<>();
  private final JsonListing<String> listing =
      new JsonListing<>(item -> {
        written.add(item);
        return new JsonPrimitive(item);
      });

  @Test
  void onlyWhatTheLastWholeListLackedIsWritten() {
    assertThat(listing.text(List.of("a", "b"), true)).isEqualTo("[\"a\",\"b\"]\n");
    assertThat(listing.text(List.of(), false)).isEqualTo("[]\n");
    assertThat(listing.text(List.of("c", "b"), true)).isEqualTo("[\"c\",\"b\"]\n");
    assertThat(listing.text(List.of("a", "b"), true)).isEqualTo("[\"a\",\"b\"]\n");
    assertThat(written).containsExactly("a", "b", "c", "a");
  }

  @Test
  void itemsBehindTheLimitAreWrittenEachTime() {
    var items = List.of("a", "x".repeat(JsonListing.KEPT_CHARS_MAX), "b");
    assertThat(listing.text(items, true)).isEqualTo(listing.text(items, true));
    assertThat(written).filteredOn(item -> item.length() == 1).containsExactly("a", "b", "b");
  }
}
