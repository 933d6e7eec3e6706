package dev.skein.system.story;

import dev.skein.host.net.Namespace;
import dev.skein.worker.sandbox.Sandbox;
import java.io.IOException;
import java.nio.file.Path;

/// A manager `m1` and a worker `w1` that run containers, whichever way they were set up.
interface StoryCluster {
  /// The network between the nodes. The test owns it, and nothing leads out of it.
  Namespace outside();

  Node node(String name) throws IOException;

  /// Has the image that both nodes can pull.
  Sandbox sandbox();

  /// All paths but `directory` are the test's.
  ///
  /// @param link the name of the node's link in [#outside]
  /// @param namespaces holds the network namespaces of the node's tasks
  /// @param root the root directory of the node's daemon
  /// @param directory where a test may put files, as the node's daemon names it
  record Node(
      String link,
      String address,
      Path socket,
      Namespace network,
      Path namespaces,
      Path root,
      Path directory) {

    /// The address of the daemon for a client.
    String host() {
      return "unix://" + socket;
    }

    /// The network namespace of a task or a standalone container.
    Namespace task(String id) {
      return new Namespace(namespaces.resolve(id + ".net"));
    }

    /// The path at which the test finds a file of the node.
    Path file(Path onNode) {
      return root.resolve(onNode.getRoot().relativize(onNode));
    }
  }
}
