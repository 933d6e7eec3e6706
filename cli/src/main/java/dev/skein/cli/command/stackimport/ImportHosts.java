package dev.skein.cli.command.stackimport;

import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.command.cluster.RootShell;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Logs in to each machine of an import once. A plan names a machine by its address.
final class ImportHosts {
  private final CommandContext context;
  private final String name;
  private final Map<String, ImportHost> known = new HashMap<>();
  private @Nullable String user;

  /// @param name the import's
  ImportHosts(CommandContext context, String name) {
    this.context = context;
    this.name = name;
  }

  /// A stored plan has the user of an earlier command.
  void logInAs(DaemonAddress.Ssh source) {
    user = source.user();
  }

  ImportHost get(String key) throws IOException {
    var address = DaemonAddress.parse(key);
    return get(
        user != null && address instanceof DaemonAddress.Ssh ssh
            ? new DaemonAddress.Ssh(
                user, ssh.host(), ssh.port(), ssh.socket(), ssh.program(), ssh.prompts())
            : address);
  }

  ImportHost get(DaemonAddress address) throws IOException {
    var host = known.get(address.toString());
    if (host == null) {
      host = new ImportHost(address, shell(address), name);
      known.put(address.toString(), host);
    }
    return host;
  }

  private RootShell shell(DaemonAddress address) throws IOException {
    if (address instanceof DaemonAddress.Ssh ssh) {
      return RootShell.logIn(context, ssh);
    } else if (address instanceof DaemonAddress.Unix && context.root()) {
      return RootShell.OF_THIS_MACHINE;
    }
    throw new FailureException(
        "The import writes to a node as root, which %s does not allow: name the node with --to ssh://HOST."
            .formatted(address));
  }
}
