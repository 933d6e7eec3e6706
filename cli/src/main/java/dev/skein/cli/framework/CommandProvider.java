package dev.skein.cli.framework;

/// Supplies a command from another part of the program, found through [java.util.ServiceLoader].
/// The daemon, the local cluster and its experiments use this, so that the client doesn't depend on
/// them.
public interface CommandProvider {
  /// The command's name, as listed in [CommandTree].
  String name();

  /// The command.
  Command command();
}
