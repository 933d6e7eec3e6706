package dev.skein.host.net;

import dev.skein.host.net.NftBatch.Hook;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Keeps an `inet` table of our own as it should be, by netlink. Each change is one transaction
/// that rewrites only the chains that differ. Not thread-safe.
public final class NftChains implements AutoCloseable {

  private final Namespace namespace;
  private final String table;
  private @Nullable Nftables kernel;

  /// Empty while only the kernel knows.
  private Map<String, Chain<?>> applied = Map.of();

  /// The namespace's generation, unless somebody else has changed a table.
  private int generation;

  /// How the kernel lists what was applied; null until a check needs it.
  private @Nullable List<ByteBuffer> listed;

  /// A chain, whose rules are made only when its content has changed.
  ///
  /// @param hook null for a chain that others go to
  /// @param content all that the rules depend on; nobody may change it
  public record Chain<T>(@Nullable Hook hook, T content, Function<T, List<NftRule>> toRules) {

    /// A chain that never changes.
    public static Chain<?> fixed(@Nullable Hook hook, NftRule... rules) {
      return new Chain<>(hook, "", _ -> List.of(rules));
    }

    List<NftRule> rules() {
      return toRules.apply(content);
    }
  }

  /// Opens nothing yet. From its first use until [#close] it keeps the namespace alive.
  public NftChains(Namespace namespace, String table) {
    this.namespace = namespace;
    this.table = table;
  }

  /// Makes the table hold these chains, by name.
  public void apply(Map<String, Chain<?>> chains) throws IOException {
    if (applied.isEmpty()) {
      rewrite(chains);
      return;
    }
    var changed = new HashMap<>(chains);
    applied.forEach((name, old) ->
        changed.computeIfPresent(name, (_, now) -> now.content.equals(old.content) ? null : now));
    if (!changed.isEmpty() || chains.size() != applied.size()) {
      try {
        write(chains, changed, applied.keySet());
      } catch (IOException e) {
        // Somebody may have removed what the change builds on.
        rewrite(chains);
      }
    }
  }

  /// Restores what was applied, if somebody has changed it. Usually costs one request.
  public void repair() throws IOException {
    if (applied.isEmpty() || kernel().generation() == generation || list().equals(listed)) {
      return;
    }
    rewrite(applied);
    var found = list();
    listed = kernel().generation() == generation ? found : null;
  }

  private List<ByteBuffer> list() throws IOException {
    return kernel().rules(NftBatch.INET, table);
  }

  /// Keeps the hooks: a packet could slip through between an old and a new one.
  private void rewrite(Map<String, Chain<?>> chains) throws IOException {
    applied = Map.of();
    generation = kernel().generation();
    write(chains, chains, kernel().chains(NftBatch.INET, table));
  }

  private void write(
      Map<String, Chain<?>> all, Map<String, Chain<?>> changed, Collection<String> before)
      throws IOException {
    var batch = new NftBatch(NftBatch.INET, table).addTable();
    changed.forEach((name, chain) ->
        (chain.hook == null ? batch.addChain(name) : batch.addChain(name, chain.hook))
            .flushChain(name));
    changed.forEach((name, chain) -> chain.rules().forEach(rule -> batch.addRule(name, rule)));
    var gone = before.stream().filter(name -> !all.containsKey(name)).toList();
    gone.forEach(batch::flushChain);
    gone.forEach(batch::deleteChain);
    kernel().commit(batch);
    generation++;
    applied = all;
    listed = null;
  }

  /// Deletes the table, if it exists.
  public void delete() throws IOException {
    applied = Map.of();
    kernel().commit(new NftBatch(NftBatch.INET, table).addTable().deleteTable());
    close();
  }

  private Nftables kernel() throws IOException {
    if (kernel == null) {
      kernel = new Nftables(namespace);
    }
    return kernel;
  }

  /// Leaves the table in the kernel.
  @Override
  public void close() throws IOException {
    try (var _ = kernel) {
      kernel = null;
    }
  }
}
